/**
 * Injects faults into the underlay between two hosts: cuts and heals their link, and sets impairments such as loss
 * (`line.ts`). A fault affects both directions or, with `oneWay`, only that from the first host to the second.
 * A cut can also affect a single cable of a host, such as its first uplink.
 */
import { invalidArgument, labError } from "./error.ts";
import { cables } from "./layout.ts";
import { changeRule, type LineRule } from "./line.ts";
import { hostNamed, type Lab, readLab } from "./state.ts";
import { changeDeadPorts, changePairs, type HostPair, isLinked, portsOfCable } from "./underlay.ts";

export interface LinkChoice {
  readonly lab: string;
  readonly from: string;
  /** The second host. For a cut, this can also be a cable of `from`: `uplink1`, `uplink2` or `private`. */
  readonly to: string;
  readonly oneWay: boolean;
}

/**
 * Drops everything between two hosts, or on a cable.
 * @throws LAB_UNKNOWN, LAB_MEMBER_UNKNOWN, LAB_LINK_ABSENT, LAB_INVALID_ARGUMENT
 */
export async function labCut(choice: LinkChoice): Promise<void> {
  await changeCut(choice, "add");
}

/** Undoes a cut. Impairments such as loss and delay stay. Throws the same errors as `labCut`. */
export async function labHeal(choice: LinkChoice): Promise<void> {
  await changeCut(choice, "delete");
}

/**
 * Changes the given impairments of a link; zero removes one. Throws the errors of `labCut`, and HOST_COMMAND_FAILED.
 */
export async function labSetLine(choice: LinkChoice, change: Partial<LineRule>): Promise<void> {
  const { lab, pairs } = await chosen(choice);
  for (const [from, to] of pairs) await changeRule(lab, from, to, change);
}

async function chosen(choice: LinkChoice): Promise<{ lab: Lab; pairs: readonly HostPair[] }> {
  const lab = await readLab(choice.lab);
  const from = hostNamed(lab, choice.from);
  const to = hostNamed(lab, choice.to);
  if (from.number === to.number) {
    throw invalidArgument(to.name, `both ends of the link are ${from.name}; specify two different hosts`);
  }
  if (!isLinked(lab, from.number, to.number)) {
    throw labError(
      "LAB_LINK_ABSENT",
      `lab ${lab.name} has no link between ${from.name} and ${to.name} in its ${lab.topology} topology`,
      {
        lab: lab.name,
        from: from.name,
        to: to.name,
      },
    );
  }
  const there = [from, to] as const;
  return { lab, pairs: choice.oneWay ? [there] : [there, [to, from]] };
}

async function changeCut(choice: LinkChoice, change: "add" | "delete"): Promise<void> {
  const cable = cables.find((known) => known === choice.to);
  if (cable === undefined) {
    const { lab, pairs } = await chosen(choice);
    return changePairs(lab, "cut", change, pairs);
  }
  if (choice.oneWay)
    throw invalidArgument(cable, `--one-way requires two hosts; ${cable} can only be cut in both directions`);
  const lab = await readLab(choice.lab);
  const ports = portsOfCable(hostNamed(lab, choice.from), cable);
  if (ports.length === 0) {
    const message = `${choice.from} has no cable "${cable}"; see --layout in weave lab up --help`;
    throw labError("LAB_LINK_ABSENT", message, { lab: lab.name, from: choice.from, to: cable });
  }
  await changeDeadPorts(lab, change, ports);
}
