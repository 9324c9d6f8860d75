/** Answers to "which path do packets take?" (`GET /v1/trace`) and "who owns this address?" (`GET /v1/ipam/explain`). */
import * as v from "valibot";
import { about, integer, type Json, word } from "./schema.ts";
import { PathView } from "./status.ts";

const host = { id: v.string(), name: v.string() };

export const TraceRequest = v.object({ to: about(word, "A host name, ID or key prefix.") });

export type TraceView = Json<typeof TraceView>;
export const TraceView = v.object({
  to: v.object(host),
  reachable: about(v.boolean(), "Whether probes between the two hosts arrive."),
  path: about(
    v.picklist(["local", "fast", "sleeve", "relay", "none"]),
    "`local` means that the target is this host. `PathView` explains the other values.",
  ),
  via: about(v.nullable(v.string()), "The relay."),
  sentence: about(v.string(), "A one-sentence summary."),
  candidates: about(
    v.array(PathView),
    "All paths between this host and the other host: the fast path, direct paths and relayed paths.",
  ),
  rttMicros: v.nullable(v.number()),
  notes: about(v.array(v.string()), "If there is no path, the reasons why the control connections fail."),
});

export const ExplainRequest = v.object({
  about: about(word, "A mesh address, or a host name, ID or key prefix."),
});

export type ClaimView = Json<typeof ClaimView>;
/** A host that owns an address range, and how the host got that range. */
const ClaimView = v.object({
  ...host,
  self: v.boolean(),
  range: about(v.string(), "Such as `10.32.0.0-10.35.255.255`."),
  origin: about(v.string(), "A sentence that explains how the host acquired the range."),
});

const AddressExplainView = v.object({
  address: v.string(),
  inRange: about(v.boolean(), "Whether the address is in the mesh's range. False while the mesh has no ring."),
  state: v.picklist(["here", "elsewhere", "withheld", "quarantined", "free"]),
  container: about(
    v.nullable(v.object({ id: v.string(), interface: v.string() })),
    "The container on this host that has the address.",
  ),
  reportedUsedBy: about(v.array(v.object(host)), "Hosts that report a container with the address."),
  claims: about(v.array(ClaimView), "The hosts that claim to own the address. If several do, no host allocates it."),
});

const PeerExplainView = v.object({
  ...host,
  key: v.string(),
  ranges: about(v.array(v.string()), "The ranges that the host owns, except disputed ranges."),
  addresses: integer,
});

export type ExplainView = Json<typeof ExplainView>;
/** The answer of `GET /v1/ipam/explain`. It explains either an address or a peer, and the other field is null. */
export const ExplainView = v.object({
  sentence: about(v.string(), "A one-sentence summary."),
  todo: about(v.array(v.string()), "Suggested actions for an operator, one sentence each."),
  address: v.nullable(AddressExplainView),
  peer: v.nullable(PeerExplainView),
});
