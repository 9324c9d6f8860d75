/** Inputs and outputs of the router without I/O, for the shell (`drive.ts`) and the simulator. */

import type { Cidr } from "../base/address.ts";
import type { PeerKey } from "../base/host-id.ts";
import type { DurableState, EventOutput, PersistOutput, Wake } from "../base/machine.ts";
import type { Random } from "../base/random.ts";
import type { Crypto } from "../crypto/crypto.ts";
import type { DatapathInput, DatapathOutput } from "../datapath/datapath-types.ts";
import type { FastPathOptions } from "../datapath/fast-path-types.ts";
import type { FromProcess, ToProcess } from "../datapath/process-messages.ts";
import type { DataSuite } from "../datapath/suite.ts";
import type { SharedValuesDeps, SharedValuesInput, SharedValuesOutput } from "../gossip/shared-values.ts";
import type { SurveyInput, SurveyOutput } from "../gossip/survey/survey-types.ts";
import type { MeshMode } from "../ipam-crdt/genesis.ts";
import type { IpamOutput, IpamReply, IpamRequest } from "../ipam-crdt/ipam-types.ts";
import type { MembersOptions, MembersOutput, MembersRequest } from "../mesh/members/members-types.ts";
import type { GrantedNetwork } from "../mesh/members/terms.ts";
import type { MeshInput, MeshOutput, TransportInput } from "../mesh/mesh-types.ts";

export interface RouterDeps {
  readonly crypto: Crypto;
  readonly random: Random;
  readonly durable: DurableState;
  /** See `SharedValuesDeps`. */
  readonly validateValue?: SharedValuesDeps["validate"];
  /** See `shared-values.ts`. Absent: confined hosts share nothing. */
  readonly isWithinNetworks?: (networks: readonly GrantedNetwork[], name: string, value: Uint8Array) => boolean;
}

/** Every field is required; defaults live in `config.ts`. */
export interface RouterOptions {
  readonly name: string;
  /** Ed25519 seed, 32 bytes, from the state directory. */
  readonly identitySeed: Uint8Array;
  /** Random at each launch, 8 bytes: distinguishes a twin from our own restart. */
  readonly bootNonce: Uint8Array;
  /** The allowed suites, best first (`suitePreference`). */
  readonly suites: readonly DataSuite[];
  /** MTU of bridge and containers' interfaces; undefined where frames have no length, in simulations. */
  readonly overlayMtu: number | undefined;
  /** Limit for relayed unicast, in kilobits a second; 0: no relaying; undefined: no limit. */
  readonly relayKbits?: number | undefined;
  /** The host's way into a mesh. It may be empty for a host that is a member already. */
  readonly membership: Pick<MembersOptions, "found" | "join" | "password" | "unixMs">;
  /** TCP and UDP port. */
  readonly port: number;
  readonly targets: readonly string[];
  readonly discovery: boolean;
  readonly hasProxy?: boolean;
  /** Connections at most, 0 for no limit. */
  readonly connectionLimit: number;
  readonly restartWindowMs: number;
  readonly range: Cidr;
  /** The range was set by the user: compared with a peer's where neither has a ring. */
  readonly rangeExplicit: boolean;
  /** The mode that the user set; absent: the mesh's, bridged in a new one. */
  readonly mode?: MeshMode | undefined;
  /** For requests that name no subnet; absent: the whole range. */
  readonly defaultSubnet?: Cidr;
  /** Without a ring this host makes one at its start. Needs `membership.found`. */
  readonly founds: boolean;
  /** Absent: no fast path, and none is spoken of. */
  readonly fastPath?: FastPathOptions;
}

type TransportOutput = Extract<MeshOutput, { readonly kind: "dial" | "resolve" | "write" | "close" }>;

export type RouterRequest =
  | IpamRequest
  | MembersRequest
  | { readonly kind: "connect"; readonly targets: readonly string[]; readonly replace: boolean }
  /** In a mesh with a password: founds it now, without the hosts that are missing. */
  | { readonly kind: "found" }
  | { readonly kind: "forget"; readonly targets: readonly string[] }
  /** Replies when it is durable. */
  | Extract<SharedValuesInput, { readonly kind: "share" }>
  /** `leave`: our space was handed over, withdraw our record too. Replies when goodbyes are written. */
  | { readonly kind: "stop"; readonly leave: boolean };

export type RouterInput =
  | Wake
  | TransportInput
  | { readonly kind: "process-up" }
  | { readonly kind: "process-down" }
  | { readonly kind: "process"; readonly message: FromProcess }
  | { readonly kind: "probe"; readonly peer: PeerKey }
  /** See `MeshContext.check`. */
  | { readonly kind: "check"; readonly hosts: readonly PeerKey[] }
  | Extract<SurveyInput, { readonly kind: "look" | "description" }>
  | Extract<MeshInput, { readonly kind: "own-addresses" | "spare-addresses" | "unix-time" }>
  | Extract<DatapathInput, { readonly kind: "accept-mtu" | "fast-path-kernel" | "fast-path-routes" | "fast-path-used" }>
  | { readonly kind: "request"; readonly request: number; readonly body: RouterRequest }
  | { readonly kind: "cancel"; readonly request: number };

export type RouterOutput =
  | TransportOutput
  | { readonly kind: "process"; readonly message: ToProcess }
  | Extract<DatapathOutput, { readonly kind: "fast-path" }>
  | Extract<MeshOutput, { readonly kind: "neighbour-up" | "neighbour-down" | "fenced" | "fence-lifted" }>
  /** The router knows the mesh's range and mode. Once for each launch. */
  | { readonly kind: "ring-known" }
  /** Hosts became reachable or unreachable. */
  | { readonly kind: "present-changed" }
  | { readonly kind: "reply"; readonly request: number; readonly reply: IpamReply }
  | Extract<SharedValuesOutput, { readonly kind: "values-changed" }>
  | Extract<IpamOutput, { readonly kind: "owners-changed" }>
  | Extract<MembersOutput, { readonly kind: "members-changed" }>
  | Extract<SurveyOutput, { readonly kind: "describe" }>
  | PersistOutput
  | EventOutput;
