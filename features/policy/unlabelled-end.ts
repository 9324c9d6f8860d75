/** Finds the ends of a connection that policies have no name for: hosts, and containers without labels. */
import { apiError } from "../../api/error.ts";
import { isIp } from "../../base/ip.ts";
import type { PolicyDeps } from "./deps.ts";
import type { Cluster } from "./objects/cluster.ts";
import { podsCalled } from "./policy-view.ts";

/**
 * Returns the first address of the container or host with this name. Returns undefined if the text is an address, a
 * pod's name, or unknown.
 * @throws POLICY_POD_NOT_FOUND if several containers have the name
 */
export function unlabelledEnd(
  { directory }: Pick<PolicyDeps, "directory">,
  cluster: Cluster,
  text: string,
): { readonly address: string | undefined; readonly isHost: boolean } | undefined {
  if (isIp(text) || podsCalled(cluster, text).length > 0) return undefined;
  const entries = directory.all().toSorted((a, b) => a.network - b.network);
  const containers = entries.filter(({ kind, name }) => kind === "container" && name === text);
  if (new Set(containers.map(({ host, id }) => `${host} ${id}`)).size > 1) {
    const reason = `several containers are named ${text}; use an address from weave ps --all-hosts`;
    throw apiError("POLICY_POD_NOT_FOUND", reason, { pod: text });
  }
  if (containers.length > 0) return { address: containers[0]?.addresses[0], isHost: false };
  const ofHost = entries.filter(({ hostName }) => hostName === text);
  return ofHost.length === 0
    ? undefined
    : { address: ofHost.find(({ kind }) => kind === "host")?.addresses[0], isHost: true };
}
