/** Discovery in the API. No operation returns labels, because they may hold secrets. */
import * as v from "valibot";
import { about, ChangeView, integer, type Json, withChanged, word } from "./schema.ts";

export type ApprovedHostView = Json<typeof ApprovedHostView>;
const ApprovedHostView = v.object({
  name: v.string(),
  key: v.string(),
  state: about(
    v.picklist(["reachable", "unreachable", "confined", "removed", "replaced"]),
    "`confined`: the host may not use the network. `removed`: it has left the mesh. `replaced`: it has left, and a host with a different key now has its name.",
  ),
});

export type DiscoveryView = Json<typeof DiscoveryView>;
const DiscoveryView = v.object({
  network: v.string(),
  exists: about(v.boolean(), "False if the network does not exist yet."),
  directory: about(v.string(), "The directory that contains the `docker.sock` socket."),
  listed: about(integer, "The number of listed containers."),
  approved: about(v.array(ApprovedHostView), "The other hosts whose containers are listed."),
});

export type DiscoveredContainerView = Json<typeof DiscoveredContainerView>;
const DiscoveredContainerView = v.object({
  name: v.string(),
  id: v.string(),
  host: about(v.string(), "The name of the container's host."),
  addresses: v.array(v.string()),
  state: about(
    v.picklist([
      "listed",
      "other-network",
      "no-label",
      "not-approved",
      "no-address",
      "not-offered",
      "not-fetched",
      "unreachable",
      "over-limit",
    ]),
    "`listed`, or the reason why the container is not listed.",
  ),
  reason: about(
    v.nullable(v.string()),
    "Why the container is not listed and what to do, or why it may not receive requests.",
  ),
});

const network = about(word, "The network's name.");
const HostRequest = v.object({ network, host: about(word, "The host's name, ID or key.") });
const warnings = v.array(v.string());

export const discoveryRoutes = {
  "GET /v1/discovery": {
    summary: "List the networks whose containers this host serves through Docker's API",
    answer: v.array(DiscoveryView),
  },
  "GET /v1/discovery/{network}": {
    summary: "List a served network's containers, with the reason for any that are omitted",
    request: v.object({ network }),
    answer: v.object({ ...DiscoveryView.entries, containers: v.array(DiscoveredContainerView), warnings }),
    errors: ["DISCOVERY_UNKNOWN"],
  },
  "PUT /v1/discovery/{network}": {
    summary: "Serve a network's containers through Docker's API. The network need not exist yet",
    request: v.object({ network }),
    answer: withChanged(v.object({ ...DiscoveryView.entries, warnings })),
    errors: ["NETWORK_INVALID", "DISCOVERY_REFUSED"],
  },
  "DELETE /v1/discovery/{network}": {
    summary: "Stop serving a network, and delete its approvals and the stored labels",
    request: v.object({ network }),
    answer: ChangeView,
  },
  "PUT /v1/discovery/{network}/hosts/{host}": {
    summary: "Include another host's containers. The approval is bound to the host's key",
    request: HostRequest,
    answer: withChanged(v.object({ ...ApprovedHostView.entries, warnings })),
    errors: ["DISCOVERY_UNKNOWN", "DISCOVERY_REFUSED", "PEER_UNKNOWN", "PEER_AMBIGUOUS"],
  },
  "DELETE /v1/discovery/{network}/hosts/{host}": {
    summary: "Stop listing a host's containers, and delete their stored labels",
    request: HostRequest,
    answer: ChangeView,
    errors: ["DISCOVERY_UNKNOWN", "DISCOVERY_REFUSED", "PEER_UNKNOWN", "PEER_AMBIGUOUS"],
  },
} as const;
