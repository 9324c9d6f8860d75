/**
 * The settings that a host announces in the handshake of a session. They stay encoded in the init and the reply, so
 * that the handshake's transcript, which authenticates them, also covers fields that the receiver does not know.
 */
import { decodeSafely, plain } from "../base/bytes.ts";
import { weave_session as wire } from "../base/generated/datapath.js";
import { encodeAs } from "../base/wire-fields.ts";
import type { FastPathOffer } from "./fast-path-types.ts";

export interface SessionSettings {
  /** The largest packet that the sender accepts, 576 to 65,535 bytes. Undefined if it is unknown. */
  readonly overlayMtu: number | undefined;
  /** The sender forwards unicast traffic of other hosts. */
  readonly relays: boolean;
  /** The sender's fast path offer. Undefined if the sender has no fast path. */
  readonly fastPath: FastPathOffer | undefined;
  /** The sender's X25519 share of the long-term key that the two hosts share (crypto/pair-keys.ts). */
  readonly pairShare?: Uint8Array;
  /** Whether the sender keeps the session without traffic, so that the receiver does not close it (kept-paths.ts). */
  readonly keepsPath?: boolean;
}

const overlayMtuMin = 576;
const overlayMtuMax = 65_535;

export function encodeSettings({ relays, fastPath, ...others }: SessionSettings): Uint8Array {
  const tunnels = fastPath?.hostAddress === undefined ? undefined : fastPath.tunnelAddresses;
  return encodeAs(wire.Settings, { ...others, relayOff: !relays, fastPath: fastPath && { ...fastPath, tunnels } });
}

/** Decodes a peer's settings, or returns undefined if they are malformed. An MTU out of range counts as unknown. */
export function decodeSettings(bytes: Uint8Array): SessionSettings | undefined {
  const decoded = decodeSafely(bytes, (input) => wire.Settings.decode(input));
  if (!decoded.ok) return undefined;
  const { overlayMtu, relayOff, fastPath, pairShare, keepsPath } = decoded.value;
  return {
    overlayMtu: overlayMtu >= overlayMtuMin && overlayMtu <= overlayMtuMax ? overlayMtu : undefined,
    relays: !relayOff,
    fastPath: fastPath ? offerFromWire(fastPath) : undefined,
    ...(pairShare.length === 32 && { pairShare: plain(pairShare) }),
    ...(keepsPath && { keepsPath }),
  };
}

function offerFromWire({ consents, port, hostAddress, tunnels }: wire.FastPath.$Properties): FastPathOffer {
  const offer = { consents: consents ?? false, port: port ?? 0 };
  if (!hostAddress) return offer;
  if (!tunnels) return { ...offer, hostAddress };
  const tunnelAddresses = { vxlan: tunnels.vxlan || undefined, ipip: tunnels.ipip || undefined };
  return { ...offer, hostAddress, tunnelAddresses };
}
