/**
 * The line between one host and the switch: a process of our own (`native/line.cc`) that carries every frame and adds
 * delay, loss, reordering, duplication, a rate or a smaller MTU, by direction and by the host at the other end. It is
 * added at the first such setting, and ends with its cables. Its settings are in a file, and survive the host's power cut.
 *
 *     host (or its outermost NAT router) eth0 === h1 (line) h1-in === h1-sw (bridge)
 *
 * A sender's segmentation would hide what a small MTU or a loss does to single packets, so the cables at a line take no
 * segments: `gso_max_segs 1` makes the kernel cut them before.
 */

import { constants, existsSync } from "node:fs";
import { open } from "node:fs/promises";
import { join } from "node:path";
import { getLink } from "../../host/netlink/link.ts";
import { netnsOfName } from "../../host/netns.ts";
import { installation } from "../../host/program.ts";
import { run } from "../../host/run.ts";
import { ipBatch } from "./ip-batch.ts";
import { type Lab, type LabHost, switchNetns } from "./state.ts";
import { farPort, switchBridge, underlayInterface, underlayMtu } from "./underlay.ts";

/** The fields of `Rule` in `native/line.cc`, in its order. */
const effects = ["delayUs", "lossPpm", "reorderPpm", "duplicatePpm", "rateBps", "queueUs", "mtu"] as const;

/** The impairments of one direction of one pair. Zero: none. */
export type LineRule = Readonly<Record<(typeof effects)[number], number>>;

/** Changes the rule for frames from one host to another. It holds from the next frame on. @throws HOST_COMMAND_FAILED */
export async function changeRule(lab: Lab, from: LabHost, to: LabHost, change: Partial<LineRule>): Promise<void> {
  // The first of the two hosts has the pair's line.
  const [near, index] = from.number < to.number ? [from, 2 * to.number] : [to, 2 * from.number + 1];
  await using file = await open(rulesFile(near), constants.O_WRONLY | constants.O_CREAT);
  for (const [at, effect] of effects.entries()) {
    if (change[effect] === undefined) continue;
    const field = BigInt64Array.of(BigInt(Math.round(change[effect])));
    await file.write(field, 0, field.byteLength, (index * effects.length + at) * field.byteLength);
  }
  await ensureLine(lab, near);
}

/** Puts the line in, if the host has settings and no line. @throws HOST_COMMAND_FAILED */
export async function ensureLine(lab: Lab, host: LabHost): Promise<void> {
  const netns = netnsOfName(switchNetns(lab));
  const [inner, far] = [`${host.name}-in`, farPort(host.name)];
  if (!existsSync(rulesFile(host)) || (await getLink(far, netns)) !== undefined) return;
  await ipBatch([`link set dev ${underlayInterface} gso_max_segs 1`], netnsOfName(host.edgeNetns));
  await ipBatch(
    [
      `link add name ${far} mtu ${underlayMtu} type veth peer name ${inner} mtu ${underlayMtu}`,
      ...[host.name, inner, far].map((name) => `link set dev ${name} addrgenmode none gso_max_segs 1`),
      `link set dev ${host.name} nomaster`,
      `link set dev ${inner} up`,
      `link set dev ${far} master ${switchBridge} up`,
    ],
    netns,
  );
  await run(join(installation, "build/weave-line"), [host.name, inner, rulesFile(host)], { netns });
}

function rulesFile(host: LabHost): string {
  return join(host.folder, "line.rules");
}
