/**
 * Faults as data: a fault strikes at a moment, lasts, and is undone (`strike.ts`). Faults overlap freely; a link heals
 * only when all its cuts have ended, and afflictions of one link add up.
 */
import type { Millis } from "../../base/time.ts";
import type { Affliction } from "./link.ts";

/** Directed links that a fault is about. */
export type Links =
  /** One direction between two hosts, or both. */
  | { readonly from: number; readonly to: number; readonly oneWay: boolean }
  /** Everything that a host sends and hears. */
  | { readonly around: number };

/** Kinds that degrade links. Each has the fields of `Affliction` that match its name. */
export type LinkFaultKind = "delay" | "jitter" | "loss" | "reorder" | "duplicate" | "bandwidth";

export type Fault = BasicFault | UnderlayFault | Outage | MemberFault;

/** Changes of a host's place in the underlay. They outlast the healing, except for blocked UDP with an end. */
export type UnderlayFault =
  /** The router of the host's home is replaced by one that uses another port for each destination. */
  | { readonly kind: "symmetric-nat"; readonly host: number }
  /** The router of the host's home restarts: it forgets its connections, and uses other public ports from then on. */
  | { readonly kind: "new-ports"; readonly host: number }
  /** The host, or its home, gets another public address. */
  | { readonly kind: "new-address"; readonly host: number }
  /** The host moves behind the NAT of `housemate`. */
  | { readonly kind: "shared-home"; readonly host: number; readonly housemate: number }
  /** A firewall drops all UDP from and to the host. Without `forMs`: for good. */
  | { readonly kind: "udp-blocked"; readonly host: number; readonly forMs?: Millis };

/** These hosts are switched off, or cut off from the others, for so many hours (`outage.ts`). */
export interface Outage {
  readonly kind: "outage";
  readonly hosts: readonly number[];
  readonly isOff: boolean;
  readonly hours: number;
}

/** Members with fewer rights, or with bad intentions. */
export type MemberFault =
  /** The host is confined to one network: by its token, if it has none yet. Without `forMs`: for good. */
  | { readonly kind: "confine"; readonly host: number; readonly network: string; readonly forMs?: Millis }
  /** A host that has no token yet becomes a node of the cluster, whose controller has it admitted and ejected. */
  | { readonly kind: "cluster"; readonly host: number; readonly cluster: string }
  /** Root on the host attacks the mesh, and above all `victim` (`hostile-member.ts`). */
  | { readonly kind: "hostile"; readonly host: number; readonly victim: number; readonly attack: Attack };

export const attacks = ["nonsense", "addresses", "membership", "values", "impersonation", "cluster-token"] as const;
export type Attack = (typeof attacks)[number];

/** Faults of links, processes, disks and clocks. Every scenario has some. */
export type BasicFault =
  | { readonly kind: LinkFaultKind; readonly links: Links; readonly affliction: Affliction; readonly forMs: Millis }
  | { readonly kind: "cut"; readonly from: number; readonly to: number; readonly forMs: Millis }
  /** `to` receives nothing from `from`; undefined: no host does. */
  | { readonly kind: "one-way"; readonly from: number; readonly to: number | undefined; readonly forMs: Millis }
  /** Hosts of different groups cannot communicate. A host in no group communicates with all: a bridge. */
  | { readonly kind: "partition"; readonly groups: readonly (readonly number[])[]; readonly forMs: Millis }
  /** TCP waits and comes all at once; datagrams are lost. */
  | { readonly kind: "clog"; readonly links: Links; readonly forMs: Millis }
  /** SIGKILL of the router. */
  | { readonly kind: "kill"; readonly host: number; readonly forMs: Millis }
  /** Power cut while the disk is slow: the last write may be there, whole, or not. */
  | { readonly kind: "torn-write"; readonly host: number; readonly slowMs: Millis; readonly forMs: Millis }
  /** Power cut while the disk is slow: nothing that was not synced is there. */
  | { readonly kind: "lost-sync"; readonly host: number; readonly slowMs: Millis; readonly forMs: Millis }
  /** SIGKILL of the datapath process. */
  | { readonly kind: "kill-datapath"; readonly host: number }
  /** The host's clock runs at `rate`. */
  | { readonly kind: "clock-skew"; readonly host: number; readonly rate: number; readonly forMs: Millis }
  /** It jumps ahead. */
  | { readonly kind: "clock-step"; readonly host: number; readonly aheadMs: Millis }
  /** The host sleeps, with its clock or without; or its router alone is stopped (`SIGSTOP`). */
  | {
      readonly kind: "suspend";
      readonly host: number;
      readonly whole: boolean;
      readonly clockStands: boolean;
      readonly forMs: Millis;
    }
  /** Starved of processor and disk: each input takes the router so long. */
  | { readonly kind: "slow-peer"; readonly host: number; readonly stepMs: Millis; readonly forMs: Millis }
  /** A copy of the host's state comes up on the spare machine `onto`, under the same identity. */
  | { readonly kind: "clone"; readonly host: number; readonly onto: number; readonly forMs: Millis }
  /** The host is later restored to its current state, and forgets everything in between. */
  | {
      readonly kind: "snapshot";
      readonly host: number;
      readonly containers: Containers;
      readonly afterMs: Millis;
      readonly forMs: Millis;
    }
  /**
   * The host leaves permanently, silently or after handing its space over. A command on another host takes over the
   * rest of its space, and a new machine takes its place.
   */
  | {
      readonly kind: "remove";
      readonly host: number;
      readonly by: number;
      readonly afterMs: Millis;
      readonly leaves: boolean;
      /** The operator never removes it, so the other hosts must notice and forget it by themselves. */
      readonly isAbandoned?: boolean;
    };

/** The containers of a host that was restored to an earlier state: gone, found on the bridge at launch, or running unseen. */
export type Containers = "gone" | "found" | "hidden";

export type FaultKind = Fault["kind"];

export const basicKinds: readonly BasicFault["kind"][] = [
  "delay",
  "jitter",
  "loss",
  "reorder",
  "duplicate",
  "bandwidth",
  "cut",
  "one-way",
  "partition",
  "clog",
  "kill",
  "torn-write",
  "lost-sync",
  "kill-datapath",
  "clock-skew",
  "clock-step",
  "suspend",
  "slow-peer",
  "clone",
  "snapshot",
  "remove",
];

export const underlayKinds: readonly UnderlayFault["kind"][] = [
  "symmetric-nat",
  "new-ports",
  "new-address",
  "shared-home",
  "udp-blocked",
];

/** Each of these is drawn for a share of the scenarios. */
export const occasionalKinds: readonly FaultKind[] = [...underlayKinds, "outage", "confine", "cluster", "hostile"];

export const faultKinds: readonly FaultKind[] = [...basicKinds, ...occasionalKinds];

/** The hosts that a fault names. */
export function hostsOf(fault: Fault): readonly number[] {
  switch (fault.kind) {
    case "delay":
    case "jitter":
    case "loss":
    case "reorder":
    case "duplicate":
    case "bandwidth":
    case "clog":
      return "around" in fault.links ? [fault.links.around] : [fault.links.from, fault.links.to];
    case "cut":
      return [fault.from, fault.to];
    case "one-way":
      return fault.to === undefined ? [fault.from] : [fault.from, fault.to];
    case "partition":
    case "outage":
      return [];
    case "kill":
    case "torn-write":
    case "lost-sync":
    case "kill-datapath":
    case "clock-skew":
    case "clock-step":
    case "suspend":
    case "slow-peer":
    case "snapshot":
    case "symmetric-nat":
    case "new-ports":
    case "new-address":
    case "udp-blocked":
    case "confine":
    case "cluster":
      return [fault.host];
    case "shared-home":
      return [fault.host, fault.housemate];
    case "hostile":
      return [fault.host, fault.victim];
    case "clone":
      return [fault.host, fault.onto];
    case "remove":
      return [fault.host, fault.by];
  }
}
