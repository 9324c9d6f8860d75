/**
 * Listens where a router decides whether a broadcast is news: whatever the topology is, one memory takes each broadcast
 * for news once. The one place where the simulator looks inside; from outside a delivery has no name.
 */
import { toHex } from "../../base/bytes.ts";
import type { Millis } from "../../base/time.ts";
import { SeenMessages } from "../../gossip/seen-messages.ts";

type Asked = Parameters<SeenMessages["admit"]>;

/**
 * Runs `body`, and calls `twice` for each broadcast that a router accepts a second time. A router remembers a broadcast
 * for two minutes, and no real connection holds one for longer. A simulated one does when the clocks skip the hours of an
 * outage, so only repeats with the same `skippedMs` count.
 */
export function tapped<T>(twice: (broadcast: string) => void, skippedMs: () => Millis, body: () => T): T {
  const seen = new WeakMap<SeenMessages, Map<string, Millis>>();
  const held = Object.getOwnPropertyDescriptor(SeenMessages.prototype, "admit");
  const admit = held?.value as (this: SeenMessages, ...asked: Asked) => ReturnType<SeenMessages["admit"]>;
  SeenMessages.prototype.admit = function admitOnce(...asked: Asked) {
    const broadcast = toHex(asked[1]);
    const isNew = admit.apply(this, asked);
    if (!isNew) return false;
    const broadcasts = seen.get(this) ?? new Map();
    seen.set(this, broadcasts);
    if (broadcasts.get(broadcast) === skippedMs()) twice(broadcast);
    broadcasts.set(broadcast, skippedMs());
    return true;
  };
  try {
    return body();
  } finally {
    if (held) Object.defineProperty(SeenMessages.prototype, "admit", held);
  }
}
