/** Answers to "which path do packets take?" (`GET /v1/trace`) and "who owns this address?" (`GET /v1/ipam/explain`). */
import * as v from "valibot";
import { about, integer, type Json, word } from "./schema.ts";
import { PathView } from "./status.ts";

const host = { id: v.string(), name: v.string() };

export const TraceRequest = v.object({ to: about(word, "A host by name, id, or the beginning of its key.") });

export type TraceView = Json<typeof TraceView>;
export const TraceView = v.object({
  to: v.object(host),
  reachable: about(v.boolean(), "The routers' probes arrive."),
  path: about(
    v.picklist(["local", "fast", "sleeve", "relay", "none"]),
    "local: it is this host; the rest as in `PathView`.",
  ),
  via: about(v.nullable(v.string()), "The relay."),
  sentence: about(v.string(), "The answer in a sentence."),
  candidates: about(v.array(PathView), "All paths between this host and the other, best first."),
  rttMicros: v.nullable(v.number()),
  answeredMs: about(v.nullable(v.number()), "Since the other host last answered a direct probe."),
  notes: about(v.array(v.string()), "Without a path: why the control connections fail."),
});

export const ExplainRequest = v.object({
  about: about(word, "An address of the mesh, or a host by name, id, or the beginning of its key."),
});

export type ClaimView = Json<typeof ClaimView>;
/** A host that owns a range, and how the range came to it. */
const ClaimView = v.object({
  ...host,
  self: v.boolean(),
  range: about(v.string(), "`10.32.0.0-10.35.255.255`."),
  origin: about(v.string(), "How the host got it, as a sentence."),
});

export type AddressExplainView = Json<typeof AddressExplainView>;
const AddressExplainView = v.object({
  address: v.string(),
  inRange: about(v.boolean(), "False as well while there is no ring."),
  disputed: about(v.boolean(), "Several hosts claim the address, so none allocates it."),
  holding: v.picklist(["here", "elsewhere", "withheld", "resting", "free"]),
  container: about(
    v.nullable(v.object({ id: v.string(), interface: v.string() })),
    "The container of this host that has it.",
  ),
  saidUsedBy: about(v.array(v.object(host)), "Hosts that report a container with the address."),
  claims: v.array(ClaimView),
});

export type PeerExplainView = Json<typeof PeerExplainView>;
const PeerExplainView = v.object({
  ...host,
  key: v.string(),
  self: v.boolean(),
  reachable: v.boolean(),
  otherMeshId: about(v.nullable(v.string()), "Null: the host belongs to this mesh, or its mesh is unknown."),
  ranges: v.array(v.string()),
  addresses: integer,
  used: about(integer, "According to its records."),
  share: about(v.number(), "0 to 1, of the mesh's range."),
  disputed: v.array(v.object({ range: v.string(), claims: v.array(ClaimView) })),
  records: about(integer, "The number of valid records that it signed."),
  quarantined: about(
    v.array(v.object({ reason: v.string(), count: integer, meaning: v.string() })),
    "Invalid records from it, by reason.",
  ),
});

export type ExplainView = Json<typeof ExplainView>;
/** Either `address` or `peer` is null. */
export const ExplainView = v.object({
  sentence: about(v.string(), "The answer in a sentence."),
  attention: about(v.boolean(), "An operator should act."),
  todo: about(v.array(v.string()), "What to do, a sentence each."),
  address: v.nullable(AddressExplainView),
  peer: v.nullable(PeerExplainView),
});
