/** The events that every host reports when the state of a host changes. */

import type { PeerKey } from "../../base/host-id.ts";
import { type EventOutput, event } from "../../base/machine.ts";
import type { MemberRecord, Membership, Standing } from "./membership.ts";
import { isAboutHost } from "./statement.ts";

/** Records older than this cause no events, because a host that joins receives the whole history of the mesh. */
const recentSeconds = 3_600;

export class MemberEvents {
  /** The last seen state of each host. Hosts in the state `unknown` have no entry. */
  readonly #states = new Map<PeerKey, Standing["state"]>();

  /** `membership` is the state that was loaded from disk. It causes no events, because it was reported before. */
  constructor(membership: Membership | undefined) {
    if (membership) for (const peer of membership.hosts()) this.#note(peer, membership.standingOf(peer));
  }

  /** Returns the events for the state changes that the `added` records caused. `seconds` is the current Unix time. */
  after(membership: Membership, added: readonly MemberRecord[], seconds: number): readonly EventOutput[] {
    return added.flatMap(({ value }) => {
      if (!isAboutHost(value)) return [];
      const { peer, name, at } = value;
      const before = this.#states.get(peer) ?? "unknown";
      const standing = membership.standingOf(peer);
      this.#note(peer, standing);
      const { state, proof } = standing;
      if (state === before || at + recentSeconds < seconds) return [];
      const byPhrase = { peer, name, by: "recovery phrase" };
      if (state === "admin") return event("warn", "admin-appointed", byPhrase);
      const events = before === "admin" ? [event("warn", "admin-demoted", byPhrase)] : [];
      const facts = { peer, name, by: membership.nameOf(proof.at(-1)?.author ?? peer) };
      if (state === "removed") events.push(event("warn", "host-removed", facts));
      else if (membership.hasLeft(peer)) events.push(event("info", "host-left", facts));
      else if (state === "member" && before !== "admin") events.push(event("info", "host-admitted", facts));
      return events;
    });
  }

  forget(peer: PeerKey): void {
    this.#states.delete(peer);
  }

  #note(peer: PeerKey, { state }: Standing): void {
    if (state === "unknown") this.#states.delete(peer);
    else this.#states.set(peer, state);
  }
}
