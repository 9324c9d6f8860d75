/**
 * The stages of the host's packet filter, and the base chains that run them. This is the only file that names hooks and
 * priorities for the host's packets. docs/design/packet-filter.md follows a packet through the stages, and says what
 * each guarantees.
 *
 * Every packet of the host pays for each base chain at the hooks that it passes. So all features share these base
 * chains, and a base chain exists only while a feature has rules in one of its stages (decision 0152).
 */
import type { Hook } from "../nftables/transaction.ts";

export type SharedFamily = "bridge" | "inet";

export interface BaseChain {
  readonly family: SharedFamily;
  readonly name: string;
  readonly hook: Hook;
  /**
   * The chain's stages, in the order in which a packet passes them. Within a stage the sections run in name order, so a
   * rule that changes a packet must not share a stage with another section's rule that reads the changed field.
   */
  readonly stages: readonly Stage[];
  /**
   * The chain's first rule accepts loopback packets, because the stages of the hook `output` have already seen them.
   */
  readonly skipsLoopback?: true;
}

const filter = (hook: Hook["hook"], priority: number): Hook => ({ type: "filter", hook, priority });
const nat = (hook: Hook["hook"], priority: number): Hook => ({ type: "nat", hook, priority });

const chains = [
  // The bridge chains run before ebtables, and before br_netfilter hands a frame to the IP hooks.
  {
    family: "bridge",
    name: "prerouting",
    hook: filter("prerouting", -300),
    stages: ["frame_hold", "frame_source", "frame_accounting", "frame_access"],
  },
  {
    family: "bridge",
    name: "forward",
    hook: filter("forward", -300),
    stages: ["switch_u_turn", "switch_destination", "switch_access"],
  },
  { family: "bridge", name: "input", hook: filter("input", -300), stages: ["frame_to_host", "frame_marks"] },
  { family: "bridge", name: "output", hook: filter("output", -300), stages: ["frame_from_host"] },
  { family: "bridge", name: "postrouting", hook: filter("postrouting", -300), stages: ["frame_delivery"] },

  // Runs after fragment reassembly (-400), but before other programs' raw tables (-300) and conntrack (-200).
  {
    family: "inet",
    name: "prerouting",
    hook: filter("prerouting", -310),
    stages: ["flood_limit", "options_check", "source_check", "tracking_zone"],
    skipsLoopback: true,
  },
  // Runs after VPNs have overwritten the packet mark (-150), and before destination NAT.
  {
    family: "inet",
    name: "prerouting_marks",
    hook: filter("prerouting", -120),
    stages: ["route_marks"],
    skipsLoopback: true,
  },
  // Runs before the destination NAT of Docker and kube-proxy (-100).
  { family: "inet", name: "prerouting_nat", hook: nat("prerouting", -101), stages: ["dnat_ports", "dnat_dns"] },
  {
    family: "inet",
    name: "prerouting_translated",
    hook: filter("prerouting", -20),
    stages: ["after_dnat"],
    skipsLoopback: true,
  },
  // `input` and `forward` run after other programs' mangle tables (-150), and before policies and the firewall (0).
  {
    family: "inet",
    name: "input",
    hook: filter("input", -20),
    stages: ["input_limit", "input_tunnels", "input_accounting", "input_reject", "input_access"],
  },
  {
    family: "inet",
    name: "forward",
    hook: filter("forward", -20),
    stages: ["forward_source", "forward_accounting", "forward_isolation", "forward_access"],
  },
  // Runs before connection tracking (-200).
  {
    family: "inet",
    name: "output",
    hook: filter("output", -310),
    stages: ["output_tunnels", "output_access", "output_zone"],
  },
  { family: "inet", name: "output_nat", hook: nat("output", -101), stages: ["output_dnat_ports", "output_dnat_dns"] },
  // Runs after connection tracking. In a chain of this type, a new mark makes the kernel route the packet again.
  {
    family: "inet",
    name: "output_marks",
    hook: { type: "route", hook: "output", priority: -90 },
    stages: ["output_route_marks"],
  },
  // Runs before the source NAT of Docker and kube-proxy (100).
  {
    family: "inet",
    name: "postrouting_nat",
    hook: nat("postrouting", 99),
    stages: ["snat_ports", "snat_routes", "snat_gateway"],
  },
  {
    family: "inet",
    name: "postrouting",
    hook: filter("postrouting", 200),
    stages: ["after_snat", "output_accounting"],
    skipsLoopback: true,
  },
] as const;

export type Stage = (typeof chains)[number]["stages"][number];

export const baseChains: readonly BaseChain[] = chains;

/** A hook priority that runs after the chains of all other programs, which may overwrite the packet mark. */
const lastPriority = 0x7fff_fffe;

/** The stages whose base chains are in a table of their own. */
export const separateStages = {
  /**
   * Policies come after the shared stages, and before the host's firewall. They may have thousands of chains, and the
   * kernel walks all chains of a table whenever a jump is added to it.
   */
  policy: { forward: filter("forward", -10), input: filter("input", -10), output: filter("output", -10) },
  /**
   * The gate has its own tables, which are created first. A flush of the ruleset removes the oldest tables first, and
   * the gate must shut before any other rule disappears (gate-keeper.ts).
   */
  gate: { input: filter("input", lastPriority), postrouting: filter("postrouting", lastPriority) },
} as const;
