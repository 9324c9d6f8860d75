/** Notices that another program has deleted Docker's own firewall rules. Only a restart of Docker brings them back. */
import { forwardingTargets, usesLegacyTables } from "../../host/filter/firewall.ts";
import { hasTable, listRules } from "../../host/nftables/listing.ts";

export const dockerRulesWarning =
  "Docker's firewall rules are missing, so its containers may be unable to reach the internet or publish ports. Restart Docker: systemctl restart docker";

/** Whether Docker's firewall rules are missing. Call it only after Docker has finished starting. */
export async function areDockersRulesMissing(): Promise<boolean> {
  // With `--firewall-backend nftables`, Docker keeps its rules in this table.
  if (await hasTable({ family: "ip", name: "docker-bridges" })) return false;
  // Since Docker 28, the FORWARD chain jumps to DOCKER-FORWARD instead of DOCKER.
  const targets = await forwardingTargets();
  const forwards = targets.includes("DOCKER") || targets.includes("DOCKER-FORWARD");
  const translates =
    (await usesLegacyTables(["ip"])) ||
    (await listRules({ family: "ip", name: "nat", chain: "PREROUTING" })).length > 0;
  return !(forwards && translates);
}
