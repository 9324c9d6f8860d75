/** Turns on the features in the small scenarios, and draws what their users do. */
import { type Random, seededRandom } from "../../../base/random.ts";
import type { Millis } from "../../../base/time.ts";
import { defaultNetworkName } from "../../../features/networks/network.ts";
import { between, chance, pick } from "../draw.ts";
import type { Scenario, Step } from "../scenario.ts";
import { portNames } from "./machine.ts";
import { containerNames, destinations, type FeatureWork, networkNames, policyNames, publishedPorts } from "./work.ts";

const apps = ["front", "back"];
const containerIds = ["f1", "f2", "f3"];

/** Features triple the time of a seed. */
const hostsMax = 5;
const worksPerHost = 22;
/** The first hosts have met by then. */
const workFromMs: Millis = 2_000;
const afterHealingMs: Millis = 5_000;

/** Uses its own random stream, so that other scenarios do not change. `wished` overrides the draw. */
export function withFeatures(scenario: Scenario, wished: boolean | undefined): Scenario {
  const hosts = scenario.launches.filter(({ spare }) => !spare).length;
  const random = seededRandom(Math.imul(scenario.seed, 0x2545f491) ^ hosts);
  // The ledger of a tight range must know every address.
  const hasRoom = scenario.launches.every(({ range }) => range.prefixLength <= 24);
  if (!hasRoom || !(wished ?? hosts <= hostsMax)) return scenario;
  const steps = Array.from({ length: worksPerHost * hosts }, (): Step => {
    const at = between(random, workFromMs, scenario.healAt + afterHealingMs);
    return { at, use: drawWork(random, hosts) };
  });
  return { ...scenario, features: true, steps: [...scenario.steps, ...steps] };
}

function drawWork(random: Random, hosts: number): FeatureWork {
  const [host, gateway] = [between(random, 0, hosts - 1), between(random, 0, hosts - 1)];
  const destination = pick(random, destinations);
  // Most hosts have one cable. The first host is the admin.
  const port = portNames[chance(random, 0.8) ? 0 : 1] as string;
  const approval = { host: chance(random, 0.7) ? 0 : host, destination, gateway };
  const [network, container, policy] = [networkNames, containerIds, policyNames].map((all) => pick(random, all)) as [
    string,
    string,
    string,
  ];
  const [name, app, from] = [pick(random, containerNames), pick(random, apps), pick(random, apps)];
  // Only some containers of a name mark it, so that it begins and ceases to be a service.
  const start = { kind: "start-container", host, container, name, app, isService: app === "back" } as const;
  // Mostly one name for each port, so that a publication meets its approval.
  const number = pick(random, publishedPorts);
  const service = {
    port: number,
    name: chance(random, 0.8) ? (containerNames[publishedPorts.indexOf(number)] as string) : name,
  };
  const weighted: readonly (readonly [number, FeatureWork])[] = [
    [3, { kind: "create-network", host, network }],
    [2, { kind: "remove-network", host, network }],
    [4, { ...start, network }],
    [4, { ...start, network: defaultNetworkName }],
    [4, { kind: "stop-container", host, container }],
    [2, { kind: "apply-policy", host, policy, to: app, from }],
    [1, { kind: "withdraw-policy", host, policy }],
    [4, { kind: "add-route", host, destination }],
    [1, { kind: "remove-route", host, destination }],
    [3, { kind: "approve-route", ...approval }],
    [1, { kind: "revoke-route", ...approval }],
    [2, { kind: "bridge", host, port, network: chance(random, 0.8) ? defaultNetworkName : network }],
    [1, { kind: "unbridge", host, port, network }],
    [1, { kind: "unplug", host, port, forMs: between(random, 100, 5_000) }],
    [3, { kind: "publish", host, ...service, masquerade: chance(random, 0.3) }],
    [1, { kind: "unpublish", host, port: number }],
    [3, { kind: "approve-port", host: approval.host, gateway, ...service }],
    [1, { kind: "revoke-port", host: approval.host, gateway, ...service }],
    [2, { kind: "expose", host }],
    [1, { kind: "hide", host }],
    [2, { kind: "refuse-rules", host, forMs: between(random, 10, 4_000) }],
    [1, { kind: "churn", host, to: app, forMs: between(random, 20, 150) }],
  ];
  return pick(
    random,
    weighted.flatMap(([weight, work]) => Array.from({ length: weight }, () => work)),
  );
}
