/** Docker's bridge is the reference: the usual scenarios with Debian's Docker, and with `--full` all. */
import { expect, test } from "vitest";
import { scenarios } from "../support/reference/scenarios.ts";
import { compareWithBridge, listedDifferences } from "../support/reference/table.ts";
import { dockerRelease } from "../support/runtimes/docker-host.ts";
import { isFull } from "../support/steps.ts";

test("docs/guides/docker.md lists each difference, and no other", () => {
  const differing = scenarios.filter((one) => one.differs !== undefined).map(({ name }) => name);
  expect(listedDifferences().toSorted()).toEqual(differing.toSorted());
});

compareWithBridge({ runtime: "docker", release: dockerRelease, flags: [] }, isFull ? "all" : "core");
