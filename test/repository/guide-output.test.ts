/** A test compares all output in the guides with a real run (../README.md#output-in-the-guides). */
import { execFileSync } from "node:child_process";
import { globSync, readFileSync } from "node:fs";
import { basename } from "node:path";
import { expect, test } from "vitest";
import { type GuideStep, guideStepsIn, stepsShowing } from "../guides.ts";

const textOf = (file: string) => readFileSync(file, "utf8");
const pages = globSync("docs/guides/*.md");
const stepsOf = new Map(pages.map((file) => [basename(file, ".md"), guideStepsIn(textOf(file))]));

/** The guides that tutorial.slow.test.ts and podman.test.ts follow from start to end. */
const followedWhole = new Set(["tutorial", "lab", "podman"]);
/** The tests that follow a guide by sections. They name each section by the beginning of its heading. */
const followers: Readonly<Record<string, string>> = {
  application: "test/lab/applications/services.nightly.test.ts",
  "egress-recipes": "test/lab/policy/egress-recipes.nightly.test.ts",
  "first-day": "test/package/first-day/first-day.test.ts",
  k3s: "test/kubernetes/k3s-guides/guide.test.ts",
  publish: "test/package/first-day/first-day.test.ts",
  share: "test/lab/commands/recipes.nightly.test.ts",
  "virtual-machines": "test/package/vms/vms.test.ts",
  wireguard: "test/package/first-day/first-day.test.ts",
};
/** The other followers check only the comments `# prints "TEXT"` and `# fails with "TEXT"`. */
const followedWithOutput = new Set(["application", "egress-recipes"]);

const calls = globSync("test/lab/**/*.test.ts").flatMap((file) =>
  Array.from(textOf(file).matchAll(/expectShown\(\s*"([\w-]+)",\s*"(\w+# .+?)"/g), ([, guide = "", start = ""]) => ({
    call: `${file}: ${guide}, ${start}`,
    steps: stepsShowing(stepsOf.get(guide) ?? [], start),
  })),
);

const promiseOf = ({ command }: GuideStep) => /# (?:prints|fails with) "(.*)"$/.exec(command)?.[1];

function isFollowed(guide: string, { heading }: GuideStep): boolean {
  const follower = followers[guide];
  const literals = follower === undefined ? [] : [...textOf(follower).matchAll(/"(?:# )?([A-Z\d][^"\n]+)"/g)];
  return literals.some(([, start = ""]) => heading.startsWith(start));
}

test.for([...stepsOf])("a test checks all output in %s", ([guide, steps]) => {
  const isChecked = (step: GuideStep) => {
    if (step.output === "") return promiseOf(step) === undefined || isFollowed(guide, step);
    if (followedWhole.has(guide) || (followedWithOutput.has(guide) && isFollowed(guide, step))) return true;
    return calls.some((call) => call.steps.includes(step));
  };
  expect(steps.filter((step) => !isChecked(step))).toEqual([]);
});

test("the README's output is an excerpt from a guide", () => {
  const shown = (steps: readonly GuideStep[]) =>
    steps.filter(({ output }) => output !== "").map(({ host, command, output }) => `${host}# ${command}\n${output}`);
  const excerpt = shown(guideStepsIn(textOf("README.md")));
  expect(excerpt).not.toEqual([]);
  expect(shown(stepsOf.get("application") ?? [])).toEqual(expect.arrayContaining(excerpt));
});

test("each call of expectShown finds exactly one command", () => {
  expect(calls.filter(({ steps }) => steps.length !== 1).map(({ call }) => call)).toEqual([]);
});

// The tests that check these comments take long, and ./test/update-guides does not rewrite them.
test("each phrase that a comment promises of weave is in weave's sources", () => {
  const phrases = [...stepsOf.values()]
    .flat()
    .flatMap((step) => (step.command.startsWith("weave ") ? (promiseOf(step) ?? []) : []))
    .filter((text) => text.includes(" "));
  const listed = execFileSync("git", ["ls-files", "*.ts", ":!test", ":!*.test.ts"], { encoding: "utf8" });
  const sources = listed.trim().split("\n").map(textOf).join("\n");
  // The last word may be a name.
  const isInSources = (phrase: string) => [phrase, phrase.replace(/\S+$/, "${")].some((text) => sources.includes(text));
  expect(phrases.filter((phrase) => !isInSources(phrase))).toEqual([]);
});
