/** The part of the mesh-wide barrier (router/barrier) on which the enforcement report is built. */
import type { HostAppliedView, RecordVersionView } from "../../api/barrier.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { Input } from "../../base/input.ts";
import type { RestrictionKind } from "../../base/restriction-kinds.ts";
import type { Millis } from "../../base/time.ts";
import type { FeatureContext } from "../feature.ts";

export interface HostOutcome extends Pick<HostAppliedView, "state" | "reasons"> {
  /**
   * Why a pending host is not simply busy: it has not answered, it lacks a record, it lacks a record and does not
   * take the requester for an admin, or one of its parts has failed.
   */
  readonly cause?: "silent" | "missing-record" | "not-admin" | "failing" | undefined;
}

export interface AskOptions {
  readonly signal?: AbortSignal | undefined;
  /** Hosts then ignore their parts that cannot affect this kind of restriction. */
  readonly kind?: RestrictionKind;
  /** Whether the records are a finished change (`Activity.endPause`). */
  readonly isComplete?: boolean;
  /** Called with each answer of a host that leaves it pending, and with its final outcome. */
  readonly onOutcome?: (host: PeerKey, outcome: HostOutcome) => void;
}

export type EnforcementDeps = MeshQueries &
  Pick<
    FeatureContext,
    | "self"
    | "clock"
    | "event"
    | "store"
    | "barrier"
    | "revisions"
    | "present"
    | "check"
    | "members"
    | "isAdmin"
    | "peerKeyOf"
  >;

export interface MeshQueries {
  /** The current versions of the restricting records of each kind. */
  readonly restrictions: Readonly<Record<RestrictionKind, Input<readonly RecordVersionView[]>>>;
  /** Asks hosts whether they have applied the records, until none is pending or the time is up. It never rejects. */
  readonly ask: (
    hosts: readonly PeerKey[],
    records: readonly RecordVersionView[],
    timeoutMs: Millis,
    options: AskOptions,
  ) => Promise<unknown>;
}
