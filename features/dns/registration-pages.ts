/**
 * This host's registrations, in the pages that it shares with the mesh: after one change among thousands it shares a few dozen of them
 * again, not all.
 */
import * as v from "valibot";
import { wholeNumber } from "../../api/schema.ts";
import { hashOf } from "../../base/bytes.ts";
import { parseIp } from "../../base/ip.ts";
import { SharedValue, validItems } from "../shared-value.ts";
import { addressesMax, isService, nameOf, ownerPattern, type Registration, servicesMax } from "./registration.ts";

type Identity = Pick<Registration, "owner" | "name" | "network">;

/** The target number of registrations in a page: about six kilobytes. */
const pageSize = 64;

const registrationsMax = 4 * pageSize;

const Item = v.object({
  owner: v.pipe(v.string(), v.regex(ownerPattern)),
  name: v.pipe(
    v.string(),
    v.check((name) => nameOf(name) === name),
  ),
  network: wholeNumber(0, 0xffff),
  addresses: v.pipe(
    v.array(
      v.pipe(
        v.string(),
        v.check((text) => parseIp(text) === text),
      ),
    ),
    v.maxLength(addressesMax),
  ),
  services: v.pipe(v.record(v.pipe(v.string(), v.check(isService)), wholeNumber(1, 65_535)), v.maxEntries(servicesMax)),
  alias: v.exactOptional(v.literal(true)),
  manual: v.exactOptional(v.literal(true)),
  unhealthy: v.exactOptional(v.literal(true)),
});

export const namePages = new SharedValue({
  name: "KEY/names/NUMBER",
  schema: validItems<Registration>(Item, registrationsMax),
  toJson: (page) => (page.length === 0 ? undefined : page),
  isWithin: (page, networks) => page.every(({ network }) => networks.some(({ number }) => number === network)),
});

export class RegistrationPages {
  /** Always a power of two; each by owner, name and network. */
  #pages: Map<string, Registration>[] = [new Map()];
  readonly #changed = new Set<number>();
  /** The number of registrations by owner. */
  readonly #counts = new Map<string, number>();
  #size = 0;

  hasOwner(owner: string): boolean {
    return this.#counts.has(owner);
  }

  get(registration: Identity): Registration | undefined {
    const key = keyOf(registration);
    return this.#pages[this.#pageOf(key)]?.get(key);
  }

  *values(): Iterable<Registration> {
    for (const page of this.#pages) yield* page.values();
  }

  set(registration: Registration): void {
    this.delete(registration);
    this.#put(registration);
    this.#count(registration.owner, 1);
    if (this.#size > pageSize * this.#pages.length) this.#divide(2 * this.#pages.length);
  }

  delete(registration: Identity): void {
    const key = keyOf(registration);
    const page = this.#pageOf(key);
    if (this.#pages[page]?.delete(key) !== true) return;
    this.#changed.add(page);
    this.#size--;
    this.#count(registration.owner, -1);
    // Shrink late, so that a few additions and removals do not republish all pages.
    if (4 * this.#size < pageSize * this.#pages.length && this.#pages.length > 1) this.#divide(this.#pages.length / 2);
  }

  /** Marks a page that was published earlier as changed, so that it is published again or withdrawn. */
  recall(number: number): void {
    this.#changed.add(number);
  }

  /** The pages that changed since the last call, by number; undefined: the page is empty. */
  takeChanged(): ReadonlyMap<number, Uint8Array | undefined> {
    const changed = [...this.#changed].map((number): [number, Uint8Array | undefined] => {
      const page = [...(this.#pages[number]?.values() ?? [])];
      return [number, namePages.write(page)];
    });
    this.#changed.clear();
    return new Map(changed);
  }

  #count(owner: string, change: number): void {
    const count = (this.#counts.get(owner) ?? 0) + change;
    if (count === 0) this.#counts.delete(owner);
    else this.#counts.set(owner, count);
  }

  #put(registration: Registration): void {
    const key = keyOf(registration);
    const page = this.#pageOf(key);
    this.#pages[page]?.set(key, registration);
    this.#changed.add(page);
    this.#size++;
  }

  #divide(pages: number): void {
    const all = [...this.values()];
    for (let page = 0; page < Math.max(pages, this.#pages.length); page++) this.#changed.add(page);
    this.#pages = Array.from({ length: pages }, () => new Map());
    this.#size = 0;
    for (const one of all) this.#put(one);
  }

  #pageOf(key: string): number {
    return hashOf(key) % this.#pages.length;
  }
}

function keyOf({ owner, name, network }: Identity): string {
  return `${owner} ${name} ${network}`;
}
