/**
 * A reader of a guide, who has a directory for the guide's files on each host.
 *
 * In the guide, `host# command` is a command to type, and it continues on the next line after `&&` or `\`. It must succeed,
 * unless it ends with `# fails`. The lines below a command are its output. A command with output only looks, except for
 * `weave apply`, so the reader repeats it until the output is right.
 */
import { readFileSync } from "node:fs";
import { cp } from "node:fs/promises";
import { join } from "node:path";
import { expect, vi } from "vitest";
import { blocksOf } from "../../../markdown.ts";
import type { ContainerLab } from "../../support/container-lab.ts";
import { type Meanings, notPrinted } from "../../support/shown-output.ts";

export interface ReaderOptions {
  /** The guide's path without `.md`. A directory with this path has the guide's files, if they are not in its text. */
  readonly guide: string;
  /** The lab's host for each prompt of the guide. */
  readonly hostOfPrompt: Readonly<Record<string, string>>;
  /** A line of the shell that runs before each command. */
  readonly prelude?: string;
}

/** Returns the code blocks of a language in the section with this heading, up to the next heading of any level. */
export function blocksIn(guide: string, heading: string, language: string): readonly string[] {
  const sections = readFileSync(`${guide}.md`, "utf8").split(/^##+ /m);
  const blocks = blocksOf(sections.find((section) => section.startsWith(`${heading}\n`)) ?? "");
  const texts = blocks.filter((block) => block.language === language).map(({ text }) => text);
  expect(texts, `the code in the section "${heading}"`).not.toEqual([]);
  return texts;
}

export class Reader {
  readonly #lab: ContainerLab;
  readonly #options: ReaderOptions;
  readonly #meanings: Meanings = new Map();

  constructor(lab: ContainerLab, options: ReaderOptions) {
    this.#lab = lab;
    this.#options = options;
  }

  /** The directory with a host's copy of the guide's files. */
  directoryOf(host: string): string {
    return join(this.#lab.folder, "projects", host);
  }

  async copyFiles(): Promise<void> {
    const { guide, hostOfPrompt } = this.#options;
    for (const host of Object.values(hostOfPrompt)) await cp(guide, this.directoryOf(host), { recursive: true });
  }

  /** Runs a script in a host's directory, and returns its output. @throws if it fails */
  type(host: string, script: string): Promise<string> {
    return this.#lab.sh(host, this.#inDirectory(host, script));
  }

  /** Types the commands of a section, and checks their output. */
  async follow(heading: string): Promise<void> {
    const { guide, hostOfPrompt } = this.#options;
    const steps = blocksIn(guide, heading, "").flatMap((block) => block.split(/^(?=\w+# )/m));
    for (const step of steps) {
      const [, prompt = "", command = "", shown = ""] = /^(\w+)# +((?:.*(?:&&|\\)\n)*.*)\n([\s\S]*)/.exec(step) ?? [];
      const host = hostOfPrompt[prompt] ?? expect.fail(`unknown prompt in: ${step}`);
      const take = () => this.#take(host, command, shown);
      if (shown.trim() === "" || command.startsWith("weave apply")) await take();
      else await vi.waitFor(take, { timeout: 90_000, interval: 1_000 });
    }
  }

  async #take(host: string, command: string, shown: string): Promise<void> {
    const { status, stdout, stderr } = await this.#lab.attempt(host, this.#inDirectory(host, command));
    const seen = `${command}\n${stdout}${stderr}`;
    expect(status === 0, `${seen}exit status ${status}`).toBe(!command.endsWith("# fails"));
    // A failed attempt must not leave its addresses behind as the meanings of those in the guide.
    expect(notPrinted(shown, stdout + stderr, new Map(this.#meanings)), seen).toEqual([]);
    notPrinted(shown, stdout + stderr, this.#meanings);
  }

  #inDirectory(host: string, script: string): string {
    return `cd ${this.directoryOf(host)}; export no_proxy='*'\n${this.#options.prelude ?? ""}\n${script}`;
  }
}
