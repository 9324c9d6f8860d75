/**
 * Two values that depend on the underlay's MTU. The overlay's MTU is set at launch from the smallest MTU of the
 * underlay's interfaces, so that every frame fits one datagram. The upper limit of path MTU discovery follows the
 * largest MTU of these interfaces while the router runs, because the MTU of each path is discovered separately.
 */

import { defaultMtu, tunnelBytes } from "../../api/defaults.ts";
import { derived, type Input } from "../../base/input.ts";
import { areSameItems, maxOf, minOf } from "../../base/lists.ts";
import type { Feature, FeatureContext } from "../../features/feature.ts";
import {
  type UnderlayDevice,
  type UsableAddress,
  underlayDevices,
  usableAddresses,
} from "../../host/underlay/underlay-devices.ts";

/** The range of MTUs that the sleeve, weave's tunnel over UDP, supports (`datapath/native/wire.h`). */
const underlayMtuMin = 576;
const underlayMtuMax = 9_216;
/** The largest overlay MTU that is chosen automatically. It fits 9,000-byte jumbo frames, the size in common use. */
const autoMtuMax = 9_000 - tunnelBytes;

/** The MTU of bridge, TAP device and containers' interfaces. */
export function overlayMtuFor(asked: number | "auto", devices: readonly Pick<UnderlayDevice, "mtu">[]): number {
  if (asked !== "auto") return asked;
  if (devices.length === 0) return defaultMtu;
  const smallest = minOf(devices.map(({ mtu }) => mtu));
  return Math.min(autoMtuMax, Math.max(underlayMtuMin, smallest - tunnelBytes));
}

/**
 * Returns the size of the largest IP packet that the datapath sends or probes with: the largest MTU of the underlay's
 * interfaces. If none is known, returns the size that the overlay's frames need.
 */
export function probeCeilingFor(devices: readonly Pick<UnderlayDevice, "mtu">[], overlayMtu: number): number {
  const largest = devices.length === 0 ? overlayMtu + tunnelBytes : maxOf(devices.map(({ mtu }) => mtu));
  return Math.min(underlayMtuMax, Math.max(underlayMtuMin, largest));
}

interface UnderlayParts extends Pick<FeatureContext, "kernel" | "controllers"> {
  /** Advances when `peers` may have changed. */
  readonly overlay: Input<number>;
  /** Hosts and addresses that the user named. */
  readonly targets: readonly string[];
  /** Underlay addresses of the peers. */
  peers(): readonly string[];
  /** Called with the interfaces that lead to the targets and peers, whenever these interfaces may have changed. */
  changed(devices: readonly UnderlayDevice[]): void;
  /** Called with this host's addresses, whenever they may have changed. */
  addressesChanged(addresses: readonly UsableAddress[]): void;
}

/** The pause between two checks of the interfaces, which find a larger MTU. The datapath notices a smaller one itself. */
const pauseMs = 5_000;

/**
 * Finds this host's addresses and the interfaces that lead to its peers. Repeats that when the peers or the host's
 * network change.
 */
export function underlayOf(parts: UnderlayParts): Feature {
  const { kernel, controllers, overlay } = parts;
  const host = kernel.changes((changed) => changed.host);
  const destinations = derived(
    { overlay },
    () => [...new Set([...parts.peers(), ...parts.targets])].toSorted(),
    areSameItems,
  );
  const interfaces = controllers.add({
    name: "the list of interfaces used to reach other hosts",
    warningKind: "connections",
    inputs: { host, destinations },
    pauseMs,
    async apply({ destinations }) {
      const devices = await underlayDevices(destinations);
      if (devices.length > 0) parts.changed(devices);
    },
  });
  const addresses = controllers.add({
    name: "the list of this host's addresses",
    warningKind: "connections",
    inputs: { host },
    apply: async () => parts.addressesChanged(await usableAddresses()),
  });
  return {
    name: "underlay",
    begin() {
      void interfaces.start();
      return addresses.start();
    },
  };
}
