/** Measures the resources that weave uses on one host of a long run. */
import type { FlowEndView, FlowRecordsView } from "../../api/mesh-map.ts";
import type { Machine } from "../package/machine.ts";
import type { Usage } from "./records.ts";

/** Prints one JSON object, or fails if one of weave's processes is down. */
const measure = `router=$(cat /run/weave/router.pid)
datapath=$(grep -lsx weave-datapath /proc/[0-9]*/comm | cut -d/ -f3)
memory() { awk '/^RssAnon/ { print $2 }' /proc/$1/status; }
size() { du -sk "$@" | cut -f1; }
pages=$(grep -rlasE '[0-9a-f]{64}/endpoints/[0-9]' /run/weave/values | wc -l)
cat <<END
{
  "routerPid": $router, "datapathPid": $datapath,
  "routerKb": $(memory $router), "datapathKb": $(memory $datapath),
  "descriptors": $(find /proc/$router/fd /proc/$datapath/fd -mindepth 1 | wc -l),
  "stateKb": $(size --exclude=weave.db-wal /var/lib/weave),
  "writeAheadKb": $(size /var/lib/weave/weave.db-wal),
  "logKb": $(size /var/log/weave),
  "runFiles": $(($(find /run/weave | wc -l) - pages)), "pageFiles": $pages,
  "routes": $({ ip -o link; ip route show table all; ip rule; } | grep -vc expires),
  "ruleset": $(nft --json list ruleset),
  "record": $(curl -fsS -m 60 --unix-socket /run/weave/weave.sock http://weave/v1/flows/week)
}
END`;

/** A set or map, as libnftables-json(5) describes it. */
interface NftSet {
  readonly flags?: string | readonly string[];
  readonly elem?: readonly unknown[];
}

interface Measurement extends Omit<Usage, "rules" | "sets" | "elements" | "expiringElements" | "flows"> {
  readonly ruleset: { readonly nftables: readonly { readonly set?: NftSet; readonly map?: NftSet }[] };
  readonly record: FlowRecordsView;
}

/**
 * `formerHosts` has the ids of the hosts that have left the mesh.
 * @throws if the machine or one of weave's processes is down
 */
export async function usageOf(machine: Machine, formerHosts: ReadonlySet<string>): Promise<Usage> {
  const { ruleset, record, ...counts } = JSON.parse(await machine.observe("sh", "-ec", measure)) as Measurement;
  const sets = ruleset.nftables.flatMap(({ set, map }) => set ?? map ?? []);
  const expires = ({ flags = [] }: NftSet) => flags.includes("timeout");
  const isCurrent = ({ host }: FlowEndView) => host === null || !formerHosts.has(host);
  const flows = record.hosts.flatMap((host) => host.flows);
  return {
    ...counts,
    // The admin's trust in each former host stays on record, so that no other host inherits the name unasked.
    runFiles: counts.runFiles - formerHosts.size,
    rules: ruleset.nftables.length - sets.length,
    sets: sets.length,
    elements: sets.filter((set) => !expires(set)).flatMap(({ elem = [] }) => elem).length,
    expiringElements: sets.filter(expires).flatMap(({ elem = [] }) => elem).length,
    flows: flows.filter(({ from, to }) => isCurrent(from) && isCurrent(to)).length,
  };
}
