/**
 * Destinations of the connection maker, and their back-off after a failure. A destination is a target (an address that
 * the user gave), a peer from the topology, or an address to which a peer at its connection limit referred us.
 */

import type { Endpoint } from "../../base/address.ts";
import { type DialTarget, isTunnel } from "../../base/dial-target.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { familyOf, isIp } from "../../base/ip.ts";
import { type Millis, never } from "../../base/time.ts";
import type { ConnectionEnd } from "./connection.ts";

export interface DialDestination {
  /** The name or address as the user wrote it. Undefined if the destination is not a target. */
  readonly target: string | undefined;
  /** The peer that is expected at this destination, or that answered there. */
  peer: PeerKey | undefined;
  state: "waiting" | "resolving" | "dialing" | "connected";
  candidates: readonly DialTarget[];
  /** How many of the first `candidates` are the target's own addresses. The remaining candidates come from `metAt`. */
  ownCandidates: number;
  nextCandidate: number;
  dialing: Endpoint | undefined;
  /** Where the peer was last connected, and the addresses that it announced then. */
  metAt: readonly Endpoint[];
  failures: number;
  /** The number of consecutive refusals by a peer at its connection limit, while this host had other neighbours. */
  refusals: number;
  /** The number of links that the peer had when it was last checked for a vacancy, or at the last failure. */
  lastDegree: number;
  /**
   * The number of consecutive failures that only the user can fix. They have a back-off of their own, which would grow
   * too long if it also counted the many quick retries of a network outage (`failures`).
   */
  userErrors: number;
  dueAt: Millis;
  eagerSince: Millis;
  connectedAt: Millis;
  /** Whether the expected peer has ever proved its identity at this destination. */
  hasAnswered: boolean;
  /** Whether the dial returns to the peer's first address, so that its connection wins over any other. */
  isPreferred?: boolean;
  lastEnd: ConnectionEnd | undefined;
  lastEndAt: Millis;
}

export function destination(
  now: Millis,
  target: string | undefined,
  peer: PeerKey | undefined,
  dueAt: Millis,
): DialDestination {
  return {
    target,
    peer,
    state: "waiting",
    candidates: [],
    ownCandidates: 0,
    nextCandidate: 0,
    dialing: undefined,
    metAt: [],
    failures: 0,
    refusals: 0,
    lastDegree: 0,
    userErrors: 0,
    dueAt,
    eagerSince: now,
    connectedAt: never,
    hasAnswered: false,
    lastEnd: undefined,
    lastEndAt: now,
  };
}

/** Whether `host` is an IP address, and so needs no DNS lookup. */
export function isLiteral(host: string): boolean {
  return familyOf(host) === "IPv6" || isIp(host);
}

/**
 * Returns the rank of a dial, which becomes the first byte of the connection's nonce. Of two connections to a peer,
 * both ends keep the one with the lower nonce, so a lower rank wins. A token has addresses of both IP families, and
 * with fully random nonces it would be chance which family two hosts end up using.
 */
export function rankOf({ isPreferred }: DialDestination, endpoint: DialTarget): number {
  if (isPreferred) return 0;
  if (isTunnel(endpoint)) return 3;
  return familyOf(endpoint.host) === "IPv6" ? 2 : 1;
}

const userActionCodes: ReadonlySet<string> = new Set([
  "self",
  "wrong-password",
  "no-common-version",
  "other-mesh",
  "other-range",
  "other-mode",
  "duplicate-id",
  "cloned-identity",
  "not-a-member",
  "invitation-invalid",
  "invitation-expired",
  "removed",
  "tunnel-refused",
]);

/** Whether the peer is at its connection limit or does not need the connection. Both are normal in a large mesh. */
export function isPeerFull(end: ConnectionEnd | undefined): boolean {
  return end?.code === "connection-limit" || end?.code === "not-needed";
}

/** Whether the connection ended for a reason that only the user can fix, such as a wrong password. */
export function needsUserAction(end: ConnectionEnd): boolean {
  return userActionCodes.has(end.code);
}

interface Backoff {
  readonly firstMs: Millis;
  readonly maxMs: Millis;
}

/**
 * A destination is retried quickly for this time after it was added or lost, so that the end of a network outage is
 * noticed within seconds.
 */
const eagerForMs = 600_000;
const eager: Backoff = { firstMs: 500, maxMs: 2_000 };
const slow: Backoff = { firstMs: 2_000, maxMs: 30_000 };
const afterUserError: Backoff = { firstMs: 2_000, maxMs: 60_000 };
/**
 * The back-off after `cloned-identity`, which means that two running hosts have the same identity. Both are then
 * fenced: they assign no addresses (fence.ts). Each dial renews the fences, so the next must come before they lift.
 */
const asTwin: Backoff = { firstMs: 2_000, maxMs: 2_500 };
const forUnknownPeer: Backoff = { firstMs: 500, maxMs: 60_000 };
/**
 * The longest back-off for a peer that is reachable through other peers. The back-off grows with the time for which
 * dials have failed, because some dials will never succeed, such as those between two hosts behind NATs.
 */
const reachableBackoffMsMax = 900_000;
export const forFullPeer: Backoff = { firstMs: 5_000, maxMs: 300_000 };
/**
 * The back-off for a target at its connection limit. It is long because all hosts of a large mesh have the same few
 * targets, which would get the retries of them all. The target is dialled at once when no route leads to it any more.
 */
const forFullTarget: Backoff = { firstMs: 120_000, maxMs: 300_000 };

/**
 * Returns how long to wait after a failure: exponential back-off with jitter. `isUnknown` is true if the peer never
 * answered this host, and `isReached` if a route leads to the peer. `fraction` is uniform in [0, 1).
 */
export function retryDelayMs(
  now: Millis,
  destination: DialDestination,
  { isUnknown, isReached }: { readonly isUnknown: boolean; readonly isReached: boolean },
  fraction: number,
): Millis {
  if (destination.lastEnd?.code === "cloned-identity") return dialBackoffMs(destination.userErrors, fraction, asTwin);
  if (destination.refusals > 0)
    return dialBackoffMs(
      destination.refusals,
      fraction,
      destination.target !== undefined && isReached ? forFullTarget : forFullPeer,
    );
  if (destination.userErrors > 0) return dialBackoffMs(destination.userErrors, fraction, afterUserError);
  const waitedMs = now - destination.eagerSince;
  if (!isUnknown && waitedMs < eagerForMs) return dialBackoffMs(destination.failures, fraction, eager);
  const { firstMs, maxMs } = isUnknown ? forUnknownPeer : slow;
  const futileMs = isReached ? Math.min(reachableBackoffMsMax, waitedMs / 3) : 0;
  return dialBackoffMs(destination.failures, fraction, { firstMs, maxMs: Math.max(maxMs, futileMs) });
}

/** Whether the destination is in a long back-off that is justified only while other peers provide a route to it. */
export function restsWhileReached(now: Millis, destination: DialDestination): boolean {
  if (destination.state !== "waiting") return false;
  return isPeerFull(destination.lastEnd)
    ? destination.target !== undefined
    : destination.dueAt - now > 1.5 * forUnknownPeer.maxMs;
}

/**
 * Returns the time limit of the next dial, which cannot depend on the round trip, because that is not known yet. Most
 * limits are short, so that a dead address does not delay the next address. Every fourth attempt gets enough time for
 * the slowest link.
 */
export function dialLimitMs({ failures }: DialDestination): Millis {
  return failures % 4 === 1 ? 9_000 : 3_000;
}

const growth = 1.5;

/**
 * Returns the delay after `failures` (1 or more) consecutive failures. It is uniform in [i/2, 3i/2), where the interval
 * i is `firstMs` x 1.5^(failures - 1), but at most `maxMs`.
 */
export function dialBackoffMs(failures: number, fraction: number, backoff: Backoff): Millis {
  const interval = Math.min(backoff.maxMs, backoff.firstMs * growth ** Math.max(0, failures - 1));
  return interval * (0.5 + fraction);
}
