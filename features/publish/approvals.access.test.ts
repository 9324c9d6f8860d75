/** How far the approval of a published port reaches. */
import { expect, test } from "vitest";
import type { PeerKey } from "../../base/host-id.ts";
import { Revision, Variable } from "../../base/input.ts";
import { testVariants } from "../../base/testing/variants.ts";
import { type RecordEntry, recordPages } from "../containers/record-entry.ts";
import { a, b, domain, MemoryMesh, rowOf } from "../containers/testing/memory-mesh.ts";
import { NameIndex } from "../dns/name-index.ts";
import { parsePorts, publishApprovals, publishedPortId, returnRouteId } from "./ports.ts";
import { type PublishDeps, Publisher } from "./publisher.ts";

/** The host `a` publishes ports of `web`. */
const published = {
  ports: "81-82",
  masquerade: false,
  approvedFor: a,
  approved: "weave/web/80-83/tcp",
  /** The entry that has the address to which DNS leads. */
  host: b,
  kind: "container" as RecordEntry["kind"],
  name: "web",
  network: 0,
  boundTo: null as PeerKey | null,
};

/** Whether the host forwards to the entry, and the return routes that its own containers get. */
async function forwards(facts: typeof published) {
  const { ports, masquerade, approvedFor, approved, host, kind, name, network, boundTo } = facts;
  const mesh = new MemoryMesh();
  const own = mesh.launch(a);
  const owner = { container: "weave:expose", interface: "weave" };
  own.allocations.push({ owner, addresses: rowOf("", "10.32.0.1").addresses });
  await own.record.begin();
  const publication = { network: "weave", name: "web", ...parsePorts(ports), masquerade, boundTo };
  const returnRoutes = [returnRouteId("10.32.0.1", publication.ports)];
  const address = host === a ? "10.32.0.2" : "10.40.0.2";
  const entry = {
    kind,
    id: "web",
    network,
    addresses: [address],
    names: [{ name: `${name}.${domain}` }],
    returnRoutes,
  };
  if (host === a) await own.put(rowOf(name, address));
  else mesh.set(recordPages.nameOf({ host, id: "0" }), recordPages.write([entry]));
  own.record.annotate(rowOf(name, address).hostInterface, { returnRoutes });
  mesh.set(publishApprovals.nameOf({ host: approvedFor, id: approved }), publishApprovals.write({}));
  const names = new NameIndex({ isOwn: () => true, networkName: () => "weave" });
  names.add({ ...entry, network: 0, name: `web.${domain}`, host, owner: "web", level: "container", isAway: false });
  const kernel = { changes: () => new Revision() };
  const publisher = new Publisher({
    ...own.context,
    ...own,
    names,
    domain,
    kernel,
    ingress: { published: new Variable({}) },
  } as unknown as PublishDeps);
  publisher.replace([publication]);
  return { hasTarget: publisher.all[0]?.target === address, granted: publisher.granted().length };
}

const isApproved = { hasTarget: true, granted: 1 };
/** The host grants itself the return route of its own containers. */
const lacksApproval = { hasTarget: false, granted: 2 };

testVariants("an approved port leads to a container of another host", forwards, published, isApproved, [
  ["approvedFor", b, lacksApproval],
  ["approved", "back/web/80-83/tcp", lacksApproval],
  ["approved", "weave/db/80-83/tcp", lacksApproval],
  ["approved", "weave/web/80-83/udp", lacksApproval],
  ["approved", "weave/web/82-83/tcp", lacksApproval],
  ["approved", "weave/web/80-81/tcp", lacksApproval],
  ["approved", "weave/web/81-82/tcp", isApproved],
  ["approved", "weave/web/garbage", { hasTarget: false, granted: 1 }],
  ["kind", "host", { hasTarget: false, granted: 1 }],
  ["name", "db", { hasTarget: false, granted: 1 }],
  ["network", 7, { hasTarget: false, granted: 1 }],
  ["boundTo", b, isApproved],
  ["boundTo", a, { hasTarget: false, granted: 1 }],
]);

testVariants("a bound port leads only to its host", forwards, { ...published, boundTo: b }, isApproved, [
  ["host", a, { hasTarget: false, granted: 1 }],
  ["kind", "host", { hasTarget: false, granted: 1 }],
  ["name", "db", { hasTarget: false, granted: 1 }],
  ["approvedFor", b, lacksApproval],
]);

testVariants("a port without an approval does not", forwards, { ...published, approvedFor: b }, lacksApproval, [
  ["masquerade", true, isApproved],
  ["host", a, { hasTarget: true, granted: 2 }],
]);

test("each service has an approval of its own", () => {
  const services = ["80/tcp", "80/udp", "81/tcp", "80-81/tcp", "80-82/tcp"].map((ports) => `weave/web/${ports}`);
  const idFrom = (id: string) =>
    publishedPortId({ network: "weave", name: "web", ...parsePorts(id.slice("weave/web/".length)) });
  expect(services.map(idFrom)).toEqual(services);
});
