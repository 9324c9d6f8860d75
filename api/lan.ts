/** LAN ports in the API. */
import * as v from "valibot";
import { about, ChangeView, type Json, withChanged, word } from "./schema.ts";

export type LanPortView = Json<typeof LanPortView>;
export const LanPortView = v.object({
  port: about(v.string(), "The interface's name."),
  network: v.string(),
  shareDhcp: about(v.boolean(), "Whether DHCP and router advertisements are forwarded through the port."),
  state: about(
    v.picklist(["forwarding", "standby", "listening", "no-link", "unusable"]),
    "`standby`: another port is forwarding for this LAN. `listening`: the port is looking for other ports on its LAN.",
  ),
  reason: about(v.nullable(v.string()), "Why the port is unusable."),
  neighbours: about(
    v.array(v.object({ host: v.string(), port: v.string(), network: v.string(), forwards: v.boolean() })),
    "The other mesh ports on the same LAN.",
  ),
});

const BridgeRequest = v.object({
  port: about(word, "The name of an Ethernet interface on this host."),
  network: v.optional(about(word, "The network to connect the LAN to; default: `weave`.")),
  shareDhcp: v.optional(LanPortView.entries.shareDhcp, false),
});

export const lanRoutes = {
  "GET /v1/lan-ports": { summary: "List this host's LAN ports", answer: v.array(LanPortView) },
  "PUT /v1/lan-ports/{port}": {
    summary: "Connect a LAN to a network through a port. Waits until the port is forwarding or on standby",
    request: BridgeRequest,
    answer: withChanged(LanPortView),
    errors: ["LAN_PORT_UNKNOWN", "LAN_PORT_REFUSED", "NETWORK_UNKNOWN"],
  },
  "DELETE /v1/lan-ports/{port}": {
    summary: "Disconnect a LAN and restore its port",
    request: v.object({ port: word }),
    answer: ChangeView,
    errors: ["LAN_PORT_UNKNOWN"],
  },
} as const;
