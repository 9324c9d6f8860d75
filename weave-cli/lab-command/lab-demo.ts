/**
 * `weave lab` without a subcommand: containers behind two NATs reach each other by name, also when their link is cut,
 * and when the server is off. Removes the lab at the end, unless the user wants to keep it.
 */

import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import type { HostView } from "../../api/hosts.ts";
import { maxOf } from "../../base/lists.ts";
import { installation } from "../../host/program.ts";
import { isInUserNamespace } from "../../host/system/user-namespace.ts";
import { buildMap, linkText } from "../diagnosis/map.ts";
import { labDown } from "../lab/down.ts";
import { labError } from "../lab/error.ts";
import { labRun, withMeshDns } from "../lab/exec.ts";
import { createLabClient } from "../lab/host-process.ts";
import { labCut, labHeal } from "../lab/link.ts";
import { labMapLink } from "../lab/map-proxy.ts";
import { labKill, labStart } from "../lab/power.ts";
import { hostNamed, nameFlag, readLab } from "../lab/state.ts";
import { attachContainers, labUp } from "../lab/up.ts";
import { makeContainer } from "../lab/virtual-host.ts";
import { print, printLines } from "../output.ts";
import { hostsText } from "../status/hosts-text.ts";
import { interruptible } from "./interruption.ts";
import { labText } from "./lab-text.ts";

export interface DemoOptions {
  readonly name: string;
  readonly keep: boolean;
  /** Print a link to the map. */
  readonly map: boolean;
  readonly json: boolean;
}

interface Stage extends DemoOptions {
  readonly signal: AbortSignal;
  readonly say: (text: string) => void;
}

interface Round {
  /** The time until the first ping that was answered, in multiples of `pingEveryMs`. */
  readonly silentMs: number;
  /** The hosts of the mesh, as the router of h2 reports them. */
  readonly hosts: readonly HostView[];
}

const pingEveryMs = 100;
const timeoutMs = 15_000;

/** @throws the errors of `labUp`; LAB_NOT_READY if the containers do not reach each other */
export async function demonstrate(options: DemoOptions): Promise<void> {
  const say = options.json ? () => {} : printLines;
  const played = await interruptible(
    (signal) => play({ ...options, signal, say }),
    () => say("\ninterrupted: removing the lab"),
  );
  if (played === undefined) return;
  say(closing(options));
  const map = options.map ? await labMapLink(options.name, "h1") : undefined;
  if (map !== undefined) say(`\nMap of the mesh, as seen from h1:\n${linkText(map)}`);
  if (options.json) print(options, { ...played, kept: options.keep, map }, () => "");
}

/** Runs the demonstration. If the signal aborts, removes the lab and then throws. */
async function play(stage: Stage) {
  const { name, signal, say } = stage;
  if (stage.map) await buildMap();
  say("Starting three virtual hosts on this machine: a server (h1) and two hosts behind NAT (h2 and h3).");
  // This call is outside the `try`, because it fails if the lab already exists, and that lab must not be removed.
  // `labUp` itself removes a lab that fails to start.
  const lab = await labUp({
    name,
    hosts: 3,
    containers: 1,
    topology: "full",
    nats: { h2: "port-restricted", h3: "port-restricted" },
    encrypt: true,
    signal,
    onProgress: (text) => say(`  ${text}`),
  });
  let isKept = false;
  try {
    say(`\n${labText(lab)}\n\nThe container on h2 reaches the one on h3 by name, through both NATs.`);
    const before = await showRound(stage, "direct");
    const link = { lab: name, from: "h2", to: "h3", oneWay: false };
    await labCut(link);
    say("\nThe link between h2 and h3 is now cut.");
    const after = await showRound(stage, "relayed");
    say(
      `\nTraffic resumed after ${(after.silentMs / 1_000).toFixed(1)} s. h1 is relaying the packets but cannot read them.`,
    );
    await labHeal(link);
    const withoutServer = await showServerOff(stage);
    if (stage.keep) await labStart(name, "h1");
    signal.throwIfAborted();
    isKept = stage.keep;
    return { lab, before, after, withoutServer };
  } finally {
    if (!isKept) await labDown(name);
  }
}

/**
 * Waits for the direct path, switches the server h1 off, and shows that h2 still finds a new container on h3.
 * @throws LAB_NOT_READY
 */
async function showServerOff(stage: Stage): Promise<Round> {
  const { name, say } = stage;
  await playRound(stage, "h3c1", "direct");
  await labKill(name, "h1", "host");
  say("\nThe link is restored. Next, the server h1 loses power, and h3 starts a new container named web.");
  const host = hostNamed(await readLab(name), "h3");
  // Name the namespace like that of a second container, because `labDown` finds a lab's namespaces by their names.
  const netns = `${host.netns}c2`;
  await makeContainer(netns);
  await attachContainers({ ...host, containers: [{ name: "web", netns }] });
  const { answers, ...round } = await playRound(stage, "web", "direct");
  say(["\nh2c1# ping web", ...answers, "\nh2 resolved the new name even though the server is offline."].join("\n"));
  return round;
}

async function showRound(stage: Stage, expected: HostView["path"]): Promise<Round> {
  const { answers, ...round } = await playRound(stage, "h3c1", expected);
  stage.say(["\nh2c1# ping h3c1", ...answers, "\nh2# weave status", hostsText(round.hosts)].join("\n"));
  return round;
}

/** Pings until there is an answer and h2 reports the expected path to h3. @throws LAB_NOT_READY */
async function playRound({ name, signal }: Stage, to: string, expected: HostView["path"]) {
  const args = ["-4", "-n", "-c2", `-i${pingEveryMs / 1_000}`, "-w10", to];
  const ping = await withMeshDns({ lab: name, member: "h2c1", command: "ping", args });
  const router = createLabClient(hostNamed(await readLab(name), "h2"));
  const deadline = performance.now() + timeoutMs;
  let answers: readonly RegExpExecArray[] = [];
  while (performance.now() < deadline) {
    signal.throwIfAborted();
    const { stdout } = await labRun(ping);
    if (answers.length === 0) answers = [...stdout.matchAll(/^.* icmp_seq=(\d+) ttl=.*/gm)].slice(0, 2);
    const hosts = await router.call("GET /v1/hosts");
    if (answers[0] === undefined || hosts.find((host) => host.name === "h3")?.path !== expected) continue;
    return { answers: answers.map(([line]) => line), silentMs: (Number(answers[0][1]) - 1) * pingEveryMs, hosts };
  }
  const what = answers.length === 0 ? `h2c1 cannot reach ${to} by name` : `h2 has no ${expected} path to h3`;
  throw labError("LAB_NOT_READY", `${what}; run weave doctor to check this machine`, { lab: name, what: "h2" });
}

/** Suggests commands to try next. */
export function closing({ keep, name: labName }: DemoOptions): string {
  const name = nameFlag(labName);
  // Only root sees root's labs.
  const isSudo = process.env["SUDO_USER"] !== undefined && !isInUserNamespace;
  const weave = `${isSudo ? "sudo " : ""}${typedCommand()}`;
  if (!keep) return `\nThe lab has been removed. To keep it next time, run: ${weave} lab --keep${name}`;
  const tries = [
    [`${weave} lab exec${name} h2 -- weave status`, "list the hosts"],
    [`${weave} lab exec${name} h2c1 -- ping -c 3 h3c1`, "ping a container on h3 from one on h2"],
    [`${weave} lab loss${name} h1 h3 10%`, "add packet loss to a link"],
    [`${weave} lab kill${name} h3`, "kill a router; containers stay connected"],
    [`${weave} lab exec${name} h1 -- weave host rm h3`, "remove a host from the mesh"],
    [`${weave} lab down${name}`, "remove the lab"],
  ] as const;
  const width = maxOf(tries.map(([line]) => line.length));
  const shown = tries.map(([line, what]) => `  ${line.padEnd(width)}   ${what}`);
  return ["\nh1 is back online, and the lab is still running. Try these commands:", ...shown].join("\n");
}

/**
 * Returns what the user must type to run weave: `weave` if it is on the PATH, or else its path in this installation.
 */
function typedCommand(): string {
  const directories = (process.env["PATH"] ?? "").split(delimiter);
  if (directories.some((directory) => existsSync(join(directory, "weave")))) return "weave";
  return process.cwd() === installation ? "./weave" : join(installation, "weave");
}
