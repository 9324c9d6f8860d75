/**
 * Layouts: how a host of a lab is connected when one cable to the switch is not enough. Hosts with the same layout
 * share its private network. `underlay.ts` and `nat-router.ts` build them, and docs/guides/lab.md describes them. Pure.
 */
import type { NatKind } from "./nat.ts";

export const layouts = ["cloud", "two-cards", "vagrant", "two-uplinks"] as const;
export type Layout = (typeof layouts)[number];

/** The NAT in front of a host. `one-to-one` gives the host its own public address, and admits all packets to it. */
export type HostNat = NatKind | "one-to-one";

interface Wiring {
  /** The NAT between the host's `eth0` and the switch. */
  readonly nat: HostNat;
  /** The first three bytes of the private network's addresses. The fourth byte is the host's number. */
  readonly privateSubnet?: string;
}

export const wiringOf: Readonly<Record<Layout, Wiring>> = {
  cloud: { nat: "one-to-one", privateSubnet: "172.31.0" },
  "two-cards": { nat: "none", privateSubnet: "10.0.0" },
  vagrant: { nat: "port-restricted", privateSubnet: "192.168.56" },
  "two-uplinks": { nat: "port-restricted" },
};

/** The cables by which a host can be connected to the switch. Every host has `uplink1`. */
export const cables = ["uplink1", "uplink2", "private"] as const;
export type Cable = (typeof cables)[number];
