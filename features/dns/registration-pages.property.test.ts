/** A host that reads all changed pages has all registrations; and a small change shares little. */

import fc from "fast-check";
import { expect, test } from "vitest";
import type { Registration } from "./registration.ts";
import { namePages, RegistrationPages } from "./registration-pages.ts";

const readPage = (value: Uint8Array | undefined) => namePages.read(value) ?? [];
const registration = (owner: number, name = "n.w"): Registration => ({
  owner: `c${owner}`,
  name,
  network: owner % 3,
  addresses: [`10.32.${owner >> 8}.${owner & 255}`],
  services: { "_http._tcp": 80 },
});
const shown = (registrations: Iterable<Registration>) =>
  [...registrations].map((one) => JSON.stringify(one)).toSorted();

class Listener {
  readonly pages = new Map<number, readonly Registration[]>();

  hear(changed: ReadonlyMap<number, Uint8Array | undefined>): void {
    for (const [page, value] of changed) this.pages.set(page, readPage(value));
  }
}

const aChange = fc.record({
  kind: fc.constantFrom("set", "delete"),
  first: fc.nat(300),
  count: fc.constantFrom(1, 1, 150),
  isHeard: fc.boolean(),
});

test("pages that changed are all that others need", () => {
  fc.assert(
    fc.property(fc.array(aChange, { maxLength: 20 }), (changes) => {
      const [own, listener, due] = [new RegistrationPages(), new Listener(), new Map<number, Registration>()];
      for (const { kind, first, count, isHeard } of changes) {
        for (let owner = first; owner < first + count; owner++) {
          const one = registration(owner);
          if (kind === "set") own.set(one);
          else own.delete(one);
          if (kind === "set") due.set(owner, one);
          else due.delete(owner);
        }
        if (isHeard) listener.hear(own.takeChanged());
      }
      listener.hear(own.takeChanged());
      expect(shown(own.values())).toEqual(shown(due.values()));
      expect(shown([...listener.pages.values()].flat())).toEqual(shown(due.values()));
      expect(own.takeChanged().size).toBe(0);
      for (const { first } of changes) expect(own.hasOwner(`c${first}`)).toBe(due.has(first));
    }),
    { numRuns: 50 },
  );
});

test("of a thousand registrations one that changes says one page again", () => {
  const own = new RegistrationPages();
  for (let owner = 0; owner < 1_000; owner++) own.set(registration(owner));
  own.takeChanged();
  own.set(registration(7, "more.w"));
  const [changed, ...others] = [...own.takeChanged().values()];
  expect(others).toEqual([]);
  expect(changed?.length).toBeLessThan(16_384);
});

test("a host that begins anew withdraws the pages that it does not have", () => {
  const [before, listener, after] = [new RegistrationPages(), new Listener(), new RegistrationPages()];
  for (let owner = 0; owner < 500; owner++) before.set(registration(owner));
  for (let owner = 20; owner < 500; owner++) if (owner % 4 !== 0) before.delete(registration(owner));
  listener.hear(before.takeChanged());
  for (const [page, registrations] of listener.pages) {
    for (const one of registrations) after.set(one);
    after.recall(page);
  }
  listener.hear(after.takeChanged());
  expect(shown([...listener.pages.values()].flat())).toEqual(shown(before.values()));
});
