/**
 * The fast path's kernel settings, derived from the launch options, and the services that the router provides to it.
 */

import { createHash } from "node:crypto";
import type { Cidr, Ipv4 } from "../../base/address.ts";
import type { Controllers } from "../../base/controller.ts";
import type { EventOutput } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import { vxlanPortOf } from "../../host/devices/network-devices.ts";
import type { Kernel } from "../../host/kernel/state.ts";
import type { RoutedOwnership } from "../../ipam-crdt/ipam-types.ts";
import type { FastPathOptions, FastPathPolicy, KernelPathInput } from "../fast-path-types.ts";

/** The value of `--fast-path`. The default, `auto`, enables the fast path only if the mesh is not encrypted. */
export type FastPathChoice = { readonly kind: "auto" | "off" } | Extract<FastPathPolicy, { readonly kind: "trusted" }>;

/** The fast path's settings. `port` is the UDP port of VXLAN in a bridged mesh, and of the probes in a routed mesh. */
export interface KernelSettings extends FastPathOptions {
  /**
   * - `off`: no devices and no rules.
   * - `guarded`: no fast path, but its nftables rules (the guard) are installed and drop all VXLAN.
   * - `plain`: the fast path of a mesh without encryption.
   * - `trusted`: the fast path of an encrypted mesh, only with peers on underlay networks that both ends trust.
   */
  readonly mode: "off" | "guarded" | "plain" | "trusted";
  /** The port number of the control connections (TCP) and of the sleeve (UDP). */
  readonly controlPort: number;
  /** The UDP port of the VXLAN tunnel in a routed mesh. */
  readonly tunnelPort: number;
  /** The MTU of containers' interfaces. */
  readonly mtu: number;
  /** The host's id, used as the MAC of the bridge, and in a routed mesh of the TAP device and the VXLAN tunnel. */
  readonly mac: string;
  /** The address range from this host's launch options. In a routed mesh it equals the mesh's range. */
  readonly range: Cidr;
  /** A fingerprint of the mode and the trusted networks. If it changes, earlier agreements on direct routes end. */
  readonly consent: string;
  /** Agreements on direct routes expire after this time without a running router. Undefined if they never expire. */
  readonly consentMs: Millis | undefined;
}

export interface KernelPathParts {
  readonly kernel: Kernel;
  readonly controllers: Pick<Controllers, "add">;
  readonly settings: KernelSettings;
  event(event: EventOutput): void;
  feed(input: KernelPathInput): void;
  /** Allocates this host's own address in the mesh's range for a device. Repeated calls return the same address. */
  allocateHostAddress(device: string): Promise<Ipv4>;
  /** Returns which host owns which addresses. Undefined unless the mesh is known to be routed. */
  ownership(): RoutedOwnership | undefined;
}

interface LaunchOptions {
  readonly fastPath: FastPathChoice;
  /** Whether the mesh is open, that is, not encrypted. */
  readonly open: boolean;
  readonly port: number;
  readonly range: Cidr;
  readonly restartWindowMs: Millis;
}

export function kernelSettingsOf(options: LaunchOptions, mtu: number, mac: string): KernelSettings {
  const { open, port, range } = options;
  const { mode, policy } = modeOf(options);
  const networks = createHash("sha256").update(JSON.stringify(policy)).digest("hex").slice(0, 16);
  const ports = { controlPort: port, port: vxlanPortOf(port), tunnelPort: port < 65_534 ? port + 2 : port - 2 };
  // In an encrypted mesh agreements expire, because a stopped router cannot learn that a peer has withdrawn its trust.
  const consentMs = open ? undefined : options.restartWindowMs;
  return { mode, policy, encrypted: !open, ...ports, mtu, mac, range, consent: `${mode}-${networks}`, consentMs };
}

function modeOf({ fastPath: choice, open }: LaunchOptions): Pick<KernelSettings, "mode" | "policy"> {
  if (choice.kind === "trusted") return { mode: open ? "plain" : "trusted", policy: choice };
  if (choice.kind === "off")
    return { mode: "off", policy: { kind: "never", why: "it is disabled on this host (--fast-path off)" } };
  if (open) return { mode: "plain", policy: { kind: "all" } };
  const why =
    "the mesh is encrypted, and this host does not trust any underlay to carry unencrypted traffic (--fast-path trusted=)";
  return { mode: "guarded", policy: { kind: "never", why } };
}

/** Whether the mode permits a fast path with any peer at all. */
export function allowsKernelPath({ mode }: Pick<KernelSettings, "mode">): boolean {
  return mode === "plain" || mode === "trusted";
}
