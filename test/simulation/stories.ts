/** Short scenarios that together make each rule of the simulator work. The product passes them, and each mutant fails one. */

import { defaultNetworkName as network } from "../../features/networks/network.ts";
import { alike, attaches, range, scenarioOf, tinyRange } from "./by-hand.ts";
import { confinedNetwork } from "./confinements.ts";
import { attacks } from "./faults.ts";
import { portNames } from "./features/machine.ts";
import { drawInterference } from "./interference/draw.ts";
import type { NatKind } from "./nat.ts";
import { runtimeScenario } from "./runtimes/draw.ts";
import { rebootStories } from "./runtimes/reboot-stories.ts";
import { networkNames, runtimeNames } from "./runtimes/work.ts";
import type { Scenario, Step } from "./scenario.ts";

const port = portNames[0] as string;
const address = { ...range, address: range.address + 9 };
const limited = { connectionLimit: 4 };
const destination = "192.168.1.0/24";
const web = { name: "web", port: 80 };
const replica = { kind: "start-container", network: "weave", name: "web", app: "back", isService: true } as const;
const restricted = { app: "web", networks: ["weave"], hasRoute: false, hasHealthCheck: false, hasAllowlist: true };
const oneEach = (at: number, hosts: readonly number[]) => hosts.flatMap((host) => attaches(at, host, 1));
const detaches = (at: number, host: number, count: number) =>
  Array.from({ length: count }, (_, i): Step => ({ at, work: { kind: "detach", host, container: `c${i}` } }));

const withHomes = (nat: NatKind) => [{}, ...alike(2, { nat })];
/** The addresses of h3 are quarantined for a day. Without UDP, only a dial can bring h2 back. */
const afterEjection = (hours: number) =>
  scenarioOf({ hosts: alike(3), healAt: 22_000 }, [
    { at: 0, fault: { kind: "udp-blocked", host: 1 } },
    ...oneEach(2_000, [0, 1, 2]),
    { at: 4_000, work: { kind: "eject", host: 2, releaseSeconds: 86_400 } },
    { at: 6_000, fault: { kind: "outage", hosts: [1], isOff: false, hours } },
  ]);

const database = { app: "db", networks: networkNames, hasRoute: true, hasHealthCheck: true };
const ofEach = runtimeNames.map((runtime) => ({ runtime, container: `${runtime}0` }));

export const stories = {
  // The barrier is called after only some of the events.
  "a container that keeps restarting": runtimeScenario(2, [
    [0, { kind: "run", runtime: "podman", container: "podman0", ...database }],
    ...Array.from(
      { length: 15 },
      (_, round) => [1_000 * (round + 2), { kind: "restart", runtime: "podman", container: "podman0" }] as const,
    ),
  ]),
  ...rebootStories(2),
  "the lives of containers": runtimeScenario(2, [
    ...ofEach.map(
      (subject) => [0, { kind: "run", ...subject, ...database, hasRoute: subject.runtime !== "cni" }] as const,
    ),
    [1_000, { kind: "docker-restart" }],
    [7_000, { kind: "crash", port: "own", phase: "plugged", afterMs: 0, forMs: 500 }],
    [7_010, { kind: "run", runtime: "docker", container: "docker1", ...database }],
    [9_000, { kind: "disconnect", runtime: "docker", container: "docker0", network: "back" }],
    [10_000, { kind: "vanish", runtime: "cni", container: "cni0" }],
    [11_000, { kind: "crash", port: "own", phase: "enforced", afterMs: 0, forMs: 500 }],
    [11_010, { kind: "restart", runtime: "podman", container: "podman0" }],
    [14_000, { kind: "crash", port: "own", phase: "open", afterMs: 25, forMs: 500 }],
    [14_010, { kind: "run", runtime: "docker", container: "docker2", ...database, networks: ["weave"] }],
    [40_000, { kind: "events-end" }],
    [40_001, { kind: "toggle-health", runtime: "docker", container: "docker0" }],
  ]),
  // An old Docker makes no call after `Join`, so without a router nothing but the hold closes the egress interface.
  "a container that starts without a router": runtimeScenario(3, [
    [0, { kind: "crash", port: "own", phase: "open", afterMs: 25, forMs: 500 }],
    [10, { kind: "run", runtime: "docker", container: "docker0", ...database, networks: ["weave"] }],
  ]),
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
  "more hosts than connections": scenarioOf({ hosts: alike(8, limited), healAt: 10_000 }, []),
  "homes behind NATs": scenarioOf({ hosts: [{}, ...alike(2, { nat: "restricted" })], healAt: 30_000 }, [
    { at: 10_000, fault: { kind: "partition", groups: [[0], [1, 2]], forMs: 20_000 } },
  ]),
  "a symmetric NAT": scenarioOf({ hosts: withHomes("restricted"), healAt: 8_000 }, [
    { at: 0, fault: { kind: "symmetric-nat", host: 1 } },
  ]),
  "a NAT that changes its ports": scenarioOf({ hosts: withHomes("port-restricted"), healAt: 16_000 }, [
    { at: 15_000, fault: { kind: "new-ports", host: 1 } },
  ]),
  "two hosts in one home": scenarioOf({ hosts: withHomes("port-restricted"), healAt: 8_000 }, [
    { at: 0, fault: { kind: "shared-home", host: 1, housemate: 2 } },
  ]),
  "a server with a new address": scenarioOf({ hosts: [{}, { nat: "restricted" }], healAt: 16_000 }, [
    { at: 15_000, fault: { kind: "new-address", host: 0 } },
  ]),
  "blocked UDP": scenarioOf({ hosts: alike(2), healAt: 8_000 }, [{ at: 0, fault: { kind: "udp-blocked", host: 1 } }]),
  "an outage of hours": afterEjection(9),
  "an outage of days": afterEjection(40),
  "confined hosts": scenarioOf({ hosts: alike(4), healAt: 12_000 }, [
    { at: 0, fault: { kind: "confine", host: 2, network: confinedNetwork } },
    ...oneEach(2_000, [0, 1, 3]),
    { at: 4_000, fault: { kind: "confine", host: 3, network: confinedNetwork } },
    { at: 8_000, fault: { kind: "hostile", host: 2, victim: 0, attack: "addresses" } },
  ]),
  "two clusters": scenarioOf({ hosts: alike(5), healAt: 20_000 }, [
    ...["east", "east", "west"].map(
      (cluster, i): Step => ({ at: 0, fault: { kind: "cluster", host: 2 + i, cluster } }),
    ),
    ...oneEach(12_000, [2, 3, 4]),
    { at: 14_000, fault: { kind: "hostile", host: 2, victim: 4, attack: "cluster-token" } },
    { at: 16_000, work: { kind: "eject", host: 3, releaseSeconds: 0 } },
  ]),
  "a hostile member": scenarioOf({ hosts: alike(3), healAt: 12_000 }, [
    ...oneEach(2_000, [0, 1, 2]),
    ...attacks.map(
      (attack, i): Step => ({ at: 5_000 + 500 * i, fault: { kind: "hostile", host: 2, victim: 1, attack } }),
    ),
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
  "access from outside": scenarioOf({ hosts: alike(2), features: true, healAt: 24_000 }, [
    { at: 4_000, use: { kind: "start-container", host: 1, container: "f1", network, name: "web", app: "front" } },
    { at: 5_000, use: { kind: "publish", host: 0, ...web, masquerade: false } },
    { at: 5_000, use: { kind: "add-route", host: 1, destination } },
    { at: 6_000, use: { kind: "expose", host: 1 } },
    { at: 7_000, use: { kind: "hide", host: 1 } },
    // The barrier is called after only some of the changes.
    ...Array.from({ length: 12 }, (_, round): readonly Step[] => {
      const [at, isGranted] = [8_000 + 1_000 * round, round % 2 === 0];
      return [
        { at, use: { kind: isGranted ? "approve-route" : "revoke-route", host: 0, gateway: 1, destination } },
        { at: at + 500, use: { kind: isGranted ? "approve-port" : "revoke-port", host: 0, gateway: 0, ...web } },
      ];
    }).flat(),
    { at: 20_500, use: { kind: "refuse-rules", host: 1, forMs: 1_500 } },
    { at: 21_000, use: { kind: "approve-port", host: 0, gateway: 0, ...web } },
  ]),
  "a service whose replicas change": scenarioOf({ hosts: alike(2), features: true, healAt: 10_000 }, [
    { at: 4_000, use: { kind: "start-container", host: 0, container: "f1", network, name: "db", app: "front" } },
    { at: 4_000, use: { ...replica, host: 0, container: "f2", name: "cache" } },
    ...["f1", "f2"].map((container): Step => ({ at: 4_000, use: { ...replica, host: 1, container } })),
    { at: 7_000, use: { kind: "stop-container", host: 1, container: "f2" } },
    { at: 7_000, use: { kind: "stop-container", host: 0, container: "f2" } },
  ]),
  "a policy that keeps changing": scenarioOf({ hosts: alike(2), features: true, healAt: 8_000 }, [
    { at: 4_000, use: { kind: "start-container", host: 0, container: "f1", network, name: "web", app: "front" } },
    { at: 6_000, use: { kind: "churn", host: 0, to: "front", forMs: 600 } },
  ]),
  "an allowlist": runtimeScenario(2, [
    [0, { kind: "run", runtime: "docker", container: "docker0", ...restricted }],
    [2_000, { kind: "run", runtime: "podman", container: "podman0", ...restricted }],
  ]),
  "an egress port that vanishes without a router": runtimeScenario(2, [
    [0, { kind: "run", runtime: "docker", container: "docker0", ...restricted, hasAllowlist: false }],
    [2_000, { kind: "crash", port: "own", phase: "leaving", afterMs: 0, forMs: 4_000 }],
    [2_010, { kind: "remove", runtime: "docker", container: "docker0" }],
  ]),
  // The second container of each pair vanishes while the router pauses after the first.
  "containers that vanish": runtimeScenario(
    2,
    Array.from({ length: 16 }, (_, number) => {
      const subject = { runtime: "cni", container: `cni${number}` } as const;
      return [
        [100 * number, { kind: "run", ...subject, ...restricted, hasAllowlist: false }],
        [4_000 + 1_500 * Math.floor(number / 2) + 150 * (number % 2), { kind: "vanish", ...subject }],
      ] as const;
    }).flat(),
  ),
  // Each round refuses a later change of a launch that finds the row of an ended container.
  "refusals during launches": runtimeScenario(
    2,
    Array.from({ length: 11 }, (_, round) => {
      const [at, subject] = [4_000 * round, { runtime: "docker", container: `docker${round}` } as const];
      return [
        [at, { kind: "crash", port: "own", phase: "leaving", afterMs: 0, forMs: 2_000 }],
        [at + 10, { kind: "run", ...subject, ...restricted, hasAllowlist: false }],
        [at + 700, { kind: "remove", ...subject }],
        [at + 1_500, { kind: "refusal", after: round }],
      ] as const;
    }).flat(),
  ),
  "a LAN port without its router": scenarioOf({ hosts: alike(2), features: true, healAt: 30_000 }, [
    { at: 3_000, use: { kind: "bridge", host: 0, port, network } },
    { at: 8_000, use: { kind: "bridge", host: 1, port, network } },
    { at: 12_000, fault: { kind: "kill", host: 0, forMs: 18_000 } },
  ]),
  "claims of addresses in use": scenarioOf({ hosts: alike(2), healAt: 8_000 }, [
    { at: 2_000, work: { kind: "claim", host: 0, container: "c0", address } },
    { at: 4_000, work: { kind: "claim", host: 1, container: "c0", address } },
  ]),
  "a restart while a member is away": scenarioOf({ hosts: alike(3), healAt: 14_000 }, [
    { at: 3_000, fault: { kind: "kill", host: 2, forMs: 11_000 } },
    { at: 4_000, fault: { kind: "kill", host: 1, forMs: 500 } },
  ]),
  // In the end h1 has used all addresses that it kept, and must get others back from a block that it gave away.
  "a transfer while the admin is down": scenarioOf({ hosts: alike(3, { range: tinyRange }), healAt: 40_000 }, [
    ...attaches(2_000, 1, 1),
    ...attaches(3_000, 0, 15),
    { at: 4_000, fault: { kind: "kill", host: 0, forMs: 36_000 } },
    ...attaches(12_000, 2, 1),
  ]),
  "hosts that dial each other": scenarioOf({ hosts: alike(3, { targets: ["h1", "h2", "h3"] }), healAt: 12_000 }, [
    { at: 3_000, fault: { kind: "delay", links: { around: 1 }, affliction: { delayMs: 400 }, forMs: 9_000 } },
    ...[4_000, 8_000].flatMap((at) =>
      [0, 1, 2].map((host): Step => ({ at, fault: { kind: "kill", host, forMs: 500 } })),
    ),
  ]),
  // The servers are at their limit when three homes return. They cannot dial a home that they need, so they must accept it.
  "more homes than connections": scenarioOf(
    { hosts: [...alike(3, limited), ...alike(7, { ...limited, nat: "restricted" })], healAt: 25_000 },
    [3, 4, 5].map((host) => ({ at: 5_000, fault: { kind: "kill", host, forMs: 20_000 } })),
  ),
} satisfies Record<string, Scenario>;

/** Returns what a mutant must fail: its story, or one of the first generated attacks, which know nothing of its bug. */
export function scenariosOf(story: keyof typeof stories | "generated attacks"): readonly Scenario[] {
  if (story !== "generated attacks") return [stories[story]];
  return Array.from({ length: 16 }, (_, index) => drawInterference(index + 1));
}
