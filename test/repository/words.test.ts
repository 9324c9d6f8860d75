/**
 * The project uses the field's standard terms. This test keeps out private words that it once used in their place, both from the
 * names of files and from their text. Words with a common meaning too, such as "side", "turn" and "rest", are left to the reviewer.
 */
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";

/** Each pattern applies to text in lower case, in which `wordsOf` has split identifiers into words. */
const privateWords: readonly (readonly [pattern: RegExp, instead: string])[] = [
  [/\bways? outs?\b/, "egress interface; for a route: exit gateway"],
  [/\bways? back\b/, "return route"],
  [/\bentrances?\b/, "ingress"],
  [/\bdns (questions?|answers? to)\b/, "DNS query, DNS response"],
  [/\baskers?\b/, "client, or requester"],
  [/\b(shared turns|await (this #)?in turn)\b/, "coalesced, serialize, or lock"],
  [/\b(address(es)? (rests?|rested)|resting address(es)?)\b/, "quarantine"],
  [/\blessees?\b/, "lease key"],
  [/\bholdings\b/, "name records"],
  [/\btroubles?\b/, "error, or problem"],
  [/\bguests?\b(?! agent)/, "virtual machine, confined host, or foreign container"],
];

/** Makes `wayOut`, `way_out` and `way-out` read as `way out`. */
function wordsOf(text: string): string {
  return text
    .replace(/([a-z])([A-Z])/g, "$1 $2")
    .replace(/[_-]|\.(?=#)/g, " ")
    .toLowerCase();
}

/** One message for each line of the text that has a private word. */
function findingsIn(place: string, text: string): readonly string[] {
  const words = wordsOf(text);
  return privateWords
    .filter(([pattern]) => pattern.test(words))
    .flatMap(([pattern, instead]) =>
      words.split("\n").flatMap((line, index) => {
        const found = pattern.exec(line);
        return found === null ? [] : `${place}:${index + 1}: not "${found[0]}" but: ${instead}`;
      }),
    );
}

test.each(["const wayOutBridge", "weave_way_back", "entrance-rules.ts", "await this.#inTurn(", "an address rests"])(
  "finds the private word in: %s",
  (text) => expect(findingsIn("example", text)).toHaveLength(1),
);

test.each(["GatewayRoutes", "troubleshooting.md", "hasKernelPath", "each host in turn", "the rest of the list"])(
  "accepts: %s",
  (text) => expect(findingsIn("example", text)).toEqual([]),
);

test("no file has a private word in its name or its text", () => {
  const excluded = [":!test/repository/words.test.ts", ":!*package-lock.json"];
  const listed = ["ls-files", "--cached", "--others", "--exclude-standard", ...excluded];
  const files = execFileSync("git", listed, { encoding: "utf8" }).split("\n").filter(existsSync);
  expect(files).toContain("README.md");
  const findings = files.flatMap((file) => [
    ...findingsIn(`the name of ${file}`, file),
    ...findingsIn(file, readFileSync(file, "utf8")),
  ]);
  expect(findings).toEqual([]);
});
