/** Fetching at the limits. test/simulation/runtimes/discovery.test.ts runs the whole protocol between routers. */
import { expect, test } from "vitest";
import type { Millis } from "../../base/time.ts";
import { labelQueriesPerSecondMax } from "../../gossip/survey/label-messages.ts";
import type { FeatureInput } from "../../gossip/survey/survey-types.ts";
import { idsPerQueryMax } from "../../gossip/survey/wire.ts";
import type { SharedDetails } from "../containers/shared-labels.ts";
import { home, office, TestMesh } from "../testing/test-mesh.ts";
import { bytesPerHostMax, LabelCopies } from "./label-copies.ts";
import { LabelFetcher } from "./label-fetcher.ts";
import { writePage } from "./label-page.ts";

/** `home` fetches from `office`, which has `count` containers with `bytes` of labels each. */
async function fetched(count: number, bytes: number) {
  const mesh = new TestMesh();
  const context = mesh.launch(home);
  const ids = Array.from({ length: count }, (_, index) => `c${index}`);
  const wanted = new Map([[office, new Map(ids.map((id) => [id, 1]))]]);
  const detailsOf = (id: string): SharedDetails => ({
    id,
    labels: { rule: "x".repeat(bytes) },
    exposedPorts: { tcp: [], udp: [], sctp: [] },
    image: "",
    createdAt: 1,
    startedAt: 1,
    hasHealthCheck: false,
  });
  const askedAt: Millis[] = [];
  const copies = new LabelCopies(context.store);
  const send = (input: FeatureInput) => {
    if (input.kind !== "ask-labels") return;
    expect(input.ids.length).toBeLessThanOrEqual(idsPerQueryMax);
    askedAt.push(mesh.clock.now());
    copies.accept(office, writePage(input.ids.slice(0, 1 + 400_000 / bytes).map(detailsOf)), wanted);
    follow();
  };
  const fetcher = new LabelFetcher({ ...context, survey: { send, watch() {} } }, copies);
  const follow = () => fetcher.follow(wanted, new Set([office]));
  follow();
  await mesh.pass(60_000);
  copies.keepOnly(wanted);
  const restored = new LabelCopies(context.store);
  return { askedAt, isFull: restored.isFull(office), kept: ids.filter((id) => restored.get(office, id)).length };
}

test.each([
  { count: 600, bytes: 100, queries: 3 },
  { count: 600, bytes: 2_000, queries: 7 },
])("$count containers with $bytes bytes of labels take $questions questions", async ({ count, bytes, queries }) => {
  const { askedAt, kept } = await fetched(count, bytes);
  expect([kept, askedAt.length]).toEqual([count, queries]);
  expect(askedAt.at(-1)).toBeLessThan(1_000);
});

test("a host's copies end at their limit, and the questions stay below the other host's rate limit", async () => {
  const { askedAt, kept, isFull } = await fetched(100, 190_000);
  expect([kept, askedAt.length, isFull]).toEqual([Math.ceil(bytesPerHostMax / 190_000), kept, true]);
  expect(askedAt[labelQueriesPerSecondMax]).toBeGreaterThan(1_000);
});
