/** `--server-off`: what two homes behind NATs can still do when the only public host has lost its power. README.md has the method. */
import { setTimeout as sleep } from "node:timers/promises";
import { buildLab } from "../../weave-cli/lab/build.ts";
import { labDown } from "../../weave-cli/lab/down.ts";
import { hostNamed, type Lab } from "../../weave-cli/lab/state.ts";
import { powerOff, powerOn } from "../../weave-cli/lab/virtual-host.ts";
import {
  eagerNebula,
  home,
  inside,
  type Network,
  nebulaWith,
  office,
  server,
  tailscale,
  weave,
} from "./lab-networks.ts";
import { say } from "./progress.ts";

/** The pings are few, so Nebula would not leave its relay with its default settings. */
export const networks: readonly Network[] = [weave, tailscale, nebulaWith("nebula", eagerNebula)];

const steps = {
  traffic: "pings answered in the first 2 minutes",
  name: "a new name is found",
  reboot: "traffic after a reboot of one home",
  rebootOfBoth: "traffic after a reboot of both",
} as const;
type Outcome = { readonly network: string } & (Record<keyof typeof steps, string> | { readonly problem: string });

/** Longer than the NATs remember, and than the networks' time limits for their servers. */
const trafficSeconds = 120;
const timeoutSeconds = 120;
/** Until traffic has left the relay, and each network has stored what it stores. */
const settleSeconds = 60;

/** All networks at once, each in a lab of its own, because they mostly wait. */
export function measureServerOff(networks: readonly Network[], signal: AbortSignal): Promise<readonly Outcome[]> {
  return Promise.all(
    networks.map(async (network) => {
      const name = `wb${process.pid}-${network.name.slice(0, 3)}`;
      try {
        const nats = { [home]: "port-restricted", [office]: "port-restricted" } as const;
        const shape = { hosts: 3, containers: 1, topology: "full", encrypt: true, natTimeoutSeconds: 30 } as const;
        return { network: network.name, ...(await play(network, await buildLab({ name, nats, ...shape }), signal)) };
      } catch (error) {
        return { network: network.name, problem: (error as Error).message };
      } finally {
        await labDown(name);
      }
    }),
  );
}

async function play(network: Network, lab: Lab, signal: AbortSignal): Promise<Record<keyof typeof steps, string>> {
  const running = await network.start(lab);
  const pings = async (from: string) => {
    const { member, address } = await running.ends(from);
    return inside(lab).pings(member, address);
  };
  // From both sides, because a network may open its NAT only for traffic.
  const talks = async () => (await Promise.all([pings(home), pings(office)])).every(Boolean);
  const timed = async (what: string, check: () => Promise<boolean>, began = performance.now()) => {
    const seconds = await secondsUntil(check, began, signal);
    const text = seconds === undefined ? `not in ${timeoutSeconds} s` : `after ${seconds.toFixed(1)} s`;
    say(`${network.name}: ${what}: ${text}`);
    return text;
  };
  const finds = async (name: string) => {
    const began = performance.now();
    await running.add(name);
    return timed(`the name ${name}`, () => running.resolves(name), began);
  };
  const reboots = async (...hosts: string[]) => {
    for (const host of hosts) await powerOff(lab, hostNamed(lab, host));
    for (const host of hosts) await powerOn(lab, hostNamed(lab, host));
    const began = performance.now();
    await Promise.all(hosts.map((host) => running.boot(host)));
    return timed(`traffic after a reboot of ${hosts.join(" and ")}`, talks, began);
  };

  // The control: each step works while the server runs.
  const control = [await timed("traffic", talks), await reboots(home, office), await finds("first")];
  if (control.some((text) => text.startsWith("not"))) throw new Error(`with the server: ${control.join(", ")}`);
  await shareAnswered(talks, settleSeconds, signal);
  await powerOff(lab, hostNamed(lab, server));
  say(`${network.name}: the server is off`);
  const traffic = `${Math.round(100 * (await shareAnswered(talks, trafficSeconds, signal)))} %`;
  say(`${network.name}: pings answered: ${traffic}`);
  return {
    traffic,
    name: await finds("second"),
    reboot: await reboots(home),
    rebootOfBoth: await reboots(home, office),
  };
}

/** Undefined: not within `timeoutSeconds`. */
async function secondsUntil(
  check: () => Promise<boolean>,
  began: number,
  signal: AbortSignal,
): Promise<number | undefined> {
  while (performance.now() - began < 1_000 * timeoutSeconds) {
    if (await check()) return (performance.now() - began) / 1_000;
    await sleep(250, undefined, { signal });
  }
  return undefined;
}

/** Checks once a second. Returns the share of successes, from 0 to 1. */
async function shareAnswered(check: () => Promise<boolean>, seconds: number, signal: AbortSignal): Promise<number> {
  let answered = 0;
  for (let second = 0; second < seconds; second++) {
    const [isAnswered] = await Promise.all([check(), sleep(1_000, undefined, { signal })]);
    answered += Number(isAnswered);
  }
  return answered / seconds;
}

export function serverOffText(outcomes: readonly Outcome[]): string {
  const linesOf = (outcome: Outcome) =>
    "problem" in outcome
      ? [`  failed: ${outcome.problem}`]
      : Object.entries(steps).map(([step, what]) => `  ${what.padEnd(40)}${outcome[step as keyof typeof steps]}`);
  return outcomes.flatMap((outcome) => [`\n${outcome.network}`, ...linesOf(outcome)]).join("\n");
}
