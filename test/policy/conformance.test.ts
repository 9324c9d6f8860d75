/**
 * The published cases, for the compiled rules of two hosts and for the judge of the random tests. Kubernetes' own suite needs a
 * cluster and runs only at night (test/kubernetes/upstream-conformance). It has none of Weave Net's cases, and skips those with SCTP there.
 */
import { expect, test } from "vitest";
import { Compiler } from "../../features/policy/compiler/compile.ts";
import { wholeOf } from "../../features/policy/compiler/rule-set.ts";
import { conformanceCases } from "./conformance.ts";
import { clusterOnHost } from "./hosts.ts";
import { lets } from "./interpret.ts";
import { isAllowed, type Probe } from "./judge.ts";

test.each(conformanceCases())("$name", ({ steps }) => {
  for (const { objects, expected } of steps) {
    const hosts = [0, 1].map((host) => wholeOf(new Compiler().compile(clusterOnHost(objects, host)).rules.values()));
    const wrongAnswersOf = (allows: (probe: Probe) => boolean) =>
      expected.filter((answer) => allows(answer.probe) !== answer.isAllowed);
    expect({
      rules: wrongAnswersOf((probe) => hosts.every((rules) => lets(rules, probe))),
      evaluate: wrongAnswersOf((probe) => isAllowed(objects, probe)),
    }).toEqual({ rules: [], evaluate: [] });
  }
});
