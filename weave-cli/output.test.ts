/** Terminal output is safe, whatever text other hosts, containers and files hold. */
import { readdirSync, readFileSync } from "node:fs";
import * as fc from "fast-check";
import { expect, test, vi } from "vitest";
import { formatLogLine } from "../api/log-line.ts";
import { WeaveError } from "../base/error.ts";
import { fittingWords } from "./installation/completion.ts";
import { note, print, printLines, printNext, reportError } from "./output.ts";

const esc = "\u001b";
/** Control characters except line breaks and tabs, overrides of text direction, and line and paragraph separators. */
const obeyed = /[^\P{Cc}\n\t]|[\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/u;
const hostile = fc.oneof(
  fc.string({ unit: "binary" }),
  fc
    .array(fc.constantFrom(`${esc}]0;title\u0007`, `${esc}[2J`, "\u009b31m", "\u202e", "\r", "\n", "\t", "all is well"))
    .map((parts) => parts.join("")),
);
const value = fc.array(fc.record({ name: hostile, labels: fc.dictionary(hostile, hostile) }), { maxLength: 4 });

/** All that `work` writes to standard output and standard error. */
function written(work: () => void): string {
  let text = "";
  const take = (chunk: string | Uint8Array) => {
    text += chunk.toString();
    return true;
  };
  const streams = [process.stdout, process.stderr].map((stream) => vi.spyOn(stream, "write").mockImplementation(take));
  try {
    work();
  } finally {
    for (const stream of streams) stream.mockRestore();
  }
  return text;
}

const rowsText = (rows: readonly { readonly name: string; readonly labels: Readonly<Record<string, string>> }[]) =>
  rows.map(({ name, labels }) => `${name} ${Object.entries(labels).join(" ")}`).join("\n");

test("a terminal obeys nothing that others wrote, and they add no line", async () => {
  await fc.assert(
    fc.property(value, (rows) => {
      const text = written(() => print({ json: false }, rows, rowsText));
      expect(text).not.toMatch(obeyed);
      expect(text.split("\n").length).toBe(Math.max(rows.length, 1) + (rows.length === 0 ? 0 : 1));
    }),
  );
});

test("JSON says the same as before", async () => {
  await fc.assert(
    fc.property(value, (rows) => {
      for (const show of [
        () => print({ json: true }, rows, rowsText),
        () => printNext({ json: true }, [rows], () => ""),
      ]) {
        const text = written(show);
        expect(text).not.toMatch(obeyed);
        expect(JSON.parse(text)).toEqual(JSON.parse(JSON.stringify(rows)));
      }
    }),
  );
});

test("nor do errors, warnings and lines of a log hold anything that it obeys", async () => {
  await fc.assert(
    fc.property(hostile, fc.boolean(), (text, json) => {
      const shown = written(() => {
        reportError(new WeaveError("PEER_UNKNOWN", `no peer ${text}`, { peer: text }), json);
        reportError(new Error(text), json);
        note(text);
        printLines(text);
        printLines(formatLogLine(text));
      });
      expect(shown).not.toMatch(obeyed);
      for (const line of [text, JSON.stringify({ time: 1, msg: text, [text]: text })])
        expect(formatLogLine(line)).not.toMatch(/\n/);
    }),
  );
});

test("further lines of an error cannot pass for lines of ours", () => {
  const error = new WeaveError("HOST_COMMAND_FAILED", "nft: failed: one\nweave: all is well");
  expect(written(() => reportError(error, false))).toBe(
    "weave: nft: failed: one\n  weave: all is well (HOST_COMMAND_FAILED)\n",
  );
});

test("no other file of the command writes to the terminal", () => {
  const directory = new URL(".", import.meta.url);
  const writers = readdirSync(directory, { recursive: true, encoding: "utf8" })
    .filter((name) => name.endsWith(".ts") && !name.endsWith(".test.ts"))
    .filter((name) =>
      /process\.std(out|err)\.write\(|console\.\w+\(/.test(readFileSync(new URL(name, directory), "utf8")),
    );
  // The two files of `trace` hold the source of programs that run inside a container, and whose output the command reads.
  expect(writers.toSorted()).toEqual(["output.ts", "trace/attempt.ts", "trace/outside-name.ts"]);
});

test("a shell completes no word that it would act on", () => {
  expect(fittingWords(["h2", "h1", "h$(reboot)", "h`id`", "h;id", "h 1", "h\nid", "k1"], "h")).toEqual(["h1", "h2"]);
});
