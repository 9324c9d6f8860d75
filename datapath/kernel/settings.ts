/** The settings of the kernel's own path, from the launch's options, and what its parts get from the router. */
import { createHash } from "node:crypto";
import type { Cidr, Ipv4 } from "../../base/address.ts";
import type { EventOutput } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import { vxlanPortOf } from "../../host/network-devices.ts";
import type { Ownership } from "../../ipam-crdt/ipam-types.ts";
import type { FastPathOptions, FastPathPolicy, KernelPathInput } from "../fast-path-types.ts";

/** `--fast-path`. `auto`, the default: wherever nothing is given away by it, so not in an encrypted mesh. */
export type FastPathChoice = { readonly kind: "auto" | "off" } | Extract<FastPathPolicy, { readonly kind: "trusted" }>;

/** `port` is that of VXLAN in a bridged mesh, and that of probes in a routed one. */
export interface KernelSettings extends FastPathOptions {
  /**
   * `off`: no devices and no rules. `guarded`: the guard alone, which then drops all VXLAN. `plain`: in a mesh without
   * encryption. `trusted`: in an encrypted mesh, with peers on underlays that both ends trust.
   */
  readonly mode: "off" | "guarded" | "plain" | "trusted";
  /** TCP, of hosts' control connections; UDP of the sleeve. */
  readonly controlPort: number;
  /** UDP, of VXLAN in a routed mesh. */
  readonly tunnelPort: number;
  /** The MTU of containers' interfaces. */
  readonly mtu: number;
  /** The host's id. The bridge has it, and in a routed mesh the TAP device and the VXLAN tunnel. */
  readonly mac: string;
  /** A routed mesh's, which this host's launch named as well. */
  readonly range: Cidr;
  /** Identifies the peers with which direct routes may be agreed. A change of it removes earlier agreements. */
  readonly consent: string;
  /** These agreements expire after this time without a router; undefined: never. */
  readonly consentMs: Millis | undefined;
}

export interface KernelPathParts {
  readonly settings: KernelSettings;
  event(event: EventOutput): void;
  feed(input: KernelPathInput): void;
  /** Allocates the address that this host has in the range on a device; repeats give the same. */
  allocateHostAddress(device: string): Promise<Ipv4>;
  /** Undefined unless the mesh is known to route. */
  ownership(): Ownership | undefined;
}

interface LaunchOptions {
  readonly fastPath: FastPathChoice;
  /** The mesh is not encrypted. */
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
  // While a router is down it cannot learn that a peer no longer trusts the underlay.
  const consentMs = open ? undefined : options.restartWindowMs;
  return { mode, policy, encrypted: !open, ...ports, mtu, mac, range, consent: `${mode}-${networks}`, consentMs };
}

function modeOf({ fastPath: choice, open }: LaunchOptions): Pick<KernelSettings, "mode" | "policy"> {
  if (choice.kind === "trusted") return { mode: open ? "plain" : "trusted", policy: choice };
  if (choice.kind === "off")
    return { mode: "off", policy: { kind: "never", why: "it is switched off on this host (--fast-path off)" } };
  if (open) return { mode: "plain", policy: { kind: "all" } };
  const why = "the mesh is encrypted, and this host trusts no underlay with plaintext (--fast-path trusted=)";
  return { mode: "guarded", policy: { kind: "never", why } };
}

/** False if this host agrees on a kernel path with no peer. */
export function allowsKernelPath({ mode }: Pick<KernelSettings, "mode">): boolean {
  return mode === "plain" || mode === "trusted";
}
