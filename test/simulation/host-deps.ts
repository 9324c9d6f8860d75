/** A simulated host's launch options, and its interface to the world. */

import type { Cidr, Ipv4 } from "../../base/address.ts";
import type { EventOutput } from "../../base/machine.ts";
import type { Random } from "../../base/random.ts";
import type { EventQueue } from "../../base/testing/event-queue.ts";
import type { Millis } from "../../base/time.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import type { DecodeCache } from "../../gossip/decode-cache.ts";
import type { RouterOptions, RouterOutput } from "../../router/core/core-types.ts";
import type { RouterCore } from "../../router/core.ts";
import type { Holder } from "./address-ledger.ts";
import type { DatapathTwin } from "./datapath-twin.ts";
import type { NatKind } from "./nat.ts";
import type { Network } from "./network.ts";
import type { Trace } from "./trace.ts";

/** The launch options of all hosts of a world. */
export interface LaunchOptions {
  readonly range: Cidr;
  /** How it gets into the mesh. In a `World` the operator sets it. */
  readonly membership?: RouterOptions["membership"] | undefined;
  readonly restartWindowMs: Millis;
  readonly discovery: boolean;
  readonly connectionLimit: number;
  readonly targets: readonly string[];
  /** Absent: the host has a public address. */
  readonly nat?: NatKind | undefined;
  /** A spare machine: only a fault launches it. */
  readonly spare?: true;
}

/** The part of a host above the router's core: its features (`features/site.ts`). */
export interface HostObserver {
  /** Before the core reads the disk. */
  launching(): void;
  launched(core: RouterCore): void;
  take(output: RouterOutput): void;
  ended(hasPower: boolean): void;
}

export interface HostDeps {
  readonly time: EventQueue;
  readonly network: Network;
  readonly twin: DatapathTwin;
  readonly crypto: Crypto;
  readonly decodeCache?: DecodeCache | undefined;
  readonly random: Random;
  readonly trace: Trace;
  /** The true date, in milliseconds since 1970. */
  unixMs(): number;
  onEvent(event: EventOutput): void;
  /** The addresses of its containers. */
  heldAddresses(): readonly (readonly [Ipv4, Holder])[];
  /** Called when the router has stored an address that it found on a container at its launch. */
  onClaimed(holder: Holder): void;
  /** Called at a launch that finds no containers, as after a power cut. */
  onContainersGone(): void;
  /** Called when its owned space may have changed, or it started or stopped. */
  onRing(): void;
}
