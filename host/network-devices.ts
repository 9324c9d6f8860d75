/**
 * The names of a network's devices on a host. A network is known by its number, which travels in each frame between hosts
 * (docs/protocol-sleeve.md). Rules match the prefixes: `weave-*` are ports that lead to other hosts, and `weavenet*` are the bridges
 * of separate networks.
 */
import { overlayBridge } from "./bridge.ts";
import { overlayTap } from "./tap.ts";

/** The network `weave`, which every mesh has. Separate networks have the numbers 1 to 65,535. */
export const defaultNetwork = 0;

export const separateBridgePrefix = "weavenet";

const hex = (network: number) => network.toString(16).padStart(4, "0");

export function bridgeOf(network: number): string {
  return network === defaultNetwork ? overlayBridge : `${separateBridgePrefix}${hex(network)}`;
}

export function tapOf(network: number): string {
  return network === defaultNetwork ? overlayTap : `${overlayTap}${hex(network)}`;
}

/** The inverse of `bridgeOf`; undefined for an interface that is not one of our bridges. */
export function networkOfBridge(name: string): number | undefined {
  const network =
    name === overlayBridge ? defaultNetwork : Number.parseInt(name.slice(separateBridgePrefix.length), 16);
  return network >= 0 && network <= 0xffff && bridgeOf(network) === name ? network : undefined;
}
