/** Notices that another program has deleted Docker's own firewall rules. Only a restart of Docker brings them back. */
import { dockerPid } from "../../host/docker.ts";
import { forwardingTargets, usesLegacyTables } from "../../host/firewall.ts";
import { hasTable, listRules } from "../../host/nftables/listing.ts";
import { optionOfDaemon } from "./daemon-options.ts";

export const dockerRulesWarning =
  "Docker's firewall rules are gone, so its containers may not reach the internet or publish ports. Restart Docker: systemctl restart docker";

/** Call it only when Docker has finished its start. */
export async function areDockersRulesGone(): Promise<boolean> {
  const pid = dockerPid();
  // The table of `--firewall-backend nftables`.
  if (pid === undefined || (await hasTable({ family: "ip", name: "docker-bridges" }))) return false;
  // Since release 28 all rules are behind DOCKER-FORWARD.
  const targets = await forwardingTargets();
  const forwards = targets.includes("DOCKER") || targets.includes("DOCKER-FORWARD");
  const translates =
    (await usesLegacyTables(["ip"])) ||
    (await listRules({ family: "ip", name: "nat", chain: "PREROUTING" })).length > 0;
  return !(forwards && translates) && writesRules(pid);
}

/** False for a dockerd with `iptables` switched off. */
export function writesRules(pid = dockerPid()): boolean {
  return !optionOfDaemon(pid, "iptables").some((value) => /^(false|0)$/i.test(String(value)));
}
