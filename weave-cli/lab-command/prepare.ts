/** What happens before each `weave lab` command: the check of the machine, and the switch to a user namespace. */
import type { Command } from "commander";
import { readSysctl } from "../../host/devices/sysctl.ts";
import { buildMap } from "../diagnosis/map.ts";
import { listenOnMachine } from "../lab/map-proxy.ts";
import { assertLabCanRun, isPrivileged, runInUserNamespace } from "../lab/privileges.ts";
import { note } from "../output.ts";

/**
 * Returns if this process can run `action`, which is `lab` or one of its subcommands. Otherwise runs the whole command
 * line in a user namespace, and exits with its status.
 * @throws LAB_NOT_POSSIBLE, MAP_NOT_BUILT
 */
export async function prepareLabCommand(lab: Command, action: Command): Promise<void> {
  const words = process.argv.slice(2);
  const { map = false, json = false } = action.opts<{ map?: boolean; json?: boolean }>();
  if (action === lab || action.name() === "up") await assertLabCanRun(words);
  if (isPrivileged()) return;
  if (action.name() === "up" && !json && (await readSysctl("net/bridge/bridge-nf-call-iptables")) === undefined)
    note("Policies in this lab need a kernel module that only root can load: sudo modprobe br_netfilter");
  const opensMap = map || action.name() === "map";
  // Building the page may download packages, so it needs the machine's network.
  if (opensMap) await buildMap();
  process.exit(await runInUserNamespace(words, opensMap ? await listenOnMachine() : undefined));
}
