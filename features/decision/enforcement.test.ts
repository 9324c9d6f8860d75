/** A denial counts only if its host has confirmed every kind of record on which it rests. */
import { expect, test } from "vitest";
import type { DenialReason } from "../../api/decision.ts";
import type { RestrictionKind } from "../../base/restriction-kinds.ts";
import { home, office } from "../testing/test-mesh.ts";
import { type EnforcementCheckDeps, enforcementContribution, ifEnforced } from "./enforcement.ts";
import type { MeshHost } from "./mesh.ts";
import { denied } from "./model.ts";
import { Snapshot } from "./snapshot.ts";

test.each<[DenialReason, RestrictionKind, boolean, string]>([
  ["policy_ingress", "policies", true, "unknown"],
  ["policy_ingress", "members", true, "unknown"],
  ["policy_egress", "members", true, "unknown"],
  ["no_gateway", "members", true, "unknown"],
  ["confined", "routes", true, "unknown"],
  ["policy_ingress", "members", false, "denied"],
  ["policy_ingress", "routes", true, "denied"],
])("%s on a host that has not confirmed the %s (in use: %s) is %s", (reason, missed, isInUse, verdict) => {
  const { readings = [] } = enforcementContribution({
    self: home,
    isEnforcedBy: (_host: unknown, kind: RestrictionKind) => kind !== missed,
    isInUse: () => isInUse,
  } as unknown as EnforcementCheckDeps);
  const snapshot: Snapshot = new Snapshot((wanted) => readings.find(({ part }) => part === wanted)?.read(snapshot));
  const host = { key: office, name: "office", isReachable: true } as MeshHost;
  expect(ifEnforced(snapshot, denied(reason, host, "")).verdict).toBe(verdict);
});
