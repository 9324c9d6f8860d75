/** Inputs and outputs of the survey machine. */

import type { PeerKey } from "../../base/host-id.ts";
import type { Wake } from "../../base/machine.ts";
import type { Random } from "../../base/random.ts";
import type { Millis } from "../../base/time.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import type { HostDescription } from "./description.ts";
import type {
  AnnouncedProbe,
  AppliedAnswer,
  AppliedQuery,
  FactsQuery,
  LabelsQuery,
  PageQuery,
  SettingsQuery,
} from "./wire.ts";

export interface SurveyDeps {
  readonly crypto: Crypto;
  readonly random: Random;
  readonly isAdmin: (host: PeerKey) => boolean;
  readonly isConfined: (host: PeerKey) => boolean;
  /** Returns how long an answer from any host may take. If absent, the round-trip time counts as 0. */
  readonly roundTripMs?: () => Millis;
}

export type FlowInput =
  /** Asks a host for the page of its flow record after the cursor `after`. Replaces any open question to that host. */
  | { readonly kind: "ask-flow-page"; readonly host: PeerKey; readonly after: string }
  /** The answer to `flow-page-wanted`. */
  | { readonly kind: "flow-page"; readonly host: PeerKey; readonly query: PageQuery; readonly page: Uint8Array }
  | { readonly kind: "announce-probe"; readonly host: PeerKey; readonly probe: AnnouncedProbe };

export type FlowOutput =
  /** An admin asks for a page of this host's flow record. */
  | { readonly kind: "flow-page-wanted"; readonly host: PeerKey; readonly query: PageQuery }
  /** The answer to `ask-flow-page`. `page` is undefined if `host` refused because this host is not an admin. */
  | { readonly kind: "flow-page-received"; readonly host: PeerKey; readonly page: Uint8Array | undefined }
  | { readonly kind: "probe-announced"; readonly host: PeerKey; readonly probe: AnnouncedProbe };

export type SettingsInput =
  /** Asks a host for its own settings. Replaces any open question to that host. */
  | { readonly kind: "ask-settings"; readonly host: PeerKey }
  /** The answer to `settings-wanted`. */
  | {
      readonly kind: "settings";
      readonly host: PeerKey;
      readonly query: SettingsQuery;
      readonly settings: Uint8Array;
    };

export type SettingsOutput =
  /** An admin asks for this host's settings. */
  | { readonly kind: "settings-wanted"; readonly host: PeerKey; readonly query: SettingsQuery }
  /** The answer to `ask-settings`. */
  | { readonly kind: "settings-received"; readonly host: PeerKey; readonly settings: Uint8Array };

export type LabelsInput =
  /** Asks a host for the shared labels of its containers with these ids. */
  | { readonly kind: "ask-labels"; readonly host: PeerKey; readonly ids: readonly string[] }
  /** The answer to `labels-wanted`. */
  | { readonly kind: "labels"; readonly host: PeerKey; readonly query: LabelsQuery; readonly page: Uint8Array };

export type LabelsOutput =
  /** A host asks for the shared labels of this host's containers. It may have no right to them. */
  | { readonly kind: "labels-wanted"; readonly host: PeerKey; readonly query: LabelsQuery }
  /** The answer to `ask-labels`. */
  | { readonly kind: "labels-received"; readonly host: PeerKey; readonly page: Uint8Array };

export type FactsInput =
  /** Asks a host for the page of its facts with the number `after`. Replaces any open question to that host. */
  | { readonly kind: "ask-facts"; readonly host: PeerKey; readonly after: string }
  /** The answer to `facts-wanted`. */
  | { readonly kind: "facts"; readonly host: PeerKey; readonly query: FactsQuery; readonly page: Uint8Array };

export type FactsOutput =
  /** A host asks for this host's facts. It may have no right to them. */
  | { readonly kind: "facts-wanted"; readonly host: PeerKey; readonly query: FactsQuery }
  /** The answer to `ask-facts`. */
  | { readonly kind: "facts-received"; readonly host: PeerKey; readonly page: Uint8Array };

/** The messages that the router's features send and receive. */
export type FeatureInput = FlowInput | SettingsInput | LabelsInput | FactsInput;
export type FeatureOutput = FlowOutput | SettingsOutput | LabelsOutput | FactsOutput;

/** Whether a host has applied the records of a question, and if not, why. */
export interface AppliedOutcome {
  readonly state: AppliedAnswer["state"];
  readonly reasons: readonly string[];
  readonly cause?: AppliedAnswer["cause"];
}

/** The content of a question. */
export type AppliedRequest = Pick<AppliedQuery, "records" | "restriction" | "isComplete">;

export type AppliedInput =
  /** Asks a host whether it has applied the records. With the `id` of an open question, it repeats that question. */
  | ({ readonly kind: "ask-applied"; readonly id: number; readonly host: PeerKey } & AppliedRequest)
  /** Closes a question. Until then, each answer to it is reported. */
  | { readonly kind: "end-applied"; readonly id: number }
  /** The answer to `applied-wanted`. */
  | {
      readonly kind: "applied";
      readonly host: PeerKey;
      readonly query: AppliedQuery;
      readonly outcome: AppliedOutcome;
    };

export type AppliedOutput =
  /** A member asks whether this host has applied records. */
  | { readonly kind: "applied-wanted"; readonly host: PeerKey; readonly query: AppliedQuery }
  /** An answer to `ask-applied`. */
  | { readonly kind: "applied-received"; readonly id: number; readonly outcome: AppliedOutcome };

export type SurveyInput =
  | Wake
  | AppliedInput
  | FeatureInput
  /**
   * A user looks at the mesh, so hosts are surveyed for a while. With `once`, each host is asked only once, and those in
   * `except` are not asked.
   */
  | { readonly kind: "look"; readonly once?: boolean; readonly except?: readonly PeerKey[] }
  /** The peers that can be asked. */
  | { readonly kind: "peers"; readonly present: ReadonlySet<PeerKey> }
  /** A delivery on the unicast channel `survey`. */
  | { readonly kind: "unicast"; readonly source: PeerKey; readonly payload: Uint8Array }
  /** The answer to `describe`. */
  | { readonly kind: "description"; readonly description: HostDescription };

export type SurveyOutput =
  | AppliedOutput
  | FeatureOutput
  | { readonly kind: "unicast"; readonly to: PeerKey; readonly payload: Uint8Array }
  /** Asks the router for this host's description. */
  | { readonly kind: "describe" };

export interface SurveyStatus {
  /** The latest description of each host. `at` is its time of arrival, on the state machine's clock. */
  readonly descriptions: ReadonlyMap<PeerKey, { readonly at: Millis; readonly description: HostDescription }>;
  readonly asked: number;
  /** The number of payloads that were malformed, unsolicited or over a limit. */
  readonly refused: number;
}
