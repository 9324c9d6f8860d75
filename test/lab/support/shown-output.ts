/**
 * Compares the output of a command with what a guide shows, or updates the guide (test/README.md#output-in-the-guides).
 *
 * Values that vary between runs may differ: times, versions, a path's loss and IP family, and the ids and addresses of hosts,
 * which must map consistently. The order of lines may differ too, and `...` matches anything.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "vitest";
import { type GuideStep, guideStepsIn, pathOfGuide, stepsShowing } from "../../guides.ts";

/** Maps a name or address in the guide to its value in this run. */
export type Meanings = Map<string, string>;

/** Runs the command of a step, and returns its output, or the part of it that the guide should show. */
export type Typist = (step: GuideStep) => Promise<string>;

export interface ShownOptions {
  /** For a guide whose steps share ids or addresses. The comparison adds those that it finds. */
  readonly meanings?: Meanings;
  /** Further text that varies between runs. It needs the flag `g`. */
  readonly varying?: RegExp;
  /** How long to repeat a command that changes nothing, until its output is right. 15 s when absent. */
  readonly timeoutMs?: number;
}

const isUpdating = process.env["WEAVE_UPDATE_GUIDES"] === "1";
/** How long a command is repeated by default, and before its output replaces that in the guide. */
const settlingMs = 15_000;
/** Matches the commands of weave that change nothing. */
const readOnly = /\b(?:diff|explain|flows|ipam|ls|ping|show|status|suggest|trace)\b/;

const parts =
  /(?<name>(?:[0-9a-f]{2}:){5}[0-9a-f]{2})|(?<address>\b(?:10\.(?:3[2-9]|4[0-7])|247\.67)\.\d+\.\d+)|(?<path>\b[\d.]+ms +(?:[\d.]+%|-) +\S+:6783)|(?<other>\bfd[0-9a-f]{2}:[0-9a-f:]+|\.\.\.|\b[\d.]+ ?ms\b)|(?<space>\s+)/g;
const patterns = { name: "(?:[0-9a-f]{2}:){5}[0-9a-f]{2}", address: "[0-9]+(?:\\.[0-9]+){3}" } as const;
/** Durations, dates, keys, ids of invitations, and weave's version. */
const alwaysVarying =
  /(?<![\w:])\d+ ?[smhd](?: \d+[smh])?(?!:?\w)|\b\d{4}-\d\d-\d\d \d\d:\d\d|\b[0-9a-f]{12,}\b|(?<=weave )\d\S+,/g;

export const stepsOfGuide = (guide: string) => guideStepsIn(readFileSync(pathOfGuide(guide), "utf8"));

/**
 * Checks the output of the guide's command whose line begins with `start`, as in `vps# weave map`.
 * test/repository/guide-output.test.ts looks for these calls, so write the first two arguments as literals.
 */
export async function expectShown(guide: string, start: string, type: Typist, options?: ShownOptions): Promise<void> {
  const steps = stepsOfGuide(guide);
  const [step = expect.fail(`${guide}.md shows no output for "${start}"`)] = stepsShowing(steps, start);
  await expectStep(guide, steps.indexOf(step), type, options);
}

/**
 * Checks the output of the step with this index in `stepsOfGuide`. The guide must show all of weave's output, unless it has
 * a line `...`. Of another program's output it may show any lines, and these are never updated.
 */
export async function expectStep(guide: string, index: number, type: Typist, options: ShownOptions = {}) {
  const stepNow = () => stepsOfGuide(guide)[index] ?? expect.fail(`${guide}.md has no step ${index}`);
  const { meanings = new Map(), varying, timeoutMs = settlingMs } = options;
  const step = stepNow();
  const isOwn = /^weave (?!lab exec \S+ -- (?!weave ))|^cat /m.test(step.command);
  const isExcerpt = !isOwn || /^\.\.\.$/m.test(step.output);
  const mayUpdate = isUpdating && isOwn;
  const mayRepeat = !isOwn || readOnly.test(step.command);
  const deadlineMs = performance.now() + (mayUpdate ? settlingMs : timeoutMs);
  const masked = (text: string) => text.replace(varying ?? /$^/g, "*").replace(alwaysVarying, "*");

  for (;;) {
    const printed = (await type(step)).replace(/\bweave-[\w-]{40,}/g, "TOKEN");
    const isRight = (found: Meanings) =>
      notPrinted(masked(step.output), masked(printed), found).length === 0 &&
      (isExcerpt || linesOf(printed).length === linesOf(step.output).length);
    // A failed attempt must not leave its addresses behind as the meanings of those in the guide.
    if (isRight(new Map(meanings)) && isRight(meanings)) return;
    if (mayRepeat && performance.now() < deadlineMs) await sleep(500);
    else if (mayUpdate && printed.trim() !== "") {
      const text = isExcerpt ? updateExcerpt(step.output, printed, masked, meanings) : printed;
      return rewrite(guide, stepNow(), text, meanings);
    } else {
      const difference = `${guide}.md shows for ${step.command}\n${step.output}\nbut it printed\n${printed}`;
      expect.fail(`${difference}\nIf that is right, run ./test/update-guides`);
    }
  }
}

/** Translates the guide's ids and addresses in a command into those of this run. */
export function inThisRun(text: string, meanings: Meanings): string {
  return text.replace(parts, (part) => meanings.get(part) ?? part);
}

/** Returns the printed lines that an excerpt stands for. For a line that was not printed, it takes the most similar one. */
function updateExcerpt(shown: string, printed: string, masked: (text: string) => string, meanings: Meanings): string {
  const unused = linesOf(printed);
  const take = (line: string | undefined) =>
    line === undefined ? undefined : unused.splice(unused.indexOf(line), 1)[0];
  const wordsOf = (line: string) =>
    new Set(
      masked(line)
        .toLowerCase()
        .match(/[\w.]+|[!#+~]/g),
    );
  const takeSame = (line: string) =>
    take(unused.find((other) => notPrinted(masked(line), masked(other), meanings).length === 0));
  const takeSimilar = (line: string) => {
    const words = wordsOf(inThisRun(line, meanings));
    const likeness = (other: string) => words.intersection(wordsOf(other)).size / words.union(wordsOf(other)).size;
    return take(unused.toSorted((a, b) => likeness(b) - likeness(a))[0]);
  };
  const lines = shown.split("\n");
  const same = lines.map((line) => (line === "" || line === "..." ? line : takeSame(line)));
  return lines.flatMap((line, at) => same[at] ?? takeSimilar(line) ?? []).join("\n");
}

/** Replaces a step's output. It keeps the guide's ids and addresses, because the text and later commands refer to them. */
function rewrite(guide: string, { output, outputAt }: GuideStep, printed: string, meanings: Meanings): void {
  const [shown, real] = [valuesIn(output), valuesIn(printed)];
  if (shown.length === real.length)
    for (const [at, value] of shown.entries()) meanings.set(value, meanings.get(value) ?? real[at] ?? value);
  const shownAs = new Map(Array.from(meanings, ([value, meaning]) => [meaning, value]));
  const text = printed.trimEnd().replace(/([\w.:]*\w)( {2,})?/g, (all, word: string, gap?: string) => {
    const value = shownAs.get(word) ?? word;
    return gap === undefined ? value : `${value}  `.padEnd(all.length);
  });
  const markdown = readFileSync(pathOfGuide(guide), "utf8");
  const [before, after] = [markdown.slice(0, outputAt), markdown.slice(outputAt + output.length)];
  writeFileSync(pathOfGuide(guide), `${before}${text.replace(/ +$/gm, "")}\n${after}`);
}

/** The distinct ids and addresses of a text, in their order. */
function valuesIn(text: string): readonly string[] {
  return [...new Set([...text.matchAll(parts)].flatMap(({ groups }) => groups?.["name"] ?? groups?.["address"] ?? []))];
}

/** The shown lines that were not printed. Adds new names and addresses to `meanings`. */
function notPrinted(shown: string, printed: string, meanings: Meanings): readonly string[] {
  const left = printed.split("\n");
  return linesOf(shown).filter((line) => {
    if (line === "...") return false;
    const { pattern, unknown } = patternOf(line, meanings);
    const at = left.findIndex((candidate) => pattern.test(candidate));
    const groups = pattern.exec(left[at] ?? "")?.groups;
    if (groups === undefined) return true;
    left.splice(at, 1);
    unknown.forEach((text, number) => {
      meanings.set(text, groups[`unknown${number}`] ?? "");
    });
    return false;
  });
}

function linesOf(text: string): string[] {
  return text.split("\n").filter((line) => line.trim() !== "");
}

function patternOf(
  line: string,
  meanings: Meanings,
): { readonly pattern: RegExp; readonly unknown: readonly string[] } {
  const unknown: string[] = [];
  let source = "";
  let from = 0;
  for (const found of line.trim().matchAll(parts)) {
    const [part] = found;
    const { name, address, path, space } = found.groups ?? {};
    source += RegExp.escape(line.trim().slice(from, found.index));
    from = found.index + part.length;
    if (space !== undefined) source += "\\s+";
    else if (path !== undefined) source += "[\\d.]+ms\\s+(?:[\\d.]+%|-)\\s+\\S+:6783";
    else if (name === undefined && address === undefined) source += part === "..." ? ".*" : "\\S+(?: ms)?";
    else if (meanings.has(part)) source += RegExp.escape(meanings.get(part) ?? "");
    else if (unknown.includes(part)) source += `\\k<unknown${unknown.indexOf(part)}>`;
    else source += `(?<unknown${unknown.push(part) - 1}>${patterns[name === undefined ? "address" : "name"]})`;
  }
  return { pattern: new RegExp(`^\\s*(?<all>${source}${RegExp.escape(line.trim().slice(from))})\\s*$`), unknown };
}
