/**
 * Faults on the underlay between two hosts: cutting and healing it, and impairments by a line. Both directions unless
 * `oneWay`, which means from the first to the second only.
 */
import { invalidArgument, labError } from "./error.ts";
import { changeRule, type LineRule } from "./line.ts";
import { hostNamed, type Lab, type LabHost, readLab } from "./state.ts";
import { changePairs, isLinked } from "./underlay.ts";

export interface LinkChoice {
  readonly lab: string;
  readonly from: string;
  readonly to: string;
  readonly oneWay: boolean;
}

/** Drops everything between two hosts. @throws LAB_UNKNOWN, LAB_MEMBER_UNKNOWN, LAB_LINK_ABSENT, LAB_INVALID_ARGUMENT */
export async function labCut(choice: LinkChoice): Promise<void> {
  const { lab, pairs } = await chosen(choice);
  await changePairs(lab, "cut", "add", pairs.map(names));
}

/** Undoes cuts; lines keep their settings. Throws as `labCut`. */
export async function labHeal(choice: LinkChoice): Promise<void> {
  const { lab, pairs } = await chosen(choice);
  await changePairs(lab, "cut", "delete", pairs.map(names));
}

/** Changes only the given settings; zero removes an effect. Throws as `labCut`, and HOST_COMMAND_FAILED. */
export async function labSetLine(choice: LinkChoice, change: Partial<LineRule>): Promise<void> {
  const { lab, pairs } = await chosen(choice);
  for (const [from, to] of pairs) await changeRule(lab, from, to, change);
}

async function chosen(choice: LinkChoice): Promise<{ lab: Lab; pairs: readonly (readonly [LabHost, LabHost])[] }> {
  const lab = await readLab(choice.lab);
  const [from, to] = [hostNamed(lab, choice.from), hostNamed(lab, choice.to)];
  if (from.number === to.number) {
    throw invalidArgument(to.name, `a link has two ends, and ${from.name} is one`);
  }
  if (!isLinked(lab, from.number, to.number)) {
    throw labError("LAB_LINK_ABSENT", `the ${lab.topology} of lab ${lab.name} has no link ${from.name} - ${to.name}`, {
      lab: lab.name,
      from: from.name,
      to: to.name,
    });
  }
  const there = [from, to] as const;
  return { lab, pairs: choice.oneWay ? [there] : [there, [to, from]] };
}

function names([from, to]: readonly [LabHost, LabHost]): readonly [string, string] {
  return [from.name, to.name];
}
