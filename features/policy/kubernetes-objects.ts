/**
 * Policy objects from the Kubernetes agent: all of them at first, then the changes.
 * Each object has a row in the router's store, written before the rules change. So a router that is killed comes back with the
 * policies that were in force.
 */
import type { PolicyRefusalsView } from "../../api/policy.ts";
import {
  objectKinds as kinds,
  type PolicyChanges,
  type PolicyObjects,
  type RefusedObject,
} from "../../api/policy-types.ts";
import { jsonIn } from "../../base/fields.ts";
import { type DurableWrite, type EventOutput, event } from "../../base/machine.ts";
import type { SqliteStore } from "../../base/store.ts";
import type { Objects } from "./objects/objects.ts";
import { nameIn, type ObjectsRead, readObjects } from "./objects/read-objects.ts";

export type PolicyStore = Pick<SqliteStore, "get" | "keys" | "write">;

/** Present once the agent sent objects, even if there were none. */
const knownKey = "policy/known";
const keyOf = (kind: keyof PolicyObjects, name: string) => `policy/${kind}/${name}`;

export class KubernetesObjects {
  readonly #objects: Objects;
  readonly #store: PolicyStore;
  readonly #tell: (event: EventOutput) => void;
  /** After a failed write the store lacks a change, so the next write has all objects. */
  #isStoreBehind = false;

  constructor(objects: Objects, store: PolicyStore, tell: (event: EventOutput) => void) {
    this.#objects = objects;
    this.#store = store;
    this.#tell = tell;
  }

  /** Reads the stored objects; false when the agent never sent any. */
  readStored(): boolean {
    if (this.#store.get(knownKey) === undefined) return false;
    const stored = (kind: keyof PolicyObjects) =>
      this.#store.keys(keyOf(kind, "")).map((key) => jsonIn(this.#store.get(key)));
    const { objects, refused } = readObjects(Object.fromEntries(kinds.map((kind) => [kind, stored(kind)])));
    for (const one of refused) this.#tell(refusalOf(one));
    this.#objects.replace(objects);
    return true;
  }

  replace({ objects, refused }: ObjectsRead): PolicyRefusalsView {
    const unenforced = this.#objects.replace(objects);
    this.#isStoreBehind = true;
    return this.#took([...refused, ...unenforced], []);
  }

  /** `refused`: changes that could not be read. */
  change(changes: PolicyChanges, refused: ObjectsRead["refused"]): PolicyRefusalsView {
    const { set, removed } = changes;
    const gone = kinds.flatMap((kind) => (removed[kind] ?? []).map((name) => keyOf(kind, name)));
    const isEmpty = gone.length + refused.length === 0 && kinds.every((kind) => (set[kind] ?? []).length === 0);
    if (isEmpty) return {};
    const unenforced = this.#objects.change(changes);
    // If an object cannot be read at all, its previous version stays in force and in the store.
    const rows = rowsOf(this.#objects.inForce(set));
    return this.#took([...refused, ...unenforced], [...gone.map(deletionOf), ...rows]);
  }

  #everything(): readonly DurableWrite[] {
    const rows = rowsOf(this.#objects.given());
    const kept = new Set(rows.map(({ key }) => key));
    const gone = kinds.flatMap((kind) => this.#store.keys(keyOf(kind, ""))).filter((key) => !kept.has(key));
    return [...gone.map(deletionOf), ...rows, { key: knownKey, value: new Uint8Array() }];
  }

  #took(refused: readonly RefusedObject[], writes: readonly DurableWrite[]): PolicyRefusalsView {
    try {
      this.#store.write(this.#isStoreBehind ? this.#everything() : writes);
      this.#isStoreBehind = false;
    } catch (error) {
      this.#isStoreBehind = true;
      this.#tell(event("warn", "policies-not-stored", { reason: (error as Error).message }));
    }
    for (const one of refused) this.#tell(refusalOf(one));
    return { refused };
  }
}

/** For the log. */
export function refusalOf({ kind, name, reason }: RefusedObject): EventOutput {
  return event("warn", "policy-object-refused", { kind, name, reason });
}

function rowsOf(objects: PolicyObjects): readonly DurableWrite[] {
  return kinds.flatMap((kind) =>
    (objects[kind] ?? []).map((one) => ({ key: keyOf(kind, nameIn(one)), value: Buffer.from(JSON.stringify(one)) })),
  );
}

function deletionOf(key: string): DurableWrite {
  return { key, value: undefined };
}
