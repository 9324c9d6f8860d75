/** Multicast groups in the API. */
import * as v from "valibot";
import { about, integer, type Json } from "./schema.ts";

const Host = v.object({ id: v.string(), name: v.string() });

export type MulticastView = Json<typeof MulticastView>;
export const MulticastView = v.object({
  groups: about(
    v.array(
      v.object({
        network: about(v.string(), "The network's name."),
        group: about(v.string(), "`239.1.2.3` or `ff05::2`."),
        hosts: about(v.array(Host), "The hosts that have listeners, including this host."),
        local: about(
          v.array(v.string()),
          "The listeners on this host: IDs of containers, names of other ports, or the bridge's name for the host itself.",
        ),
        sentBytesPerSecond: about(integer, "Bytes sent to other hosts in the last second. Each frame counts once."),
        receivedBytesPerSecond: about(integer, "Bytes received from other hosts in the last second."),
      }),
    ),
    "Groups with listeners in the mesh, or with traffic on this host. Link-local control groups are not listed.",
  ),
  unfiltered: about(
    v.array(v.object({ host: Host, network: about(v.nullable(v.string()), "Null: all networks.") })),
    "Hosts that receive all groups, because they have just started or have too many groups.",
  ),
});
