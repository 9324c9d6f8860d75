/** Notices that another program has deleted Docker's own firewall rules. Only a restart of Docker brings them back. */
import { dockerPid } from "../../host/docker.ts";
import { forwardingTargets } from "../../host/firewall.ts";
import { hasTable } from "../../host/nftables/listing.ts";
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
  return !targets.includes("DOCKER") && !targets.includes("DOCKER-FORWARD") && writesRules(pid);
}

/** False for a dockerd with `iptables` switched off. */
function writesRules(pid: number): boolean {
  return !optionOfDaemon(pid, "iptables").some((value) => /^(false|0)$/i.test(String(value)));
}
