/**
 * Finds out with real packets which containers of a lab reach each other: it tries thousands of connections (from, to,
 * protocol, port) and returns those that were answered. A dropped packet costs time, so hundreds of attempts run at
 * once, each from a port of its own. An attempt without an answer is repeated once.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { netnsOfName } from "../../../../host/netns.ts";
import type { LabContainerView } from "../../../../weave-cli/lab/list.ts";
import type { Probe } from "../../../policy/judge.ts";
import { proberProgram } from "./policy-prober-program.ts";

export interface PolicyProber {
  /** Whether each was answered. `from` and `to` are addresses of containers, as the lab has them. */
  probe(probes: readonly Probe[]): Promise<boolean[]>;
  /** Ends the servers too. */
  stop(): Promise<void>;
}

/** The containers serve these ports over TCP, UDP and SCTP from now on, by IPv4 and IPv6. `netns`: a name or a path. */
export async function startProber(
  containers: readonly Pick<LabContainerView, "netns" | "addresses" | "ipv6">[],
  ports: readonly number[],
): Promise<PolicyProber> {
  const namespaces = containers.map(({ netns, addresses, ipv6 }) => [
    netns.startsWith("/") ? netns : netnsOfName(netns),
    [...addresses, ...ipv6],
  ]);
  const child = spawn("python3", ["-c", proberProgram(Object.fromEntries(namespaces), ports)], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  const ended = once(child, "close");
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const nextLine = async () => {
    const line = await lines.next();
    if (line.done === true) throw new Error("the prober has ended");
    return line.value;
  };
  await nextLine();
  return {
    // Lines of answers come in the order of the questions'.
    async probe(probes) {
      child.stdin.write(
        `${JSON.stringify(probes.map(({ from, to, protocol, port }) => [from, to, protocol, port]))}\n`,
      );
      return Array.from(await nextLine(), (answer) => answer === "1");
    },
    async stop() {
      child.stdin.end();
      await ended;
    },
  };
}

/** A busy machine loses packets of a burst. So each connection that should work is tried again by itself. */
export async function answersTo(
  prober: PolicyProber,
  probes: readonly Probe[],
  isDue: (probe: Probe) => boolean,
): Promise<readonly boolean[]> {
  const answers = await prober.probe(probes);
  for (let left = 3; left > 0; left--) {
    const silent = probes.flatMap((probe, at) => (answers[at] === false && isDue(probe) ? [at] : []));
    if (silent.length === 0) break;
    const again = await prober.probe(silent.map((at) => probes[at] as Probe));
    for (const [n, at] of silent.entries()) answers[at] = again[n] === true;
  }
  return answers;
}
