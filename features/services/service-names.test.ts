/** Which responses get a service address. */
import { expect, test } from "vitest";
import type { PeerKey } from "../../base/host-id.ts";
import { NameIndex } from "../dns/name-index.ts";
import type { ServiceClients } from "./clients.ts";
import { ServiceNames } from "./service-names.ts";
import { buildServiceTable, declaredIn, ServiceTable } from "./service-table.ts";

test("a service that another member calls tasks.web does not replace the replicas of web", () => {
  const self = "home" as PeerKey;
  const networkName = () => "weave";
  const index = new NameIndex({ isOwn: () => true, networkName });
  const common = { host: self, owner: "", network: 0, level: "container", isAway: false, isService: true } as const;
  index.add({ ...common, name: "web.weave.internal", addresses: ["10.32.0.1"] });
  index.add({ ...common, name: "tasks.web.weave.internal", addresses: ["10.32.0.8"] });
  const { all } = buildServiceTable(index, declaredIn(index), new Map(), () => undefined);
  const table = new ServiceTable(all.map((service, at) => ({ ...service, address: `247.67.0.${at}` })));
  const clients = { needsPreparing: () => false, gets: () => true, noteHolder() {} } as unknown as ServiceClients;
  const overlay = new ServiceNames(table, "port", [0], { self, clients, networkName, isOfConfinedHost: () => false });
  const names = overlay.over(index.seenFrom([0]));
  expect(names.named("web.weave.internal")).toMatchObject([{ addresses: ["247.67.0.1"] }]);
  expect(names.named("tasks.web.weave.internal")).toMatchObject([{ addresses: ["10.32.0.1"] }]);
});
