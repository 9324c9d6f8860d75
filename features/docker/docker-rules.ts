/** Notices that another program has deleted Docker's own firewall rules. Only a restart of Docker brings them back. */
import { readFile } from "node:fs/promises";
import { isFields, parseJson } from "../../base/fields.ts";
import { dockerPid } from "../../host/docker.ts";
import { forwardingTargets } from "../../host/firewall.ts";
import { hasTable } from "../../host/nftables/listing.ts";

export const dockerRulesWarning =
  "Docker's firewall rules are gone, so its containers may not reach the internet or publish ports. Restart Docker: systemctl restart docker";

/** Call it only when Docker has finished its start. */
export async function areDockersRulesGone(): Promise<boolean> {
  const pid = dockerPid();
  // The table of `--firewall-backend nftables`.
  if (pid === undefined || (await hasTable({ family: "ip", name: "docker-bridges" }))) return false;
  // Since release 28 all rules are behind DOCKER-FORWARD.
  const targets = await forwardingTargets();
  return !targets.includes("DOCKER") && !targets.includes("DOCKER-FORWARD") && (await writesRules(pid));
}

/** False for a dockerd with `iptables` switched off. */
async function writesRules(pid: number): Promise<boolean> {
  const read = (path: string) => readFile(`/proc/${pid}/${path}`, "utf8").catch(() => "");
  const words = (await read("cmdline")).replaceAll("\0", " ");
  const file = /--config-file[= ](\S+)/.exec(words)?.[1] ?? "/etc/docker/daemon.json";
  const configuration = parseJson(await read(`root${file}`));
  return !/--iptables=(false|0)\b/i.test(words) && !(isFields(configuration) && configuration["iptables"] === false);
}
