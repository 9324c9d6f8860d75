/**
 * The targets that a router keeps over a restart, and at which of them an ejected host answered last. The router still dials
 * those, because the ejection may be taken back and a new host may get the address, but it does not report their failures.
 */

import type { PeerKey } from "../../base/host-id.ts";
import type { DurableState, PersistOutput } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import type { MeshDeps } from "../mesh-types.ts";
import { decodeTargetList, encodeTargetList } from "../wire.ts";
import type { ConnectionMaker } from "./connection-maker.ts";

/** Durable: the addresses that the user asked us to connect to. */
const targetsKey = "mesh/targets";
const ejectedKey = "mesh/ejected-targets";
const none = new Uint8Array(0);

export class StoredTargets {
  readonly #deps: Pick<MeshDeps, "durable" | "members">;
  readonly #maker: ConnectionMaker;
  ejected: ReadonlySet<string>;

  constructor(deps: Pick<MeshDeps, "durable" | "members">, maker: ConnectionMaker) {
    this.#deps = deps;
    this.#maker = maker;
    this.ejected = new Set(listAt(deps.durable, ejectedKey));
  }

  /** `given`: the targets of this launch. */
  start(now: Millis, given: readonly string[]): void {
    for (const target of [...given, ...listAt(this.#deps.durable, targetsKey)]) this.#maker.addTarget(now, target);
  }

  connect(now: Millis, targets: readonly string[], replace: boolean): readonly PersistOutput[] {
    if (replace) for (const known of this.#maker.targets) if (!targets.includes(known)) this.#maker.forget(known);
    for (const target of targets) this.#maker.addTarget(now, target);
    return [stored(targetsKey, this.#maker.targets), ...this.review()];
  }

  forget(targets: readonly string[]): readonly PersistOutput[] {
    for (const target of targets) this.#maker.forget(target);
    return [stored(targetsKey, this.#maker.targets), ...this.review()];
  }

  /** Call it when members changed, and when a host answered at a target. */
  review(): readonly PersistOutput[] {
    const isEjected = (peer: PeerKey) => this.#deps.members.whyRefuse(peer, none) === "ejected";
    const ejected = this.#maker.destinations.flatMap(({ target, peer }) =>
      target !== undefined && (peer === undefined ? this.ejected.has(target) : isEjected(peer)) ? [target] : [],
    );
    if (ejected.length === this.ejected.size && ejected.every((target) => this.ejected.has(target))) return [];
    this.ejected = new Set(ejected);
    return [stored(ejectedKey, ejected)];
  }
}

function listAt(durable: DurableState, key: string): readonly string[] {
  const list = decodeTargetList(durable.get(key) ?? none);
  return list.ok ? list.value : [];
}

function stored(key: string, targets: readonly string[]): PersistOutput {
  return { kind: "persist", writes: [{ key, value: encodeTargetList(targets) }] };
}
