/** The rate at which a host shares its groups, whatever the timing of a container's reports. */
import { expect, test } from "vitest";
import { rates } from "../../gossip/budgets.ts";
import { groupsMax } from "./memberships.ts";
import { SharePacing } from "./share-pacing.ts";

test.each([1, 101, 250, 500])(
  "a container that joins a group every %i ms uses less than half of its host's budget",
  (everyMs) => {
    const groups = Array.from({ length: groupsMax }, (_, at) => `ff1e:${"aaaa:".repeat(6)}${1_000 + at}`);
    const pacing = new SharePacing();
    const seconds = 600;
    let shares = 0;
    for (let now = 0; now < 1_000 * seconds; now = Math.max(now + everyMs, pacing.notBefore)) {
      pacing.took(now, [{ network: 0, groups }]);
      shares++;
    }
    expect((shares * JSON.stringify(groups).length) / seconds).toBeLessThan(rates.smallAuthor.perSecond / 2);
    expect(shares).toBeGreaterThanOrEqual(seconds);
  },
);
