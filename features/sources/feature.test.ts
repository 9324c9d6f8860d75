/** The lists of the source check, through histories in which addresses, networks and approvals come and go repeatedly. */
import { expect, test } from "vitest";
import { type Cidr, parseCidr } from "../../base/address.ts";
import { Revision } from "../../base/input.ts";
import { familyOf, type Ip, ipValue } from "../../base/ip.ts";
import type { SourceLists } from "../../host/spoofing/source-rules.ts";
import { EndpointTable } from "../containers/endpoint-table.ts";
import { rowFilesInMemory, rowOf } from "../containers/testing/memory-mesh.ts";
import { announcements } from "../subnet-routes/announcement.ts";
import { Announcements } from "../subnet-routes/announcements.ts";
import { routeApprovals } from "../subnet-routes/approval.ts";
import { home, office, TestMesh } from "../testing/test-mesh.ts";
import { sourcesFeature } from "./feature.ts";

const range = parseCidr("10.32.0.0/12") as Cidr;
const lan = "192.168.5.0/24";

async function hostOnLan() {
  const mesh = new TestMesh();
  const context = { ...mesh.launch(home), clusterOf: () => undefined };
  const table = new EndpointTable(rowFilesInMemory());
  const routes = new Revision();
  const host = { networks: [lan], inKernel: undefined as SourceLists | undefined, isRefusing: false, writes: 0 };
  const deps = {
    ...context,
    table,
    kernel: { changes: () => routes },
    settings: () => ({ range }),
    ipam: () => ({ range }),
    announced: new Announcements(context),
    returnRoutes: { inForce: () => undefined, revision: new Revision() },
    spoofing: {
      async guardSources(sources: SourceLists) {
        if (host.isRefusing) throw new Error("refused");
        host.inKernel = sources;
        host.writes++;
      },
    },
  };
  const feature = sourcesFeature(deps as never, {
    outsideAddresses: async () => ({ addresses: [], networks: host.networks }),
  });
  await feature.begin?.();
  /** Returns the names of the kernel's lists that have the IPv4 address. */
  const listsWith = (address: string) => {
    const { published: _, ...lists } = host.inKernel as SourceLists;
    const value = ipValue(address as Ip);
    const has = ({ from, to }: { from: unknown; to: unknown }) =>
      familyOf(from as Ip) === "IPv4" && ipValue(from as Ip) <= value && value <= ipValue(to as Ip);
    return Object.entries(lists).flatMap(([name, intervals]) => (intervals.some(has) ? name : []));
  };
  return { mesh, host, table, routes, feature, listsWith };
}

test("the host's LAN is protected again each time that the last container with an address in it leaves", async () => {
  const { mesh, table, feature, listsWith } = await hostOnLan();
  for (const id of ["first", "second"]) {
    const row = rowOf(id, "10.32.0.2", { allowed: ["192.168.5.9"] });
    table.put(row);
    await feature.prepare?.(row);
    expect([listsWith("192.168.5.9"), listsWith("192.168.5.10")]).toEqual([["receivers"], []]);
    // The same interface comes back as an ordinary one.
    table.put(rowOf(id, "10.32.0.2"));
    await mesh.pass(0);
    expect(listsWith("192.168.5.9")).toEqual(["elsewhere"]);
  }
});

test("a route's sources are refused again after each revocation, although the gateway repeats its announcement", async () => {
  const { mesh, listsWith } = await hostOnLan();
  const site = "203.0.113.0/24";
  const announcement = {
    address: range.address + 1,
    routes: [{ network: parseCidr(site) as Cidr, twoWay: false, term: 1 }],
  };
  for (const approval of [undefined, {}, {}, undefined, {}, undefined]) {
    mesh.set(routeApprovals.nameOf({ host: office, id: site }), routeApprovals.write(approval));
    mesh.set(announcements.nameOf({ host: office }), announcements.write(announcement));
    await mesh.pass(0);
    expect(listsWith("203.0.113.9")).toEqual([approval ? "routed" : "internet"]);
  }
});

test("a network that the host joins a second time is protected, and repeated notices write nothing", async () => {
  const { mesh, host, routes, listsWith } = await hostOnLan();
  for (const networks of [[lan], [], [], [lan], [lan]]) {
    host.networks = networks;
    routes.advance();
    await mesh.pass(0);
    expect(listsWith("192.168.5.9")).toEqual(networks.length > 0 ? ["elsewhere"] : []);
  }
  expect(host.writes).toBe(3);
});

test("a repeated start of a container fails as long as the kernel refuses its lists", async () => {
  const { host, table, feature, listsWith } = await hostOnLan();
  const row = rowOf("router", "10.32.0.2", { allowed: ["192.168.5.9"] });
  host.isRefusing = true;
  table.put(row);
  for (let time = 0; time < 2; time++) await expect(feature.prepare?.(row)).rejects.toThrow("refused");
  host.isRefusing = false;
  await feature.prepare?.(row);
  expect(listsWith("192.168.5.9")).toEqual(["receivers"]);
});
