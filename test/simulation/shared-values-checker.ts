/**
 * Hosts share values with the whole mesh and withdraw them, some under names that all write, some under their own. In the end
 * all hosts of a component have the same values, and the last one that each host shared after the faults is among them.
 */
import { utf8Encode } from "../../base/bytes.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { randomBelow } from "../../base/random.ts";
import type { Millis } from "../../base/time.ts";
import type { Host } from "./host.ts";
import { componentsOf, repairedMs } from "./topology-checker.ts";
import type { World } from "./world.ts";

const tellEveryMs: Millis = 1_500;
const lookEveryMs: Millis = 1_000;
const commonNames = 3;
/** One of so many is taken back. */
const withdrawnOf = 4;

export class SharedValuesChecker {
  readonly #world: World;
  /** Each host's last confirmed value under its own name since faults stopped. */
  readonly #last = new Map<PeerKey, string>();
  /** Each host's later value, if it got no reply. The router may have stored it just before it was stopped. */
  readonly #unanswered = new Map<PeerKey, string>();
  #told = 0;
  #toldAt: Millis = 0;

  constructor(world: World) {
    this.#world = world;
  }

  /** Now and then until `end`, one host at a time. */
  keepTelling(end: Millis): void {
    const world = this.#world;
    // The name is part of the seed: with another one every seed plays another run.
    const random = world.random("notices");
    const tell = () => {
      const host = world.host(randomBelow(random, world.hosts.length));
      const common = randomBelow(random, 2 * commonNames);
      const isWithdrawn = randomBelow(random, withdrawnOf) === 0;
      if (host.running && !host.leaving)
        this.#tell(host, common < commonNames ? `common/${common}` : undefined, isWithdrawn);
      if (world.time.now < end) world.time.after(tellEveryMs, tell);
    };
    world.time.after(tellEveryMs, tell);
  }

  #tell(host: Host, common: string | undefined, isWithdrawn: boolean): void {
    const { key } = host.identity;
    const name = common ?? `${key}/own`;
    this.#toldAt = this.#world.time.now;
    const text = isWithdrawn ? undefined : `${this.#told++}`;
    const value = text === undefined ? undefined : utf8Encode(text);
    if (common === undefined) this.#unanswered.set(key, shownAs(name, value));
    host.request({ kind: "share", name, value }, (reply) => {
      if (this.#unanswered.get(key) === shownAs(name, value)) this.#unanswered.delete(key);
      // The values of a confined host leave as soon as hosts learn of the confinement, which may be later.
      const mayLeave = this.#world.operator.confinements.isInForce(host);
      if (common === undefined && reply.ok && this.#world.healed && !mayLeave)
        this.#last.set(key, shownAs(name, value));
    });
  }

  /** A host that missed a broadcast learns the value by anti-entropy. */
  check(): void {
    const world = this.#world;
    const end = Math.max(this.#toldAt, world.linksChangedAt) + repairedMs;
    while (world.time.now < end && this.#wrong().length > 0) world.time.runUntil(world.time.now + lookEveryMs);
    for (const rule of this.#wrong()) world.violate(rule);
  }

  #wrong(): readonly string[] {
    return [...componentsOf(this.#world)].flatMap(([host, component]) => {
      const here = valuesOf(host);
      const last = this.#last.get(host.identity.key);
      const isKept = here.some((text) => text === last || text === this.#unanswered.get(host.identity.key));
      const [other] = component.filter((one) => valuesOf(one).join() !== here.join());
      return [
        ...(last === undefined || isKept ? [] : [`${host.name} forgot its value ${last}`]),
        ...(other === undefined ? [] : [`${host.name} and ${other.name} have different values`]),
      ];
    });
  }
}

function valuesOf({ router }: Host): readonly string[] {
  return [...(router?.values.all() ?? [])].map(([name, value]) => shownAs(name, value)).sort();
}

function shownAs(name: string, value: Uint8Array | undefined): string {
  return `${name}=${value?.join(" ") ?? "withdrawn"}`;
}
