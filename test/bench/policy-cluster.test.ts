/** The policies' cluster has the stated size, and allows just the connections that are measured. */
import { expect, test } from "vitest";
import { isAllowed } from "../policy/judge.ts";
import {
  calledPods,
  forbiddenPort,
  podsHere,
  policyCluster,
  policyCounts,
  servicePort,
  someOf,
} from "./policy-cluster.ts";

test.each(policyCounts)("%i policies, those about the pods that are measured in their middle", (count) => {
  const { policies, ...others } = policyCluster();
  expect([others.namespaces.length, others.pods.length, policies.length]).toEqual([100, 5_000, 1_000]);
  const some = someOf(policies, count);
  const [caller] = podsHere();
  const isOfCaller = ({ metadata: { namespace, name } }: (typeof policies)[number]) =>
    namespace === caller?.namespace && name === caller.labels["app"];
  expect(some).toHaveLength(count);
  expect(Math.abs(some.findIndex(isOfCaller) - count / 2)).toBeLessThanOrEqual(count / 20);
  for (const called of calledPods()) {
    const isOpen = (port: number) => {
      const [from = "", to = ""] = [caller, called].map((pod) => pod?.addresses[0]);
      return isAllowed({ ...others, policies: some }, { from, to, protocol: "TCP", port });
    };
    expect([servicePort, forbiddenPort].map(isOpen)).toEqual([true, false]);
  }
});
