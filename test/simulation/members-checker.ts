/**
 * Rules of membership. At any time: hosts with the same records show the same members, and a host that knows of an
 * ejection has no connection and no session with that key. When the mesh has settled: all hosts show the members that
 * the operator wanted. `ring-checker.ts` checks that the addresses of ejected hosts returned.
 */
import type { PeerKey } from "../../base/host-id.ts";
import type { Millis } from "../../base/time.ts";
import { membersKindName } from "../../mesh/members/statement.ts";
import type { Host } from "./host.ts";
import { type Operator, shownOn } from "./operator.ts";
import type { World } from "./world.ts";

/** Also the time that a router has to remove sessions from its datapath process. */
const lookEveryMs: Millis = 2_000;
/** From the operator's last command until the mesh has settled. */
const settleMs: Millis = 30_000;
const operatorDoneWithinMs: Millis = 90_000;

export class MembersChecker {
  readonly #world: World;
  readonly #operator: Operator;
  /** Sessions with ejected hosts at the last check. */
  #lingering: ReadonlySet<string> = new Set();

  constructor(world: World, operator: Operator) {
    this.#world = world;
    this.#operator = operator;
    const look = () => {
      this.#checkAgreement();
      this.#checkEjections();
      world.time.after(lookEveryMs, look);
    };
    world.time.after(lookEveryMs / 2, look);
  }

  /** Runs on until the operator's commands had time to take effect. */
  checkSettled(): void {
    const world = this.#world;
    // An admin begins to take the addresses of an ejected host only after their grace period.
    const taken = [...this.#operator.ejections].filter(([peer]) => world.takenOver.has(peer));
    const graceMs =
      1_000 * Math.max(0, ...taken.map(([, { releaseSeconds, skippedMs }]) => releaseSeconds - skippedMs / 1_000));
    const end = world.time.now + graceMs + operatorDoneWithinMs;
    while (world.time.now < Math.min(end, this.#operator.busyAt + graceMs + settleMs))
      world.time.runUntil(world.time.now + 500);
    if (world.time.now >= end) world.violate("the operator's commands have no lasting effect");
    const ejected = [...this.#operator.ejections].filter(([, { isUndone }]) => !isUndone);
    for (const host of world.runningHosts) {
      for (const { identity, name } of world.runningHosts) {
        const state = shownOn(host, identity.key)?.state ?? "unknown";
        if (state === "removed" || state === "unknown") world.violate(`${host.name} shows ${name} as ${state}`);
      }
      for (const [peer, ejection] of ejected)
        if (shownOn(host, peer)?.state !== "removed")
          world.violate(`${host.name} does not know that ${ejection.host.name} is ejected`);
    }
  }

  #checkAgreement(): void {
    const byRecords = new Map<string, Host>();
    for (const host of this.#world.hosts.filter(isIdle)) {
      const records = [...host.disk.keys(`${membersKindName}/`)].toSorted().join();
      const other = byRecords.get(records);
      if (!other) byRecords.set(records, host);
      else if (membersOn(host) !== membersOn(other))
        this.#world.violate(`${host.name} and ${other.name} have the same records and show different members`);
    }
  }

  #checkEjections(): void {
    const world = this.#world;
    const lingering = new Set<string>();
    for (const host of world.hosts) {
      const known = [...this.#operator.ejections].filter(([peer]) => shownOn(host, peer)?.state === "removed");
      const neighbours = known.length > 0 ? neighboursOf(host) : [];
      for (const [peer, { host: ejected }] of known) {
        const knows = `${host.name} knows that ${ejected.name} is ejected`;
        if (neighbours.includes(peer)) world.violate(`${knows}, and is connected to it`);
        if (ejected.identity.key !== peer || !isIdle(host) || !host.twin.accepts(ejected.twin)) continue;
        const session = `${host.index} ${host.launches} ${peer}`;
        if (this.#lingering.has(session)) world.violate(`${knows}, and keeps a session with it`);
        lingering.add(session);
      }
    }
    this.#lingering = lingering;
  }
}

/** The disk and the datapath process have all that the router decided. */
export function isIdle(host: Host): boolean {
  return host.running && !host.stopped && host.waitingInputs + host.waitingOutputs + host.disk.pendingBatches === 0;
}

function membersOn({ members }: Host): string {
  return members
    .map(({ peer, state, by }) => `${peer} ${state} ${by}`)
    .toSorted()
    .join();
}

function neighboursOf({ router }: Host): readonly (PeerKey | undefined)[] {
  return (router?.status().mesh.connections ?? [])
    .filter(({ state }) => state === "established")
    .map(({ peer }) => peer);
}
