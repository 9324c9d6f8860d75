/** The choice of a target, from the store and from the entries of other hosts; and the reach of an approval. */
import { expect, test } from "vitest";
import { utf8Encode } from "../../base/bytes.ts";
import { Revision, Variable } from "../../base/input.ts";
import { type RecordEntry, recordPages } from "../containers/record-entry.ts";
import { a, b, domain, MemoryMesh, rowOf } from "../containers/testing/memory-mesh.ts";
import { NameIndex } from "../dns/name-index.ts";
import { numberOf } from "../networks/network.ts";
import { coversService, parsePorts } from "./ports.ts";
import { type PublishDeps, Publisher } from "./publisher.ts";
import { serves } from "./return-routes.ts";

const web = { network: "weave", name: "web", ...parsePorts("80"), masquerade: true, boundTo: null };

/** `a` publishes, and `b` has a container `web` that owns these addresses. `ownWeb`: the address of a `web` on `a`. */
async function publisherWith(stored: unknown, addresses: readonly string[] = [], hasAddress = true, ownWeb?: string) {
  const mesh = new MemoryMesh();
  const host = mesh.launch(a, undefined, new Map([["publish/ports", utf8Encode(JSON.stringify(stored))]]));
  const owner = { container: "weave:expose", interface: "weave" };
  if (hasAddress) host.allocations.push({ owner, addresses: [{ address: 0x0a20_0001, prefixLength: 12 }] } as never);
  await host.record.begin();
  const name = `web.${domain}`;
  const entry: RecordEntry = { kind: "container", id: "web", network: 0, addresses, names: [{ name }] };
  const { addressOwners } = host.context.ipam();
  Object.assign(addressOwners ?? {}, { isOwner: () => true });
  mesh.set(recordPages.nameOf({ host: b, id: "0" }), recordPages.write([entry]));
  if (ownWeb !== undefined) await host.put(rowOf("web", ownWeb));
  const names = new NameIndex({ isOwn: () => true, networkName: () => "weave" });
  names.add({ name, network: 0, addresses, host: b, owner: "web", level: "container", isAway: false });
  const platform = { listeningPorts: () => ({ tcp: [], udp: [] }) };
  const kernel = { changes: () => new Revision() };
  return new Publisher({
    ...host.context,
    ...host,
    platform,
    names,
    domain,
    kernel,
    ingress: { published: new Variable({}) },
  } as unknown as PublishDeps);
}

test("an invalid publication in the store costs no other", async () => {
  expect((await publisherWith([{ ...web, hostPorts: "81" }, null, web])).all).toEqual([web]);
  expect((await publisherWith({})).all).toEqual([]);
});

test("a host that lacks its address is told to expose itself only on a separate network", async () => {
  const ports = parsePorts("61999");
  const [onDefault, onSeparate] = await Promise.all(
    ["weave", "back"].map(async (network) => {
      const publisher = await publisherWith([{ ...web, ...ports, network }], [], false);
      return [...publisher.problems().values()].join();
    }),
  );
  expect(onDefault).toMatch(/^is waiting for this host to get its mesh address(?!.*expose)/);
  expect(onSeparate).toContain("weave expose --network back");
});

test("a member that lists an IPv6 address first does not get it into the IPv4 rules", async () => {
  const publisher = await publisherWith([web], ["fd00::a28:1", "10.40.0.1"]);
  publisher.replace(publisher.all);
  expect(publisher.all).toMatchObject([{ target: "10.40.0.1" }]);
});

test("a bound port does not lead to an address that another host's container has too", async () => {
  const targetWith = async (ownWeb: string) => {
    const publisher = await publisherWith([{ ...web, boundTo: b }], ["10.40.0.1"], true, ownWeb);
    publisher.replace(publisher.all);
    return publisher.all[0]?.target;
  };
  expect([await targetWith("10.40.0.2"), await targetWith("10.40.0.1")]).toEqual(["10.40.0.1", undefined]);
});

test("an approval is for one name on one network, at the publishing host and at the container's", () => {
  const names = ["we", "web", "web2", "web.db", "db.web"];
  const services = ["weave", "back", "back2"].flatMap((network) => names.map((name) => ({ ...web, network, name })));
  const containerOf = ({ network, name }: typeof web) => rowOf(name, "10.40.0.1", { network: numberOf(network) });
  for (const approved of services) {
    expect(services.filter((one) => coversService(approved, one))).toEqual([approved]);
    expect(services.filter((one) => serves(containerOf(one), approved, domain))).toEqual([approved]);
  }
});
