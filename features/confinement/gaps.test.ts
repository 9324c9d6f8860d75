/** Which confined hosts each feature concerns. */
import { expect, test } from "vitest";
import { type ConfinementFacts, confinementGaps } from "./gaps.ts";

const confined = [
  { name: "vps", networks: ["weave"] },
  { name: "friend", networks: ["shared"] },
];
const plain: ConfinementFacts = { confined, isRouted: false, trusting: [], lanPorts: [], twoWayRoutes: [] };

test.each<[Partial<ConfinementFacts>, string[][]]>([
  [{}, []],
  [{ isRouted: true }, [["vps"]]],
  [{ trusting: ["home"] }, [["vps", "friend"]]],
  [{ lanPorts: [{ host: "home", port: "eth1", network: "shared" }] }, [["friend"], ["vps"]]],
  [{ lanPorts: [{ host: "friend", port: "eth1", network: "shared" }] }, [["vps"]]],
  [{ twoWayRoutes: [{ host: "home", cidr: "192.168.5.0/24" }] }, [["friend"]]],
])("%j weakens the confinement of %j", (features, hosts) => {
  expect(confinementGaps({ ...plain, ...features }).map((gap) => gap.hosts)).toEqual(hosts);
  expect(confinementGaps({ ...plain, ...features, confined: [] })).toEqual([]);
});
