/**
 * A line is a link emulator between one host and the switch. It is a process (`native/line.cc`) that carries every
 * frame and adds delay, loss, reordering, duplication, a rate limit or a smaller MTU, separately for each direction and
 * each remote host. A line is inserted when the first impairment is set, and ends when its interfaces are deleted.
 * Its settings are in a file, so they survive a power cut of the host.
 *
 *     host (or its outermost NAT router) eth0 === h1 (line) h1-in === h1-sw (bridge)
 *
 * Segmentation offload (GSO) would hide what a small MTU or a loss does to single packets. So the interfaces at a line
 * have `gso_max_segs 1`, which makes the kernel segment packets before they enter the line.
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

/** The impairments of one direction between two hosts. A value of zero turns an impairment off. */
export type LineRule = Readonly<Record<(typeof effects)[number], number>>;

/**
 * Changes the impairments of frames from one host to another, starting with the next frame.
 * @throws HOST_COMMAND_FAILED
 */
export async function changeRule(lab: Lab, from: LabHost, to: LabHost, change: Partial<LineRule>): Promise<void> {
  // Both directions between two hosts are impaired by the line (link emulator) of the host with the lower number.
  // `native/line.cc` defines the rule's index.
  const isOutgoing = from.number < to.number;
  const near = isOutgoing ? from : to;
  const index = isOutgoing ? 2 * to.number : 2 * from.number + 1;
  await using file = await open(rulesFile(near), constants.O_WRONLY | constants.O_CREAT);
  for (const [at, effect] of effects.entries()) {
    if (change[effect] === undefined) continue;
    const field = BigInt64Array.of(BigInt(Math.round(change[effect])));
    await file.write(field, 0, field.byteLength, (index * effects.length + at) * field.byteLength);
  }
  await ensureLine(lab, near);
}

/**
 * Inserts a line (link emulator) into the host's cable, if the host has impairments but no line yet.
 * @throws HOST_COMMAND_FAILED
 */
export async function ensureLine(lab: Lab, host: LabHost): Promise<void> {
  const netns = netnsOfName(switchNetns(lab));
  const inner = `${host.name}-in`;
  const far = farPort(host.name);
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
  return join(host.directory, "line.rules");
}
