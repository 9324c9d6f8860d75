/** The changed fields of a policy, as a plan prints them. */
import { expect, test } from "vitest";
import { policyChange } from "./changes.ts";
import { changeLines } from "./plan-text.ts";

const rule = (port: number) => ({ ports: [{ port }] });

test.for([
  [{ ingress: [rule(6_379)] }, { ingress: [rule(6_380)] }, ["spec.ingress[0].ports[0].port: 6379 -> 6380"]],
  [
    { ingress: [rule(1), rule(2), rule(3)] },
    { ingress: [rule(1), rule(3)] },
    ["- spec.ingress[1]: { ports: [{ port: 2 }] }"],
  ],
  [{ ingress: [rule(1)] }, { ingress: [{}, rule(1)] }, ["+ spec.ingress[0]: {}"]],
  [
    { podSelector: { matchLabels: { "weave.host": "h1" } } },
    { podSelector: { matchLabels: { constructor: "no" } } },
    ['- spec.podSelector.matchLabels["weave.host"]: h1', '+ spec.podSelector.matchLabels.constructor: "no"'],
  ],
] as const)("a changed policy lists only the fields that differ: %j", ([before, after, lines]) => {
  expect(changeLines(policyChange({ id: "policy/shop/db", before, after }))).toEqual([
    "~ policy shop/db",
    ...lines.map((line) => `    ${line}`),
  ]);
});
