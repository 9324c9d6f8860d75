/** The enforcement report in the API: which hosts enforce the mesh's restrictions? See features/enforcement. */
import * as v from "valibot";
import { restrictionKinds } from "../base/restriction-kinds.ts";
import { barrierMsMax } from "./barrier.ts";
import { about, integer, type Json, requestListOf, word } from "./schema.ts";

export const enforcementStates = ["enforced", "pending", "failed", "offline"] as const;

export type HostEnforcementView = Json<typeof HostEnforcementView>;
export const HostEnforcementView = v.object({
  id: v.string(),
  name: v.string(),
  state: about(
    v.picklist(enforcementStates),
    "`enforced`: the host has confirmed that the restrictions are on its disk and in its kernel. `pending`: it is reachable, but has not confirmed yet. `failed`: it could not apply them and is retrying. `offline`: it is unreachable and will receive the restrictions when it reconnects.",
  ),
  cause: about(
    v.nullable(
      v.picklist(["not-asked", "silent", "old-key", "not-admin", "missing-record", "busy", "failure", "offline"]),
    ),
    "A code for `reason`. Null if the host enforces the restrictions.",
  ),
  reason: about(
    v.nullable(v.string()),
    "Why the host is not known to enforce the restrictions, as a clause that follows its name.",
  ),
  remedy: about(v.nullable(v.string()), "What to do, as a sentence."),
});

export type EnforcementView = Json<typeof EnforcementView>;
export const EnforcementView = v.object({
  kinds: about(v.array(v.picklist(restrictionKinds)), "The kinds of restriction that the report covers."),
  enforced: about(v.boolean(), "True if every listed host that is not offline enforces them."),
  hosts: about(v.array(HostEnforcementView), "The hosts that must enforce them, by name. Empty if `kinds` is empty."),
});

export const enforcementRoutes = {
  "GET /v1/enforcement": {
    summary: "Report which hosts enforce the mesh's policies, removals, confinements and revocations",
    request: v.object({
      kinds: v.optional(about(requestListOf(v.picklist(restrictionKinds)), "Default: all kinds that are in use.")),
      except: v.optional(
        about(
          requestListOf(word),
          "Hosts to exclude, such as one that is being confined. They still count for `policies`.",
        ),
        [],
      ),
      timeoutMs: v.optional(
        about(
          v.pipe(integer, v.minValue(0), v.maxValue(barrierMsMax)),
          "Query every reachable host now, and keep polling pending hosts for this long. If absent, the report uses the most recent responses and no hosts are queried.",
        ),
      ),
      isComplete: v.optional(
        about(
          v.boolean(),
          "The caller has finished its change, so hosts may close the connections that it denies without waiting for additional changes.",
        ),
        false,
      ),
    }),
    answer: EnforcementView,
    errors: ["PEER_UNKNOWN", "PEER_AMBIGUOUS"],
  },
} as const;
