/** The state on which decisions depend: the mesh's shared state, and for each host the facts that only it knows. */
import type * as v from "valibot";
import type { PeerKey } from "../../base/host-id.ts";

/** A part of the snapshot that any host can read from its own copy of the mesh's records. */
export class SharedState<Value> {
  readonly name: string;
  /** Carries the type, and has no value. */
  declare readonly value?: Value;

  constructor(name: string) {
    this.name = name;
  }

  /** Binds the part to the function that reads it on this host. That function may use other parts. */
  from(read: (snapshot: Snapshot) => Value): SnapshotReading {
    return { part: this, read };
  }
}

/** A part of the snapshot that each host knows only about itself, and sends to others as JSON. */
export class HostFacts<Value> {
  /** The key in a host's response. */
  readonly name: string;
  /** Another host may lie, so the schema must set limits. */
  readonly schema: v.GenericSchema<unknown, Value>;
  /** The hosts that get these facts. A host that is confined to networks gets none. */
  readonly audience: "admins" | "members";

  constructor(name: string, schema: v.GenericSchema<unknown, Value>, audience: "admins" | "members" = "admins") {
    this.audience = audience;
    this.name = name;
    this.schema = schema;
  }

  /** Binds the part to the function that reads this host's own facts. */
  from(read: (snapshot: Snapshot) => Value): SnapshotReading {
    return { part: this, read };
  }
}

export type SnapshotPart = SharedState<unknown> | HostFacts<unknown>;

export interface SnapshotReading {
  readonly part: SnapshotPart;
  readonly read: (snapshot: Snapshot) => unknown;
}

/** Looks up a part. `host` is undefined for shared state. */
type Lookup = (part: SnapshotPart, host: PeerKey | undefined) => unknown;

/** An immutable view. The methods `with` and `withFacts` return a changed copy, in O(1). */
export class Snapshot {
  readonly #lookup: Lookup;

  constructor(lookup: Lookup) {
    this.#lookup = lookup;
  }

  get<Value>(part: SharedState<Value>): Value {
    return this.#lookup(part, undefined) as Value;
  }

  /** Returns undefined if the host has not reported these facts. A model must then answer `missingFacts`. */
  facts<Value>(host: PeerKey, part: HostFacts<Value>): Value | undefined {
    return this.#lookup(part, host) as Value | undefined;
  }

  with<Value>(part: SharedState<Value>, value: Value): Snapshot {
    return this.#replacing(part, undefined, value);
  }

  withFacts<Value>(host: PeerKey, part: HostFacts<Value>, value: Value | undefined): Snapshot {
    return this.#replacing(part, host, value);
  }

  #replacing(replaced: SnapshotPart, of: PeerKey | undefined, value: unknown): Snapshot {
    return new Snapshot((part, host) => (part === replaced && host === of ? value : this.#lookup(part, host)));
  }
}
