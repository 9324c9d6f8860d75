/** A limit reports itself, so each `slice` at a limit needs a reason. The test does not see loops that end at a limit, or C++. */
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { truncations } from "./truncations.ts";

/** A named limit or a number. The number 1 chooses an item, and 8 and 12 shorten an id. */
const truncation =
  /\.slice\(\s*(?:0,\s*|-)([\w.#]*(?:[Mm]ax|[Ll]imit|[Aa]tOnce|Shown)\w*|(?!(?:1|8|12)\))[\d_]+(?=\)))/g;

test("nothing is cut off at a limit without a reason", () => {
  const files = execFileSync("git", ["ls-files", "--cached", "--others", "--exclude-standard", "*.ts", "*.tsx"])
    .toString()
    .split("\n")
    .filter((file) => existsSync(file) && !/^test\/|\/testing\/|\.test\.ts$/.test(file));
  const found = new Set(
    files.flatMap((file) =>
      Array.from(readFileSync(file, "utf8").matchAll(truncation), ([, limit]) => `${file} ${limit}`),
    ),
  );
  const explained = new Set(Object.values(truncations).flat());
  const advice =
    "refuse the input, warn, or use `abridged` of base/lists.ts. If the cut is harmless, add it to test/repository/truncations.ts";
  expect([...found.difference(explained)], advice).toEqual([]);
  expect([...explained.difference(found)], "remove these from test/repository/truncations.ts").toEqual([]);
});
