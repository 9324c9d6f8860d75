/** The routes of the API for DNS names. */
import * as v from "valibot";
import { AddedName, NameApprovalRequest, NameRequest, NamesView, RemoveNamesRequest } from "./names.ts";
import { about, ChangeView, requestListOf, withChanged, word } from "./schema.ts";

export const namesRoutes = {
  "GET /v1/names": {
    summary: "List the DNS names of all hosts' containers, and the state of this host's DNS server",
    answer: NamesView,
  },
  "POST /v1/names": {
    summary: "Add a DNS name for a container or for addresses",
    request: NameRequest,
    answer: withChanged(AddedName),
    errors: ["NAME_INVALID", "NAME_REFUSED", "CONTAINER_UNKNOWN"],
  },
  "POST /v1/names/lookup": {
    summary: "Get the addresses that mesh DNS returns when a container resolves a name",
    request: v.object({
      name: word,
      from: v.optional(about(word, "An address of the container.")),
      networks: about(requestListOf(word), "The client's networks, unless `from` is a known container."),
    }),
    answer: v.object({ addresses: v.array(v.string()) }),
  },
  "DELETE /v1/names": {
    summary: "Remove names that this host published, by container, name or address",
    request: RemoveNamesRequest,
    answer: ChangeView,
  },
  "PUT /v1/names/approvals": {
    summary: "Allow a host to publish a name as a wildcard, or with addresses outside the mesh",
    request: NameApprovalRequest,
    answer: ChangeView,
    errors: ["NAME_INVALID", "NOT_AN_ADMIN", "PEER_UNKNOWN", "PEER_AMBIGUOUS"],
  },
  "DELETE /v1/names/approvals": {
    summary: "Revoke a name's approval",
    request: NameApprovalRequest,
    answer: ChangeView,
    errors: ["NAME_INVALID", "NAME_UNKNOWN", "NOT_AN_ADMIN", "PEER_UNKNOWN", "PEER_AMBIGUOUS"],
  },
} as const;
