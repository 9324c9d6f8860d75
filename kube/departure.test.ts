/** The changes of a Node that end the node role of its host. */
import { expect, test } from "vitest";
import { NodeDeparture } from "./departure.ts";

/** The Node at each change: its condition's reason, or undefined while it does not exist. */
test.each([
  [["WeaveWorks", "WeaveRemoved"], "uninstalling"],
  // An agent's own write may have been under way.
  [["WeaveWorks", "WeaveRemoved", "WeaveWorks"], "uninstalling"],
  [["WeaveRemoved", "WeaveRemoved", "WeaveWorks"], ""],
  [["WeaveRemoved", "WeaveWorks", "WeaveRemoved"], "uninstalling"],
  [["WeaveWorks", "WeaveDown"], ""],
  [["WeaveWorks", undefined], "deleted"],
  [["WeaveWorks", undefined, "WeaveWorks"], ""],
  [[undefined, undefined], ""],
])("%j: %s", (reasons, expected) => {
  const departure = new NodeDeparture();
  for (const reason of reasons)
    departure.update(
      reason === undefined ? undefined : { network: { type: "NetworkUnavailable", status: "", reason } },
    );
  expect(`${departure.isUninstalling ? "uninstalling" : ""}${departure.isNodeDeleted ? "deleted" : ""}`).toBe(expected);
});
