/** `weave policy explain` as text. Pure functions of the API's answers. */
import type { DecisionProtocol, DecisionView, PortRangeView } from "../../api/decision.ts";
import type { NamedEndsView, NamedEndView } from "../../api/policy.ts";
import {
  bestRange,
  type DecisionVerdict,
  isUnrestricted,
  noteLines,
  openRangeLines,
  outcomesOf,
  policyLines,
  reasonLines,
  translationLines,
} from "../diagnosis/decision-text.ts";
import { ownNetworkNotes } from "./policy-text.ts";

/**
 * Formats the decision on one connection, with a paragraph for each server that it may go to.
 * @example
 * shop/web (10.32.0.1) may not connect to shop/db (10.36.0.1) on TCP port 80
 *   denied on office (policy_ingress): ...
 *   ingress of shop/db  isolated by shop/db, which does not allow it
 */
export function connectionText(ends: NamedEndsView, protocol: DecisionProtocol, decision: DecisionView): string {
  const { port } = decision.outcome.dialled;
  const service = port === null ? `over ${protocol.toUpperCase()}` : `on ${protocol.toUpperCase()} port ${port}`;
  const paragraphs = outcomesOf(decision).map((outcome) =>
    [
      heading(ends, outcome.verdict, service),
      ...translationLines(outcome),
      ...reasonLines(outcome),
      ...policyLines(outcome),
      ...noteLines(outcome),
    ].join("\n"),
  );
  return [paragraphs.join("\n\n"), ...notes(ends)].join("\n");
}

/**
 * Formats the decisions on all ports: the open ones, and each reason for which others are not.
 * @example
 * shop/web (10.32.0.1) may connect to shop/db (10.36.0.1) on these ports only
 *   TCP 5432  by shop/db ingress 1
 *   denied on office (policy_ingress): ...
 *   ingress of shop/db  isolated by shop/db, which does not allow it
 */
export function portsText(ends: NamedEndsView, ranges: readonly PortRangeView[]): string {
  const { verdict } = bestRange(ranges).outcome;
  // If every port is denied, the reasons for single reserved ports, such as DHCP's, would only distract.
  const isTelling = ({ firstPort, lastPort }: PortRangeView, at: number) =>
    verdict !== "denied" || at === 0 || firstPort !== lastPort;
  const outcomes = ranges
    .filter(isTelling)
    .flatMap(outcomesOf)
    .filter((outcome) => outcome.verdict !== "allowed");
  // The sentences of one reason may differ in their ports, so the first stands for all.
  const stops = Array.from(
    Map.groupBy(outcomes, ({ reason, host }) => `${reason} ${host.id}`).values(),
    (alike) => alike[0] as (typeof alike)[number],
  );
  let ports = stops.length === 0 ? "on every port" : "on these ports only";
  if (verdict !== "allowed") ports = "on any port";
  return [
    heading(ends, verdict, ports),
    ...(isUnrestricted(ranges) ? [] : openRangeLines(ranges)),
    ...stops.flatMap((outcome) => [...reasonLines(outcome), ...policyLines(outcome)]),
    ...noteLines(bestRange(ranges).outcome),
    ...notes(ends),
  ].join("\n");
}

function heading({ from, to }: NamedEndsView, verdict: DecisionVerdict, service: string): string {
  const place = ({ name, address }: NamedEndView) => (name && address ? `${name} (${address})` : (name ?? address));
  if (verdict === "unknown")
    return `it is unknown whether ${place(from)} is allowed to connect to ${place(to)} ${service}`;
  return `${place(from)} may ${verdict === "allowed" ? "" : "not "}connect to ${place(to)} ${service}`;
}

function notes({ from, to, warnings = [] }: NamedEndsView): readonly string[] {
  const floating = [from, to]
    .filter((end) => end.floating)
    .map(
      ({ address, name }) =>
        `  ! ${address} can move to another container. This result is valid only while ${name} has the address, and no podSelector matches the address`,
    );
  return [
    ...new Set([from, to].flatMap(({ name, ownNetworks }) => ownNetworkNotes({ pod: name, ownNetworks }))),
    ...floating,
    ...warnings.map((warning) => `  ! ${warning}`),
  ];
}
