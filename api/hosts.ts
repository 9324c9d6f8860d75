/** The hosts of the mesh as users see them: the table of `weave status`, and `weave ps --all-hosts`. */
import * as v from "valibot";
import { ListedHostView, MapContainerView, MapPortView } from "./mesh-map.ts";
import { about, integer, type Json } from "./schema.ts";
import { PathView } from "./status.ts";

export type HostView = Json<typeof HostView>;
export const HostView = v.object({
  ...ListedHostView.entries,
  path: about(
    v.picklist(["self", "direct", "relayed", "tcp", "idle", "unreachable", "down"]),
    "tcp: the slow fallback, because UDP is blocked; idle: no path is open yet; unreachable: its router is running, but no packets arrive; down: the host is not responding.",
  ),
  via: about(v.nullable(v.string()), "The relay."),
  encrypted: about(v.nullable(v.boolean()), "Whether the path is encrypted. Null if there is no path."),
  rttMicros: v.nullable(v.number()),
  endpoint: PathView.entries.endpoint,
  interface: PathView.entries.interface,
  loss: PathView.entries.loss,
  connected: about(v.boolean(), "Whether this router can reach the host's router, directly or through other hosts."),
  address: about(
    v.nullable(v.string()),
    "The host's address on the default network. Null if the host has none, or has not responded.",
  ),
  exposed: about(v.nullable(v.boolean()), "Whether `address` accepts connections. Null if the host has not responded."),
  ready: about(v.nullable(v.boolean()), "Whether the host's router is ready. Null if the host has not responded."),
  version: about(v.nullable(v.string()), "The version of the host's router. Null if the host has not responded."),
  containers: integer,
  dependents: about(
    v.object({ count: integer, pairs: about(v.array(v.array(v.string())), "The host IDs of the first 16 pairs.") }),
    "The pairs of other hosts that could no longer reach each other if this host failed. They are reported for at most 8 hosts.",
  ),
});

export type HostContainersView = Json<typeof HostContainersView>;
export const HostContainersView = v.object({
  ...ListedHostView.entries,
  containers: about(
    v.array(MapContainerView),
    "The host's containers. If the host is down, the ones that it last published.",
  ),
  published: about(
    v.array(MapPortView),
    "The host's ports that forward to containers on any host. Empty if it did not respond.",
  ),
});

/** Returns the version that another host reports, or "invalid" if it looks like none: the host could send any text. */
export function shownVersion(reported: string | undefined): string | null {
  if (reported === undefined) return null;
  return /^\d[\w.+~-]{0,31}$/.test(reported) ? reported : "invalid";
}
