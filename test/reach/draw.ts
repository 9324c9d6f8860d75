/** Random choices from a seed. */
import { randomBelow, randomFraction, seededRandom } from "../../base/random.ts";

export type Draw = ReturnType<typeof drawFrom>;

export function drawFrom(seed: number) {
  const random = seededRandom(seed);
  const below = (bound: number) => randomBelow(random, bound);
  const chance = (probability: number) => randomFraction(random) < probability;
  return {
    below,
    chance,
    /** `items` must not be empty. */
    pick: <const Item>(items: readonly Item[]) => items[below(items.length)] as Item,
    /** Keeps each item with this probability. */
    subset: <const Item>(items: readonly Item[], probability: number) => items.filter(() => chance(probability)),
    /** Calls `make` between `min` and `max` times, inclusive. */
    list: <Item>(min: number, max: number, make: (index: number) => Item) =>
      Array.from({ length: min + below(max - min + 1) }, (_, index) => make(index)),
  };
}
