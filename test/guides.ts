/** Finds the commands of a guide, and the output that it shows for them (README.md#output-in-the-guides). */
import { join } from "node:path";

export interface GuideStep {
  /** The heading of the step's section. */
  readonly heading: string;
  /** The name in the prompt. Empty in a block without prompts. */
  readonly host: string;
  /** With its continuation lines and its comment. */
  readonly command: string;
  /** Empty if the guide shows none. */
  readonly output: string;
  /** The index of the output's first character in the guide. */
  readonly outputAt: number;
}

export const pathOfGuide = (guide: string) => join(import.meta.dirname, "../docs/guides", `${guide}.md`);

const headingOrBlock = /^#+ (?<heading>.+)$|^```(?<language>.*)\n(?<text>[\s\S]*?)^```$/gm;
const prompted = /^(\w+)[#$] +(.*<<'?END'?\n[\s\S]*?^END|(?:.*(?:&&|\\)\n)*.*)\n((?:(?!\w+[#$] ).*\n)*)/gm;
/** The beginning of a block that has only commands, without prompts. */
const unprompted = /^(?:\.\/|\(|(?:ansible-playbook|apt|docker|export|ip|kubectl|pct|ufw|weave|while) )/;

/**
 * A command follows a prompt such as `vps#`, and its output follows the command. A block of the language `sh` is one command.
 * Any other block without a language is output: of the `sh` block before it, or else of a step without a command.
 */
export function guideStepsIn(markdown: string): readonly GuideStep[] {
  const steps: GuideStep[] = [];
  let heading = "";
  for (const { groups = {}, index } of markdown.matchAll(headingOrBlock)) {
    const { language, text = "" } = groups;
    const textAt = markdown.indexOf("\n", index) + 1;
    heading = groups["heading"] ?? heading;
    if (language === "sh") steps.push({ heading, host: "", command: text.trim(), output: "", outputAt: textAt });
    if (language !== "" || unprompted.test(text)) continue;
    if (!/^\w+[#$] /.test(text)) {
      const last = steps.at(-1);
      const script = last?.host === "" && last.output === "" && last.heading === heading ? steps.pop() : undefined;
      steps.push({ heading, host: "", command: script?.command ?? "", output: text, outputAt: textAt });
      continue;
    }
    for (const found of text.matchAll(prompted)) {
      const [all, host = "", command = "", output = ""] = found;
      steps.push({ heading, host, command, output, outputAt: textAt + found.index + all.length - output.length });
    }
  }
  return steps;
}

/** The steps that show output, and whose line begins with `start`, as in `vps# weave map`. */
export function stepsShowing(steps: readonly GuideStep[], start: string): readonly GuideStep[] {
  return steps.filter(({ host, command, output }) => output !== "" && `${host}# ${command}`.startsWith(start));
}
