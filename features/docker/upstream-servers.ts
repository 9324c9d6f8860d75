/**
 * The DNS servers that Docker's resolver asks from inside a container, where egress rules would apply (decision 0119). The container can
 * write its own resolv.conf, so that file is no source.
 */
import { isFields, listAt } from "../../base/fields.ts";
import { isLoopback, parseIp } from "../../base/ip.ts";
import { dockerPid, readDocker } from "../../host/docker.ts";
import { resolvConf, serversIn } from "../../host/resolv-conf.ts";
import { resolvedConf } from "../../host/resolved.ts";
import { fileOfDaemon, optionOfDaemon } from "./daemon-options.ts";

/** Docker's choice on a host without servers. */
const fallback = ["8.8.8.8", "8.8.4.4", "2001:4860:4860::8888", "2001:4860:4860::8844"];
/** From this release on, Docker asks the host's servers from the host's namespace. */
const asksFromHostSince = 28;
/** Docker does not answer while it starts. */
const versionMsMax = 500;

let known: { readonly pid: number; readonly release: number } | undefined;

/** `given`: the container's `--dns`. */
export async function serversAskedInside(given: readonly unknown[]): Promise<readonly string[]> {
  const pid = dockerPid();
  const chosen = given.length > 0 ? given : optionOfDaemon(pid, "dns");
  if (chosen.length > 0) return withoutLoopback(chosen);
  const listed = serversIn(resolvConf);
  // Docker looks behind systemd-resolved.
  const ofHost = listed.join() === "127.0.0.53" ? [...listed, ...serversIn(resolvedConf)] : listed;
  if (ofHost.length === 0) return fallback;
  return (await releaseOf(pid)) >= asksFromHostSince ? [] : withoutLoopback(ofHost);
}

function withoutLoopback(servers: readonly unknown[]): readonly string[] {
  return servers.flatMap((one) => parseIp(String(one)) ?? []).filter((ip) => !isLoopback(ip));
}

/**
 * The `--dns` of a container that is starting. Docker's API reports it only after the start, too late for the first query. Empty also
 * if Docker keeps its files elsewhere.
 */
export function serversOfStarting(id: string): readonly unknown[] {
  const pid = dockerPid();
  const [root = "/var/lib/docker"] = optionOfDaemon(pid, "data-root");
  return listAt(fileOfDaemon(pid, `${String(root)}/containers/${id}/hostconfig.json`), "Dns");
}

/** 0: unknown. */
async function releaseOf(pid: number | undefined): Promise<number> {
  if (pid !== undefined && known?.pid !== pid) {
    const answer = await readDocker("/version", versionMsMax);
    if (isFields(answer)) known = { pid, release: Number.parseInt(String(answer["Version"]), 10) };
  }
  return known !== undefined && known.pid === pid ? known.release : 0;
}
