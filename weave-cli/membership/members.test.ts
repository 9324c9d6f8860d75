/** The text of `weave invite ls`. */
import { expect, test } from "vitest";
import { neverExpires } from "../../api/defaults.ts";
import { invitationsText } from "./members.ts";

test("an invitation that has admitted too many hosts is reported, and a full one is not", () => {
  const terms = { networks: null, ephemeralSeconds: null, cluster: null };
  const textWith = (used: number) =>
    invitationsText({
      invitations: [{ id: "0123456789ab", by: "host1", uses: 5, used, expires: neverExpires, ...terms }],
    });
  expect(textWith(7)).toContain("invitation 0123456789ab has admitted 7 hosts, 2 more than its limit");
  expect(textWith(5)).not.toContain("limit");
});
