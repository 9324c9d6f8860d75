/** The barrier in the API: has this router, or have the other hosts, applied a change? See docs/design/barrier.md. */
import * as v from "valibot";
import { listOf, wholeNumber } from "../base/json/schema.ts";
import { about, type Json, requestListOf, word } from "./schema.ts";

/** The record sets that the barrier covers: shared values, membership, and the address ring. */
export const recordSets = ["values", "members", "ring"] as const;
/** The length of the longest key: two names of shared values, a version and an author. */
export const recordKeyLengthMax = 1_106;
/** The most records in one request. It exceeds what the three sets can hold of one admin's records. */
const recordsMax = 524_288;
/** The longest wait in one request. It is shorter than an API client's timeout. */
export const barrierMsMax = 50_000;

const upTo = (most: number) => wholeNumber(0, most);

export type RecordVersionView = Json<typeof RecordVersionView>;
export const RecordVersionView = v.object({
  set: v.picklist(recordSets),
  key: about(
    v.pipe(v.string(), v.maxLength(recordKeyLengthMax), v.regex(/^[ -~]+$/)),
    "Identifies the record in its set. Treat it as opaque.",
  ),
  epoch: about(upTo(2 ** 32 - 1), "Records with the same key are ordered by epoch, and then by version."),
  version: upTo(2 ** 48 - 1),
});

export type SettledView = Json<typeof SettledView>;
export const SettledView = v.object({
  settled: about(v.boolean(), "True if nothing is pending and nothing has failed."),
  pending: about(v.array(v.string()), "The parts of the router that were still working when the request timed out."),
  failed: about(
    v.array(v.object({ name: v.string(), reason: v.string() })),
    "The parts whose last attempt failed. The router keeps retrying them.",
  ),
});

export type HostAppliedView = Json<typeof HostAppliedView>;
export const HostAppliedView = v.object({
  id: v.string(),
  name: v.string(),
  state: about(
    v.picklist(["applied", "pending", "failed", "unreachable"]),
    "`applied`: the host reports that it has these or newer versions on disk and in the kernel. `pending`: it is missing a record, is still working, or is part of the mesh but has not responded. `failed`: it has the records, but part of its router has failed.",
  ),
  reasons: about(v.array(v.string()), "Why the host is pending or has failed. Other hosts report this only to admins."),
});

export const barrierRoutes = {
  "GET /v1/settled": {
    summary: "Wait until this router has applied everything that it had received at the time of the call",
    request: v.object({ timeoutMs: v.optional(about(upTo(barrierMsMax), "The maximum time to wait."), 10_000) }),
    answer: SettledView,
  },
  "GET /v1/records": {
    summary:
      "List record versions, either for the named records or for all records signed by this host or the recovery key",
    request: v.object({
      values: v.optional(about(requestListOf(word), "Names of shared values.")),
      members: v.optional(about(requestListOf(word), "The hosts whose membership records to list.")),
    }),
    answer: v.array(RecordVersionView),
    errors: ["API_NOT_FOUND", "PEER_UNKNOWN", "PEER_AMBIGUOUS"],
  },
  "POST /v1/applied": {
    summary: "Ask hosts whether they have applied specific record versions",
    request: v.object({
      records: v.optional(
        about(listOf(RecordVersionView, recordsMax), "Defaults to the response from `GET /v1/records` without names."),
      ),
      hosts: v.optional(about(requestListOf(word), "Default: all members, including this host.")),
      except: v.optional(about(requestListOf(word), "Hosts to skip, such as one that is being confined."), []),
      timeoutMs: v.optional(
        about(upTo(barrierMsMax), "How long to keep polling pending hosts. If 0, each host is asked once."),
        0,
      ),
    }),
    bodyBytesMax: 64 * 1024 * 1024,
    answer: v.object({
      applied: about(v.boolean(), "True if every listed host has applied the records."),
      hosts: v.array(HostAppliedView),
    }),
    errors: ["PEER_UNKNOWN", "PEER_AMBIGUOUS"],
  },
} as const;
