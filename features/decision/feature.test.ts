/** Which hosts may learn which facts. */
import * as v from "valibot";
import { expect, test } from "vitest";
import { jsonIn } from "../../base/json/values.ts";
import type { FeatureInput, FeatureOutput } from "../../gossip/survey/survey-types.ts";
import type { FactsQuery } from "../../gossip/survey/wire.ts";
import { home, office, TestMesh } from "../testing/test-mesh.ts";
import { type DecisionDeps, Decisions } from "./feature.ts";
import { HostFacts } from "./snapshot.ts";

const readings = [
  new HostFacts("private", v.number()).from(() => 1),
  new HostFacts("common", v.number(), "members").from(() => 2),
  new HostFacts("starting", v.number(), "members").from(() => expect.fail("the feature has not begun")),
];

test.each([
  ["an admin", { state: "admin", terms: {} }, ["private", "common", "failures"]],
  ["a member", { state: "member", terms: {} }, ["common", "failures"]],
  ["a confined host", { state: "member", terms: { networks: [] } }, []],
  ["a removed host", { state: "removed", terms: {} }, []],
  ["a stranger", { peer: home, state: "member", terms: {} }, []],
])("the facts that %s gets", async (_requester, member, expected) => {
  const sent = Promise.withResolvers<FeatureInput>();
  const watchers: ((output: FeatureOutput) => void)[] = [];
  new Decisions({
    ...new TestMesh().launch(home),
    kernel: { protections: { missing: () => [] } },
    members: () => ({ hosts: [{ peer: office, ...member }] }),
    isAdmin: () => member.state === "admin",
    survey: { send: sent.resolve, watch: watchers.push.bind(watchers) },
    contributions: () => [{ readings }],
  } as unknown as DecisionDeps);
  watchers[0]?.({ kind: "facts-wanted", host: office, query: { after: "0" } as FactsQuery });
  const answer = await sent.promise;
  expect(answer.kind === "facts" && Object.keys(jsonIn(answer.page) as object)).toEqual(expected);
});
