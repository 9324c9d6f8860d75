/**
 * A user who follows a guide literally. The guides use these conventions:
 *
 * - `host# command` is a line to type. It must succeed at the first attempt.
 * - The comments `# prints "TEXT"` and `# fails with "TEXT"` are promises. Such a line only looks, so it can be repeated.
 * - A YAML block that begins with `# FILE, on HOST and HOST` is a file to write.
 * - PACKAGE_URL, TOKEN and ADDRESS stand for what the user has read before.
 */
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "vitest";
import { blocksOf } from "../../markdown.ts";
import { releasedPackage } from "../built.ts";
import { repository } from "./internet.ts";
import type { World } from "./world.ts";

export interface Step {
  readonly host: string;
  readonly command: string;
  readonly promise?: { readonly succeeds: boolean; readonly text: string };
}

/** The time in which a fast user changes to another terminal and pastes a line. */
const pasteMs = 1_500;

/** The steps of `docs/guides/PAGE.md`, or of its section whose heading begins with `heading`. */
export function stepsOf(page: string, heading?: string): readonly Step[] {
  const markdown = readFileSync(new URL(`../../../docs/guides/${page}.md`, import.meta.url), "utf8");
  const part = heading === undefined ? markdown : markdown.split(/^##+ /m).find((one) => one.startsWith(heading));
  const steps = blocksOf(part ?? "").flatMap(({ language, text }) =>
    language === "yaml" ? filesIn(text) : linesIn(text),
  );
  expect(steps, `the steps of ${page} ${heading}`).not.toEqual([]);
  return steps;
}

function filesIn(text: string): readonly Step[] {
  const [, file, hosts = ""] = /^# (\S+), on (.+)/.exec(text) ?? [];
  return hosts.split(" and ").map((host) => ({ host, command: `cat >${file} <<'END'\n${text}END` }));
}

function linesIn(block: string): readonly Step[] {
  return block.split(/^(?=\w+# )/m).map((line) => {
    const [, host = "", command = "", comment = ""] = /^(\w+)# +(.*?)(?: +# (.*))?\n$/s.exec(line) ?? [];
    const [, verb, text] = /^(prints|fails with) "(.*)"$/.exec(comment) ?? [];
    return { host, command, ...(text !== undefined && { promise: { succeeds: verb === "prints", text } }) };
  });
}

export class Reader {
  readonly #world: Pick<World, "computer">;
  readonly #read: Record<string, string> = { PACKAGE_URL: `${repository}/${releasedPackage}` };
  #phrase = "";

  constructor(world: Pick<World, "computer">) {
    this.#world = world;
  }

  async follow(steps: readonly Step[]): Promise<void> {
    for (const [at, step] of steps.entries()) {
      if (step.host !== steps[at - 1]?.host) await sleep(pasteMs);
      await this.take(step);
    }
  }

  /** Types one line, and the recovery phrase if weave asks for it. Returns the output. */
  async take({ host, command, promise }: Step): Promise<string> {
    const line = command.replace(/\b(PACKAGE_URL|TOKEN|ADDRESS)\b/g, (word) => this.#read[word] ?? word);
    const answer = line.startsWith("weave ") ? ` <<<'${this.#phrase}'` : "";
    const { status, stdout, stderr } = await this.#world.computer(host).type(line + answer);
    const seen = `${host}# ${command}\n${stdout}${stderr}`;
    expect(status === 0, `${seen}exit status ${status}`).toBe(promise?.succeeds ?? true);
    expect(stdout + stderr, seen).toContain(promise?.text ?? "");
    if (command.startsWith("weave invite")) this.#read["TOKEN"] = /weave join (\S+)/.exec(stdout)?.[1] ?? "";
    if (command.startsWith("weave cluster k3s")) this.#read["TOKEN"] = /K3S_TOKEN=(\S+)/.exec(stdout)?.[1] ?? "";
    if (command.startsWith("weave expose")) this.#read["ADDRESS"] = /\d+(\.\d+){3}/.exec(stdout)?.[0] ?? "";
    if (/^cat .*recovery-phrase$/.test(command)) this.#phrase = stdout.trim();
    return stdout;
  }
}
