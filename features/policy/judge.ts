/** Judges connections by the policies and pods of one moment, also after these have changed. */
import { getOrCreate } from "../../base/maps.ts";
import type { Cluster } from "./objects/cluster.ts";
import { type NumberedIp, readIp } from "./objects/ip.ts";
import type { HostView } from "./published-ports.ts";
import { type Decision, decisionOn, relationAcross, type Service } from "./verdict.ts";

/** `from` and `to` are addresses, after destination NAT. */
export type Judge = (from: string, to: string, service: Service | undefined) => Decision;

/** Copies the list of pods; all else is replaced when it changes. Most judges are never asked, so the other work waits for that. */
export function judgeOf(cluster: Cluster, readHost: () => HostView): Judge {
  const { judgesHost, podRanges, egressAddresses, namespaces, podGroups, here, policies } = cluster;
  const all = [...cluster.pods.values()];
  const byAddress = new Map<string, typeof all>();
  let host: HostView | undefined;
  return (from, to, service) => {
    if (host === undefined) {
      host = readHost();
      for (const pod of all) for (const { text } of pod.addresses) getOrCreate(byAddress, text, () => []).push(pod);
    }
    const ends = { from: readIp(from) as NumberedIp, to: readIp(to) as NumberedIp };
    // A verdict costs O(pods), and only these matter.
    const concerned = new Set([ends.from, ends.to].flatMap(({ text }) => byAddress.get(text) ?? []));
    const pods = new Map(Array.from(concerned, (pod, at) => [String(at), pod]));
    const then = { judgesHost, podRanges, egressAddresses, namespaces, podGroups, here, policies, pods };
    return decisionOn(relationAcross(then, ends, host), service);
  };
}
