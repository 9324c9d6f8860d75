/**
 * Receives policy objects from the Kubernetes agent: first all of them, then incremental changes. Each object is
 * written to the router's store before the rules change. So a router that is killed restarts with the policies that
 * were in force.
 */
import type { PolicyRefusalsView } from "../../api/policy.ts";
import {
  objectKinds as kinds,
  type PolicyChanges,
  type PolicyObjects,
  type RefusedObject,
} from "../../api/policy-types.ts";
import { jsonIn } from "../../base/json/values.ts";
import { type DurableWrite, type EventOutput, event } from "../../base/machine.ts";
import type { SqliteStore } from "../../base/store.ts";
import type { Objects } from "./objects/objects.ts";
import { nameIn, type ObjectsRead, readObjects } from "./objects/read-objects.ts";

export type PolicyStore = Pick<SqliteStore, "get" | "keys" | "write">;

/** The store key that exists once the Kubernetes agent has sent its objects, even if there were none. */
const knownKey = "policy/known";
const keyOf = (kind: keyof PolicyObjects, name: string) => `policy/${kind}/${name}`;

export class KubernetesObjects {
  readonly #objects: Objects;
  readonly #store: PolicyStore;
  readonly #tell: (event: EventOutput) => void;
  /** Whether the store lacks a change, as after a failed write. The next write then includes all objects. */
  #isStoreBehind = false;

  constructor(objects: Objects, store: PolicyStore, tell: (event: EventOutput) => void) {
    this.#objects = objects;
    this.#store = store;
    this.#tell = tell;
  }

  /** Loads the objects from the store. Returns false if the Kubernetes agent has never sent any. */
  readStored(): boolean {
    if (this.#store.get(knownKey) === undefined) return false;
    const stored = (kind: keyof PolicyObjects) =>
      this.#store.keys(keyOf(kind, "")).map((key) => jsonIn(this.#store.get(key)));
    const { objects, refused } = readObjects(Object.fromEntries(kinds.map((kind) => [kind, stored(kind)])));
    for (const object of refused) this.#tell(refusedObjectEvent(object));
    this.#objects.replace(objects);
    return true;
  }

  replace({ objects, refused }: ObjectsRead): PolicyRefusalsView {
    const unenforced = this.#objects.replace(objects);
    this.#isStoreBehind = true;
    return this.#took([...refused, ...unenforced], []);
  }

  /** Applies and stores incremental changes. `refused` lists the objects of the request that could not be parsed. */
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

  /** Empties the store, as if the agent had never sent objects. */
  forget(): void {
    const rows = kinds.flatMap((kind) => this.#store.keys(keyOf(kind, "")));
    this.#store.write([...rows, knownKey].map(deletionOf));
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
    for (const object of refused) this.#tell(refusedObjectEvent(object));
    return { refused };
  }
}

/** Builds the log event for a refused object. */
export function refusedObjectEvent({ kind, name, reason }: RefusedObject): EventOutput {
  return event("warn", "policy-object-refused", { kind, name, reason });
}

function rowsOf(objects: PolicyObjects): readonly DurableWrite[] {
  return kinds.flatMap((kind) =>
    (objects[kind] ?? []).map((object) => ({
      key: keyOf(kind, nameIn(object)),
      value: Buffer.from(JSON.stringify(object)),
    })),
  );
}

function deletionOf(key: string): DurableWrite {
  return { key, value: undefined };
}
