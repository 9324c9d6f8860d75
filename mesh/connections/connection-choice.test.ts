/** A choice depends on the peers of the last update alone, although the cycles are cached. */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { keyOf } from "../testing/records.ts";
import { ConnectionChoice } from "./connection-choice.ts";

const limit = 2;
/** Each view has as many known and as many reachable peers, so that counts do not show a change. */
const view = fc.shuffledSubarray([1, 2, 3, 4, 5, 6, 7].map(keyOf), { minLength: 6, maxLength: 6 });

it("chooses as a new router does, whatever peers it knew before", async () => {
  await fc.assert(
    fc.property(fc.array(view, { minLength: 2, maxLength: 6 }), (views) => {
      const running = new ConnectionChoice(keyOf(0), limit);
      for (const peers of views) {
        const [ofRunning, ofNew] = [running, new ConnectionChoice(keyOf(0), limit)].map((choice) => {
          choice.update(new Set(peers), (peer) => peers.indexOf(peer) < 2);
          return choice.choose(() => false);
        });
        expect(ofRunning).toEqual(ofNew);
      }
    }),
  );
});
