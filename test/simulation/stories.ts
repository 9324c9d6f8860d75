/** Short scenarios that together make each rule of the simulator work. The product passes them, and each mutant fails one. */
import { defaultNetworkName as network } from "../../features/networks/network.ts";
import { alike, attaches, scenarioOf, tinyRange } from "./by-hand.ts";
import { portNames } from "./features/machine.ts";
import type { Scenario, Step } from "./scenario.ts";

const port = portNames[0] as string;
const destination = "192.168.1.0/24";
const oneEach = (at: number, hosts: readonly number[]) => hosts.flatMap((host) => attaches(at, host, 1));
const detaches = (at: number, host: number, count: number) =>
  Array.from({ length: count }, (_, i): Step => ({ at, work: { kind: "detach", host, container: `c${i}` } }));

export const stories = {
  "a partition, a crash and a lost host": scenarioOf({ hosts: alike(4), healAt: 20_000 }, [
    ...oneEach(2_000, [0, 1, 2, 3]),
    { at: 4_000, fault: { kind: "kill", host: 1, forMs: 1_000 } },
    { at: 6_000, fault: { kind: "partition", groups: [[0], [1, 2, 3]], forMs: 14_000 } },
    { at: 7_000, fault: { kind: "remove", host: 3, by: 0, afterMs: 1_000, leaves: false, isAbandoned: true } },
  ]),
  "a full range": scenarioOf({ hosts: alike(2, { range: tinyRange }), healAt: 20_000 }, [
    ...attaches(2_000, 0, 12),
    ...detaches(4_000, 0, 4),
    { at: 6_000, fault: { kind: "kill", host: 0, forMs: 500 } },
    ...attaches(10_000, 1, 24),
    ...attaches(14_000, 0, 8, "late"),
  ]),
  "a power cut during a write": scenarioOf({ hosts: alike(2), healAt: 20_000 }, [
    ...oneEach(2_000, [0, 1]),
    { at: 5_000, fault: { kind: "lost-sync", host: 1, slowMs: 500, forMs: 1_000 } },
    ...attaches(5_100, 1, 2, "during"),
    ...attaches(12_000, 1, 4, "after"),
  ]),
  "a clone": scenarioOf({ hosts: [{}, {}, {}, { spare: true }], healAt: 20_000 }, [
    ...oneEach(2_000, [0, 1, 2]),
    { at: 6_000, fault: { kind: "clone", host: 1, onto: 3, forMs: 10_000 } },
    ...attaches(12_000, 1, 1, "original"),
  ]),
  "a restored store": scenarioOf({ hosts: alike(2), healAt: 20_000 }, [
    ...oneEach(2_000, [0, 1]),
    { at: 5_000, fault: { kind: "snapshot", host: 1, containers: "hidden", afterMs: 5_000, forMs: 500 } },
    ...attaches(6_000, 1, 3, "forgotten"),
    ...attaches(15_000, 1, 3, "after"),
  ]),
  ejections: scenarioOf({ hosts: [{}, { targets: ["h1", "h3", "h4"] }, {}, {}], healAt: 20_000 }, [
    ...oneEach(2_000, [0, 1, 2, 3]),
    { at: 6_000, work: { kind: "eject", host: 2, releaseSeconds: 0 } },
    { at: 7_000, fault: { kind: "kill", host: 1, forMs: 3_000 } },
    { at: 8_000, work: { kind: "eject", host: 3, releaseSeconds: 86_400 } },
  ]),
  "more hosts than connections": scenarioOf({ hosts: alike(8, { connectionLimit: 4 }), healAt: 10_000 }, []),
  "homes behind NATs": scenarioOf({ hosts: [{}, ...alike(2, { nat: "restricted" })], healAt: 30_000 }, [
    { at: 10_000, fault: { kind: "partition", groups: [[0], [1, 2]], forMs: 20_000 } },
  ]),
  features: scenarioOf({ hosts: alike(2), features: true, healAt: 16_000 }, [
    { at: 3_000, use: { kind: "create-network", host: 0, network: "red" } },
    { at: 4_000, use: { kind: "start-container", host: 0, container: "f1", network, name: "web", app: "front" } },
    { at: 4_000, use: { kind: "start-container", host: 1, container: "f1", network, name: "db", app: "back" } },
    { at: 4_000, use: { kind: "start-container", host: 1, container: "f2", network: "red", name: "a", app: "back" } },
    { at: 5_000, use: { kind: "apply-policy", host: 0, policy: "first", to: "back", from: "back" } },
    { at: 5_000, use: { kind: "add-route", host: 1, destination } },
    ...[0, 1].map((host): Step => ({ at: 5_000, use: { kind: "bridge", host, port, network } })),
    { at: 7_000, use: { kind: "stop-container", host: 1, container: "f2" } },
    { at: 8_000, use: { kind: "withdraw-policy", host: 0, policy: "first" } },
  ]),
} satisfies Record<string, Scenario>;
