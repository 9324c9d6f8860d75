/** Hosts of a lab on different segments: the lab's switch also becomes a router, which has no route to containers. */

import { writeSysctls } from "../../../../host/devices/sysctl.ts";
import { netnsOfName } from "../../../../host/netns.ts";
import { run } from "../../../../host/run.ts";
import { ipBatch } from "../../../../weave-cli/lab/ip-batch.ts";
import { switchNetns } from "../../../../weave-cli/lab/state.ts";
import { switchBridge } from "../../../../weave-cli/lab/underlay.ts";
import { addressOf, netnsOf, peerOf } from "../datapath/fast-path-lab.ts";
import { type MeshLab, until } from "../mesh-lab.ts";

export const routerAddress = "10.99.255.254";
export const routerNetns = (lab: MeshLab) => netnsOfName(switchNetns(lab));

/** From now on `host` and all other hosts reach each other only through the router. */
export async function moveToOwnSegment(lab: MeshLab, host: string): Promise<void> {
  const noRedirects = ["all", switchBridge].map((name) => [`net/ipv4/conf/${name}/send_redirects`, "0"]);
  await writeSysctls({ "net/ipv4/ip_forward": "1", ...Object.fromEntries(noRedirects) }, routerNetns(lab));
  await ipBatch([`address replace ${routerAddress}/16 dev ${switchBridge}`], routerNetns(lab));
  const route = (from: string, to: string) =>
    ipBatch([`route replace ${addressOf(lab, to)} via ${routerAddress}`], netnsOf(lab, from));
  for (const { name } of lab.view().hosts) {
    if (name !== host) await Promise.all([route(name, host), route(host, name)]);
  }
}

/** Replaces the router's rules for packets that it forwards. */
export async function filterAtRouter(lab: MeshLab, ...rules: readonly string[]): Promise<void> {
  const chain = `chain passing { type filter hook forward priority 0; ${rules.map((rule) => `${rule};`).join(" ")} }`;
  const input = `add table ip router\ndelete table ip router\ntable ip router {\n${chain}\n}\n`;
  await run("nft", ["-f", "-"], { netns: routerNetns(lab), input });
}

/** The bytes that each rule of `filterAtRouter` has counted. */
export async function bytesAtRouter(lab: MeshLab): Promise<readonly number[]> {
  const { stdout } = await run("nft", ["list", "table", "ip", "router"], { netns: routerNetns(lab) });
  return [...stdout.matchAll(/ bytes (\d+)/g)].map(([, bytes]) => Number(bytes));
}

/** Waits until two hosts send to each other by one of these carriers, or else by the sleeve. */
export async function carrierBecomes(lab: MeshLab, [a, b]: readonly [string, string], ...wanted: readonly string[]) {
  const carrierOf = async (from: string, to: string) => {
    const peer = await peerOf(lab, from, to);
    return peer?.candidates[0]?.carrier ?? peer?.path ?? "";
  };
  await until(async () => wanted.includes(await carrierOf(a, b)) && wanted.includes(await carrierOf(b, a)), {
    what: `${a} and ${b} to use ${wanted.join(" or ")}`,
    everyMs: 300,
  }).catch(async ({ message }: Error) => {
    const ends = await Promise.all([peerOf(lab, a, b), peerOf(lab, b, a)]);
    throw new Error([message, ...ends.map((peer) => peer?.candidates[0]?.why)].join("\n"));
  });
}
