/** The events that a large mesh goes through, one after another, and what each of them costs. */
import type { Millis } from "../../base/time.ts";
import type { Host } from "../simulation/host.ts";
import { LargeMesh, type LargeMeshOptions } from "./large-mesh.ts";
import { eject, refuses } from "./members.ts";
import { writeSettledDisks } from "./settled-disks.ts";

/** In the order in which they are played. */
export const eventNames = ["boot", "idle", "join", "grow", "fail", "reconnect", "eject"] as const;
export type EventName = (typeof eventNames)[number];

/** Bytes are counted for this time from the event on. It is two intervals of the pings on idle connections. */
const windowMs: Millis = 50_000;
/** Hosts that start "at once" start evenly within this time. */
const startWithinMs: Millis = 1_000;
/** Longer than hosts need to notice that an idle connection is dead. */
const partitionMs: Millis = 45_000;

export interface Measurement {
  readonly event: EventName;
  /** Virtual time from the event until all hosts agree. Infinity: they did not within `windowMs`. */
  readonly agreedMs: Millis;
  /** By the kind of message, the bytes that a running host sends in `windowMs` on average. */
  readonly bytesByKind: ReadonlyMap<string, number>;
}

export function bytesPerHost({ bytesByKind }: Measurement): number {
  return [...bytesByKind.values()].reduce((sum, bytes) => sum + bytes, 0);
}

export class MeasuredMesh {
  readonly mesh: LargeMesh;
  /** The number of hosts that were launched. Their indexes are below this number. */
  #launched: number;
  /** The number of hosts that `grow` adds and `fail` takes. */
  readonly #tenth: number;

  /** `options.hosts` are members, and switched off. So the first event must be `boot`. */
  constructor(options: LargeMeshOptions) {
    this.#launched = options.hosts;
    this.#tenth = Math.ceil(options.hosts / 10);
    this.mesh = new LargeMesh({ ...options, hosts: options.hosts + 1 + this.#tenth });
    writeSettledDisks(this.mesh, options.hosts, options.connectionLimit);
  }

  /** Plays the event, and the rest of `windowMs`. Only `idle` can be played more than once. */
  measure(event: EventName): Measurement {
    const { mesh } = this;
    if (event === "reconnect") {
      mesh.cut(isEven, true);
      mesh.run(partitionMs);
    }
    const began = mesh.time.now;
    mesh.network.sent.clear();
    const condition = this.#play(event);
    const isAgreed = mesh.until(condition, began + windowMs - mesh.time.now);
    const agreedMs = isAgreed ? mesh.time.now - began : Number.POSITIVE_INFINITY;
    mesh.run(began + windowMs - mesh.time.now);
    const hosts = mesh.running.length;
    const bytesByKind = new Map(Array.from(mesh.network.sent, ([kind, bytes]) => [kind, bytes / hosts]));
    return { event, agreedMs, bytesByKind };
  }

  /** Returns the condition that holds for every host when all agree. */
  #play(event: EventName): () => (host: Host) => boolean {
    const { mesh } = this;
    switch (event) {
      case "boot":
        mesh.startAll(0, this.#launched, startWithinMs);
        break;
      case "idle":
        break;
      case "join":
        mesh.host(this.#launched++).start();
        break;
      case "grow":
        mesh.startAll(this.#launched, this.#launched + this.#tenth, startWithinMs);
        this.#launched += this.#tenth;
        break;
      case "fail":
        for (const host of mesh.running.slice(-this.#tenth)) host.powerCut(false);
        break;
      case "reconnect":
        mesh.cut(isEven, false);
        break;
      case "eject": {
        const ejected = mesh.running.at(-1) as Host;
        eject(mesh.host(0), ejected);
        return () => (host) => host === ejected || refuses(host, ejected);
      }
    }
    return () => mesh.converged();
  }
}

function isEven(index: number): boolean {
  return index % 2 === 0;
}
