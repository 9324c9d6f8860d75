/**
 * A reader of a guide, who has a directory for the guide's files on each host.
 *
 * In the guide, `host# command` is a command to type, and it continues on the next line after `&&` or `\`. It must succeed,
 * unless it ends with `# fails`. The lines below a command are its output. The reader repeats a command that changes nothing
 * until its output is right.
 */
import { readFileSync } from "node:fs";
import { cp } from "node:fs/promises";
import { basename, join } from "node:path";
import { expect } from "vitest";
import { blocksOf } from "../../../markdown.ts";
import type { ContainerLab } from "../../support/container-lab.ts";
import { expectStep, type Meanings, stepsOfGuide } from "../../support/shown-output.ts";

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
    return join(this.#lab.directory, "projects", host);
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
    const page = basename(guide);
    const steps = [...stepsOfGuide(page).entries()].filter(([, step]) => step.heading === heading);
    expect(steps, `the commands in the section "${heading}"`).not.toEqual([]);
    for (const [index, { host: prompt, command, output }] of steps) {
      const host = hostOfPrompt[prompt] ?? expect.fail(`unknown prompt of: ${command}`);
      const options = { meanings: this.#meanings, timeoutMs: 90_000 };
      let result = { isExpected: false, output: "" };
      const take = async () => {
        result = await this.#take(host, command);
        return result.output;
      };
      await (output === "" ? take() : expectStep(page, index, take, options));
      expect(result.isExpected, `the exit status of ${command}\n${result.output}`).toBe(true);
    }
  }

  async #take(host: string, command: string) {
    const { status, stdout, stderr } = await this.#lab.attempt(host, this.#inDirectory(host, command));
    return { isExpected: (status !== 0) === command.endsWith("# fails"), output: stdout + stderr };
  }

  #inDirectory(host: string, script: string): string {
    return `cd ${this.directoryOf(host)}; export no_proxy='*'\n${this.#options.prelude ?? ""}\n${script}`;
  }
}
