/**
 * The project uses the field's standard terms. This test keeps out private words that it once used in their place, both from the
 * names of files and from their text. Words with a common meaning too, such as "side", "turn" and "rest", are left to the reviewer.
 */
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { parseAst } from "vitest/node";
import { productSources } from "./sources.ts";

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

/** Words that prose may use in their everyday meaning, but that the product's identifiers and file names may not. */
const privateNames: readonly (readonly [pattern: RegExp, instead: string, exceptIn?: RegExp])[] = [
  [/(?<!\b(one|two|both) )\bways?\b/, "path, route, or direction"],
  [/\bgifts?\b/, "transfer, or donation"],
  [/\bdoubt(s|ed|ful)?\b/, "invalidate, or uncertain"],
  [/\bsparingly\b/, "throttle"],
  [/\bpatien(ce|t|tly)\b/, "timeout"],
  [/\bmend(s|ed|ing)?\b/, "repair"],
  [/\b(un)?judg(e|es|ed|ing|ement)\b/, "evaluate, classify, or filter"],
  [/\bfolders?\b/, "directory"],
  [/\bdoors?\b/, "proxy"],
  [/\bshut\b(?! down)/, "block"],
  [/\bprocessors?\b/, "CPU"],
  [/\bcards?\b/, "interface, or NIC", /^router\/map\/page\//],
  // A DNS message has a question section (RFC 1035).
  [/\bquestions?\b/, "query", /^features\/dns\//],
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

/** The identifiers of a source in TypeScript, C, C++ or protobuf's language. */
function identifiersIn(file: string, source: string): ReadonlySet<string> {
  if (!/\.tsx?$/.test(file))
    return new Set(source.replace(/\/\/.*|\/\*[\s\S]*?\*\/|"(\\.|[^"\n])*"/g, "").match(/\w+/g));
  const names = new Set<string>();
  const visit = (node: unknown): void => {
    if (typeof node !== "object" || node === null) return;
    if ("name" in node && typeof node.name === "string") names.add(node.name);
    for (const child of Object.values(node)) visit(child);
  };
  visit(parseAst(source, { lang: file.endsWith("x") ? "tsx" : "ts" }));
  return names;
}

/** One message for each private word in the file's name or in one of its identifiers. */
function privateNamesIn(file: string, source: string): readonly string[] {
  const words = wordsOf(`${file}\n${source}`);
  const suspected = privateNames.filter(([pattern, , exceptIn]) => !exceptIn?.test(file) && pattern.test(words));
  // Parsing is slow, and most files have none of the words, not even in a comment.
  if (suspected.length === 0) return [];
  return [file, ...identifiersIn(file, source)].flatMap((name) =>
    suspected
      .filter(([pattern]) => pattern.test(wordsOf(name)))
      .map(([, instead]) => `${file}: not "${name}" but: ${instead}`),
  );
}

test.each([
  ["a.ts", "class A { #patienceMs = 1 }", 1],
  ["a.cc", "bool hasWayChanged;", 1],
  ["known-ways.ts", "", 1],
  ["a.ts", 'const twoWay = "no way"; // in doubt', 0],
  ["a.cc", 'log("no way"); // in doubt', 0],
  ["features/dns/a.ts", "const question = 1;", 0],
])("counts the private names in %s: %s", (file, source, count) => {
  expect(privateNamesIn(file, source)).toHaveLength(count);
});

test("no identifier or file name of the product has a private word", () => {
  const files = productSources(/\.(tsx?|cc?|h|proto)$/);
  expect(files).toContain("mesh/wire.proto");
  expect(files.flatMap((file) => privateNamesIn(file, readFileSync(file, "utf8")))).toEqual([]);
});

/** Words that the code may use, but that messages, help and the user documentation may not. */
const avoidedInProse: readonly (readonly [pattern: RegExp, instead: string])[] = [
  [/\beject(s|ed|ing|ions?)?\b/i, "remove"],
  [/\bdismiss(es|ed|ing|als?)?\b/i, "demote"],
  [/\bfound(ers?|ed|ing|s)\b/i, "bootstrap, or the first host"],
  [/\bvisitors?\b/i, "external client"],
  [/(?<![-$])\bfolders?\b(?!=)/i, "directory"],
  [/\bprocessors?\b/i, "CPU"],
  // "Operation not permitted" is the kernel's text for EPERM.
  [/(?<!operation not )\bpermit(s|ted|ting)?\b/i, "allow"],
  [/\bforbid(s|den|ding)?\b/i, "deny"],
  [/\balso behind\b/i, "even behind"],
  [/\bin force\b/i, "enforced"],
  [/\bname servers?\b/i, "DNS server"],
  [/\b(older|newer) releases?\b/i, "older version, or newer version"],
];

/** Strings of several words that are not prose: the words that lead to a command, and a signature's domain. */
const notProse = new Set(["eject, kick, evict, ban, host revoke", "demote, dismiss", "weave node ejection\0"]);

/** One message for each avoided word in the text. */
function avoidedWordsIn(file: string, text: string): readonly string[] {
  const prose = text.replace(/\s+/g, " ");
  return avoidedInProse.flatMap(([pattern, instead]) => {
    const found = pattern.exec(prose);
    return found === null ? [] : `${file}: not "${found[0]}" but: ${instead}`;
  });
}

/** The string literals, templates and JSX texts below a node that have several words. A single word may be a code. */
function proseIn(node: unknown): readonly string[] {
  if (typeof node !== "object" || node === null) return [];
  const { value, quasis } = node as { value?: unknown; quasis?: { value: { cooked: string } }[] };
  const text = quasis?.map((part) => part.value.cooked).join(" ") ?? value;
  const isProse = typeof text === "string" && text.includes(" ") && !/^[A-Z]+ \/v1\//.test(text) && !notProse.has(text);
  return [...(isProse ? [text] : []), ...Object.values(node).flatMap(proseIn)];
}

test.each([
  ['const text = "the host was ejected";', 1],
  // biome-ignore lint/suspicious/noTemplateCurlyInString: the source of a template
  ["const text = `${some}visitors`;", 1],
  ['const text = "rejected: operation not permitted";', 0],
  ['const kind = "ejected"; // a dismissed admin', 0],
])("counts the avoided words in: %s", (source, count) => {
  expect(proseIn(parseAst(source)).flatMap((text) => avoidedWordsIn("a.ts", text))).toHaveLength(count);
});

test("no message or help text has an avoided word", () => {
  const findings = productSources(/\.tsx?$/).flatMap((file) => {
    const source = readFileSync(file, "utf8");
    if (avoidedWordsIn(file, source).length === 0) return [];
    const texts = proseIn(parseAst(source, { lang: file.endsWith("x") ? "tsx" : "ts" }));
    return texts.flatMap((text) => avoidedWordsIn(file, text));
  });
  expect(findings).toEqual([]);
});

test("the user documentation has no avoided word", () => {
  const files = productSources(/^(README|docs\/(guides|reference)\/.*)\.md$/);
  expect(files).toContain("docs/reference/glossary.md");
  const findings = files.flatMap((file) => {
    // Link targets name source files, and the glossary says what the code calls some terms.
    const text = readFileSync(file, "utf8").replace(/\]\([^)]*\)|The code .*\bcalls? .*/g, "");
    return avoidedWordsIn(file, text);
  });
  expect(findings).toEqual([]);
});
