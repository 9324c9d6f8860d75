/** Relayed traffic in `weave status datapath`. Undefined: there is none. */
import { hostLabel } from "../api/host-label.ts";
import type { DatapathView } from "../api/status.ts";
import { bytes, rate } from "./render.ts";

const hostsShown = 3;

/**
 * The traffic that this host relays, most first.
 * @example "at most 100.0 Mbit/s; for h1 3.4M, 12.0 Mbit/s now"
 */
export function relayingText({ peers, relayKbits }: DatapathView): string | undefined {
  const allowed =
    relayKbits === 0 ? "off" : typeof relayKbits === "number" ? `at most ${rate(relayKbits * 125)}` : undefined;
  const served = peers
    .map((one) => ({ ...one, total: one.relayedForBytes, now: one.relayedForBytesPerSecond }))
    .filter(({ total }) => total > 0)
    .sort((a, b) => b.now - a.now || b.total - a.total)
    .map(({ id, name, total, now }) => `for ${hostLabel({ id, name })} ${bytes(total)}, ${rate(now)} now`);
  const parts = [allowed, listed(served)].filter((part) => part !== undefined);
  return parts.length === 0 ? undefined : parts.join("; ");
}

function listed(items: readonly string[]): string | undefined {
  if (items.length === 0) return undefined;
  const more = items.length - hostsShown;
  return [...items.slice(0, hostsShown), ...(more > 0 ? [`and ${more} more`] : [])].join("; ");
}
