/** Draws the scenarios of `./test/simulate --runtimes`. */
import { type Random, randomBelow, seededRandom } from "../../../base/random.ts";
import type { Millis } from "../../../base/time.ts";
import { attachmentPhases } from "../../../host/containers/attachment.ts";
import { alike, scenarioOf } from "../by-hand.ts";
import { pick } from "../draw.ts";
import type { Scenario, Step } from "../scenario.ts";
import { apps, type Command, networkNames, type RuntimeFault, type RuntimeWork, restartPolicies } from "./work.ts";

/** The mesh has its policy and its networks by then. */
export const workFromMs: Millis = 4_000;
const workForMs: Millis = 20_000;
/** Docker makes its egress interface itself, and removes it too. */
export const crashPoints = [
  ...attachmentPhases.map((phase) => ({ port: "own", phase }) as const),
  ...(["plugged", "enforced", "open"] as const).map((phase) => ({ port: "egress", phase }) as const),
];

/** h1 has the runtimes, and h2 only reads its record. An odd seed has a Docker before release 28. */
export function runtimeScenario(seed: number, work: readonly (readonly [afterMs: Millis, RuntimeWork])[]): Scenario {
  const steps = work.map(([afterMs, runtime]): Step => ({ at: workFromMs + afterMs, runtime }));
  const healAt = Math.max(workFromMs, ...steps.map(({ at }) => at)) + 3_000;
  return { ...scenarioOf({ hosts: alike(2), features: true, healAt }, []), steps, seed, runtimes: true };
}

/** Every third seed has reboots. */
export function drawRuntimeScenario(seed: number): Scenario {
  const random = seededRandom(Math.imul(seed, 0x85ebca6b));
  if (seed % 3 === 2) return drawReboots(seed, random);
  // In bursts, so that the commands overlap.
  const at = () => 1_000 * randomBelow(random, workForMs / 1_000) + randomBelow(random, 300);
  const commands = Array.from({ length: 50 }, () => [at(), drawCommand(random)] as const);
  const faults = Array.from({ length: 12 }, () => [at(), drawFault(random)] as const);
  // Before release 28, Docker needs a paused start for an allowlist, which the model lacks.
  const mayHaveAllowlist = ({ runtime }: Command) => runtime === "podman" || (runtime === "docker" && seed % 2 === 0);
  const labelled = commands.map(([afterMs, command]) => {
    const hasAllowlist = command.kind === "run" && mayHaveAllowlist(command) && randomBelow(random, 3) === 0;
    const shared = command.runtime !== "cni" && afterMs % 2 === 0 ? { token: `secret-${afterMs}` } : undefined;
    const more = command.kind === "run" && { version: String(afterMs), shared, ...(hasAllowlist && { hasAllowlist }) };
    return [afterMs, { ...command, ...more }] as const;
  });
  return runtimeScenario(seed, [...labelled, ...faults]);
}

/** Docker's containers and sidecars, and five reboots. Commands, faults or a further reboot disturb most of them. */
function drawReboots(seed: number, random: Random): Scenario {
  const servers = ["docker0", "docker1", "docker2", "docker3", "docker4"];
  const names = [...servers, "side0", "side1"];
  const run = (container: string): Command => {
    const sidecarOf = { side0: "docker0", side1: "side0" }[container];
    const networks = sidecarOf ? [] : pick(random, [["weave"], ["weave"], ["back"], networkNames]);
    const settings = { app: pick(random, apps), hasRoute: false, hasHealthCheck: false, networks, sidecarOf };
    return { kind: "run", runtime: "docker", container, ...settings, restart: pick(random, restartPolicies) };
  };
  const command = (): Command => {
    const container = pick(random, names);
    const kind = pick(random, ["start", "start", "stop", "stop", "restart", "exit", "exit", "remove", "run"] as const);
    return kind === "run" ? run(container) : { kind, runtime: "docker", container };
  };
  const reboot = (): RuntimeFault => ({
    kind: "reboot",
    dockerAfterMs: pick(random, [100, 1_000]),
    routerAfterMs: pick(random, [undefined, 100, 100, 100, 5_000]),
  });
  const disturbance = (): RuntimeWork => {
    const fault = drawFault(random);
    return pick(random, [command(), command(), command(), fault.kind === "docker-restart" ? reboot() : fault]);
  };
  const work = names.map((name, at): [Millis, RuntimeWork] => [500 * at, run(name)]);
  for (let at = 6_000; at < 70_000; at += 14_000) {
    work.push([at - 2_000, command()], [at, reboot()]);
    for (let left = pick(random, [0, 0, 1, 4, 12]); left > 0; left--)
      work.push([at + randomBelow(random, 5_000), disturbance()]);
    if (randomBelow(random, 4) === 0) work.push([at + 1_000 + randomBelow(random, 3_000), reboot()]);
  }
  return runtimeScenario(seed, work);
}

function drawCommand(random: Random): Command {
  const runtime = pick(random, ["docker", "docker", "docker", "podman", "podman", "cni"] as const);
  const subject = { runtime, container: `${runtime}${randomBelow(random, 3)}` };
  const kind = pick(random, [
    "run",
    "run",
    "run",
    "run",
    "stop",
    "start",
    "restart",
    "remove",
    "toggle-health",
    "vanish",
    "connect",
    "disconnect",
  ] as const);
  if (kind === "connect" || kind === "disconnect") return { ...subject, kind, network: pick(random, networkNames) };
  if (kind !== "run") return { ...subject, kind };
  const networks = pick(random, [["weave"], ["weave"], ["back"], networkNames, networkNames.toReversed()]);
  const hasRoute = runtime !== "cni" && networks.includes("weave") && randomBelow(random, 3) === 0;
  const hasHealthCheck = runtime !== "cni" && randomBelow(random, 2) === 0;
  const isPrivileged = subject.container === "docker2" && hasHealthCheck;
  return { ...subject, kind, app: pick(random, apps), networks, hasRoute, hasHealthCheck, isPrivileged };
}

function drawFault(random: Random): RuntimeFault {
  const kind = pick(random, [
    "crash",
    "crash",
    "crash",
    "refusal",
    "refusal",
    "disorder",
    "disorder",
    "events-end",
    "docker-restart",
  ] as const);
  if (kind === "refusal") return { kind, after: randomBelow(random, 12) };
  if (kind === "disorder") return { kind, forMs: 4_000 };
  if (kind !== "crash") return { kind };
  return {
    kind,
    ...pick(random, crashPoints),
    afterMs: pick(random, [0, 0, 2, 5, 20]),
    forMs: pick(random, [50, 500, 2_500]),
  };
}
