/** Inputs and outputs of the router without I/O, for the shell (`drive.ts`) and the simulator. */

import type { PeerKey } from "../../base/host-id.ts";
import type { DurableState, EventOutput, PersistOutput, Wake } from "../../base/machine.ts";
import type { Random } from "../../base/random.ts";
import type { Millis } from "../../base/time.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import type { DatapathInput, DatapathOptions, DatapathOutput } from "../../datapath/datapath-types.ts";
import type { ToProcess } from "../../datapath/process-messages.ts";
import type { DecodeCache } from "../../gossip/decode-cache.ts";
import type {
  NameAndValue,
  SharedValuesDeps,
  SharedValuesInput,
  SharedValuesOutput,
} from "../../gossip/shared-values.ts";
import type {
  AppliedInput,
  AppliedOutput,
  FeatureInput,
  FeatureOutput,
  SurveyInput,
  SurveyOutput,
} from "../../gossip/survey/survey-types.ts";
import type { IpamOptions, IpamOutput, IpamReply, IpamRequest } from "../../ipam-crdt/ipam-types.ts";
import type { MembersOptions, MembersOutput, MembersRequest } from "../../mesh/members/members-types.ts";
import type { GrantedNetwork } from "../../mesh/members/terms.ts";
import type { MeshInput, MeshOptions, MeshOutput, TransportInput } from "../../mesh/mesh-types.ts";

export interface RouterDeps {
  readonly crypto: Crypto;
  readonly random: Random;
  readonly durable: DurableState;
  readonly decodeCache?: DecodeCache | undefined;
  /** See `MeshDeps`. */
  readonly cpuWaitMs?: () => Millis;
  /** Checks a shared value before it is accepted. See `SharedValuesDeps`. */
  readonly validateValue?: SharedValuesDeps["validate"];
  /**
   * Whether a host that is confined to `networks` may share this value (see `shared-values.ts`). If the function is
   * absent, confined hosts can share nothing.
   */
  readonly isWithinNetworks?: (networks: readonly GrantedNetwork[], name: string, value: Uint8Array) => boolean;
  /** Returns undefined for a shared value whose kind this release does not know. If absent, all kinds are known. */
  readonly kindOf?: (name: string) => ValueKind | undefined;
}

/** The part of `SharedValue` (features/shared-value.ts) that the core needs. */
interface ValueKind {
  readonly declaration: { readonly isCache?: true };
  itemsIn(change: NameAndValue, stored: readonly NameAndValue[]): number;
}

/** The options of all machines, without those that `core-machines.ts` derives. Defaults live in `config.ts`. */
export interface RouterOptions
  extends Omit<MeshOptions, "identity" | "relays" | "rangeText" | "mode">,
    Omit<IpamOptions, "identity" | "hasTargets">,
    Omit<DatapathOptions, "identity" | "encrypted" | "meshId"> {
  readonly name: string;
  /** Ed25519 seed, 32 bytes, from the state directory. */
  readonly identitySeed: Uint8Array;
  /** How the host founds or joins a mesh. It may be empty for a host that is a member already. */
  readonly membership: Pick<MembersOptions, "found" | "join" | "password" | "unixMs">;
}

type TransportOutput = Extract<
  MeshOutput,
  { readonly kind: "dial" | "resolve" | "write" | "trust" | "reading" | "close" }
>;

export type RouterRequest =
  | IpamRequest
  | MembersRequest
  | Extract<MeshInput, { readonly kind: "connect" }>
  /** In a mesh with a password, founds the mesh now instead of waiting for the hosts that are missing. */
  | { readonly kind: "found" }
  | { readonly kind: "forget"; readonly targets: readonly string[] }
  /** Shares a value with the mesh. The reply comes when the value is on disk. */
  | Extract<SharedValuesInput, { readonly kind: "share" }>
  /**
   * Closes the connections. With `leave`, this host has handed over its addresses, and withdraws its record too. The
   * reply comes when the goodbye messages are written.
   */
  | { readonly kind: "stop"; readonly leave: boolean };

export type RouterInput =
  | Wake
  /** Updates the datapath's tables now, without the pause that lets several changes share one update. */
  | { readonly kind: "flush" }
  | TransportInput
  | Extract<DatapathInput, { readonly kind: "process-up" | "process-down" | "process" | "probe" }>
  /** Tests now whether these hosts are still reachable. See `MeshContext.check`. */
  | { readonly kind: "check"; readonly hosts: readonly PeerKey[] }
  | Extract<SurveyInput, { readonly kind: "look" | "description" }>
  | AppliedInput
  | FeatureInput
  | Extract<MeshInput, { readonly kind: "own-addresses" | "spare-addresses" | "redial" | "unix-time" }>
  | Extract<
      DatapathInput,
      { readonly kind: "accept-mtu" | "interfaces" | "fast-path-kernel" | "fast-path-routes" | "fast-path-used" }
    >
  | { readonly kind: "request"; readonly request: number; readonly body: RouterRequest }
  | { readonly kind: "cancel"; readonly request: number };

export type RouterOutput =
  | TransportOutput
  | { readonly kind: "process"; readonly message: ToProcess }
  | Extract<DatapathOutput, { readonly kind: "fast-path" }>
  | Extract<MeshOutput, { readonly kind: "neighbour-up" | "neighbour-down" | "fenced" | "fence-lifted" }>
  /** The router has learned the mesh's range and mode. This output comes once per launch. */
  | { readonly kind: "ring-known" }
  /** The topology has changed, and the datapath has its new peers. */
  | { readonly kind: "overlay-changed" }
  /** Hosts became reachable or unreachable, or a present host lost or regained its control connection. */
  | { readonly kind: "present-changed" }
  /** The targets, the hosts that have answered at them, or the set of hosts in the topology may have changed. */
  | { readonly kind: "contacts-changed" }
  | { readonly kind: "reply"; readonly request: number; readonly reply: IpamReply }
  | Extract<SharedValuesOutput, { readonly kind: "values-changed" }>
  | Extract<IpamOutput, { readonly kind: "owners-changed" | "ipam-changed" }>
  | Extract<MembersOutput, { readonly kind: "members-changed" }>
  | Extract<SurveyOutput, { readonly kind: "describe" }>
  | AppliedOutput
  | FeatureOutput
  | PersistOutput
  | EventOutput;
