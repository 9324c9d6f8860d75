/** Whether packets of one container arrive in another. An attacker needs no answers, so a ping that fails proves too little. */
import { expect } from "vitest";
import { type MeshLab, until } from "../mesh-lab.ts";
import { stepsOn } from "../steps.ts";

type Lab = Pick<MeshLab, "address" | "exec" | "ok">;

/** Well below the two minutes for which a router keeps the tables of its predecessor. */
const shutOutWithinMs = 30_000;

/** Sends echo requests to the container and to all, and reads the receiver's counter. No other ping may run meanwhile. */
export async function arrives(lab: Lab, from: string, to: string): Promise<boolean> {
  const before = await echoRequestsOf(lab, to);
  const ping = (...words: string[]) => lab.exec(from, "ping", "-c3", "-i0.1", "-W0.3", ...words);
  await Promise.all([ping(lab.address(to)), ping("-b", "-Iethwe", "255.255.255.255")]);
  return (await echoRequestsOf(lab, to)) > before;
}

/** Waits for an answer, and then fixes the sender's neighbours, so that it goes on sending when ARP fails. */
export async function reach(lab: Lab, from: string, to: string): Promise<void> {
  await until(async () => (await lab.exec(from, "ping", "-c1", "-W1", lab.address(to))).status === 0, {
    what: `${from} to reach ${to}`,
  });
  const neighbours: readonly { dst: string; dev: string; lladdr?: string }[] = JSON.parse(
    await lab.ok(from, "ip", "-4", "-j", "neigh"),
  );
  for (const { dst, dev, lladdr } of neighbours)
    if (lladdr) await lab.ok(from, "ip", "neigh", "replace", dst, "dev", dev, "lladdr", lladdr, "nud", "permanent");
}

/** Waits until nothing arrives, and checks that it stays so. */
export async function shutOut(lab: Lab, from: string, ...receivers: readonly string[]): Promise<void> {
  // The pings to different receivers may overlap: whichever of them arrives, the sender is not shut out.
  await Promise.all(
    receivers.map((to) =>
      until(async () => !(await arrives(lab, from, to)), {
        what: `${to} to get nothing from ${from}`,
        timeoutMs: shutOutWithinMs,
      }),
    ),
  );
  await Promise.all(receivers.map(async (to) => expect(await arrives(lab, from, to), `${from} to ${to}`).toBe(false)));
}

/**
 * Ejects a host on the fast path whose router is dead, so that its kernel goes on sending. `restarted` has a router that has just
 * started, and that keeps the kernel's entries of its predecessor.
 */
export async function expectShutOut(
  lab: MeshLab,
  ejected: string,
  restarted: string,
  members: readonly string[],
): Promise<void> {
  const { pid } = (await lab.client(ejected).call("GET /v1/status")).datapath;
  await lab.lab("kill", ejected);
  // Its datapath process would leave the fast path when probes fail. The lab ends a stopped process too.
  await lab.ok(ejected, "sh", "-c", `kill -STOP ${pid}`);
  await stepsOn(lab).restart(restarted);
  expect(await arrives(lab, `${ejected}c1`, `${restarted}c1`)).toBe(true);
  await lab.ok("h1", "weave", "host", "rm", ejected);
  await shutOut(lab, `${ejected}c1`, ...members.map((host) => `${host}c1`));
}

export async function echoRequestsOf(lab: Lab, container: string): Promise<number> {
  const lines = (await lab.ok(container, "cat", "/proc/net/snmp")).split("\n");
  const [names = [], counts = []] = lines.filter((line) => line.startsWith("Icmp:")).map((line) => line.split(" "));
  return Number(counts[names.indexOf("InEchos")]);
}
