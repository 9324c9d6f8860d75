/** `weave status multicast` as text. Pure. */

import { hostLabel } from "../../api/host-label.ts";
import type { MulticastView } from "../../api/multicast.ts";
import { abridged } from "../../base/lists.ts";
import { rate, table } from "../render.ts";

const namesShownMax = 4;

/**
 * @example
 * NETWORK  GROUP      SENT        RECEIVED  HOSTS   LISTENERS HERE
 * weave    239.1.2.3  4.1 Mbit/s  -         h1, h3  camera
 */
export function multicastText({ groups, unfiltered }: MulticastView): string {
  const rows = groups.map((entry) => [
    entry.network,
    entry.group,
    entry.sentBytesPerSecond === 0 ? "-" : rate(entry.sentBytesPerSecond),
    entry.receivedBytesPerSecond === 0 ? "-" : rate(entry.receivedBytesPerSecond),
    some(entry.hosts.map(hostLabel)),
    some(entry.local.map((id) => (/^[0-9a-f]{64}$/.test(id) ? id.slice(0, 12) : id))),
  ]);
  const head = ["NETWORK", "GROUP", "SENT", "RECEIVED", "HOSTS", "LISTENERS HERE"];
  const text = rows.length === 0 ? "no multicast group has listeners" : table([head, ...rows]);
  if (unfiltered.length === 0) return text;
  const hosts = unfiltered.map(
    ({ host, network }) => `${hostLabel(host)}${network === null ? "" : ` (network ${network})`}`,
  );
  return `${text}\n\nThese hosts receive traffic for all groups, because they have just started or have too many groups: ${some(hosts)}`;
}

const some = (names: readonly string[]) => abridged(names, namesShownMax) || "-";
