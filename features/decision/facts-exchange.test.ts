/** Two hosts exchange facts in virtual time. The messages between them are tested in gossip/survey. */
import * as v from "valibot";
import { expect, test } from "vitest";
import type { PeerKey } from "../../base/host-id.ts";
import type { FeatureInput, FeatureOutput } from "../../gossip/survey/survey-types.ts";
import { type FactsQuery, pageBytesMax } from "../../gossip/survey/wire.ts";
import { home, laptop, office, TestMesh } from "../testing/test-mesh.ts";
import { FactsExchange } from "./facts-exchange.ts";
import { HostFacts } from "./snapshot.ts";

const text = new HostFacts("text", v.string());
const port = new HostFacts("port", v.number());

/** Returns what `home` learns from `office`, which reports these facts, and from `laptop`, which is silent. */
async function fetchFrom(facts: object) {
  const mesh = new TestMesh();
  const inboxes = new Map<PeerKey, (output: FeatureOutput) => void>();
  const exchangeOf = (self: PeerKey) => {
    const send = (input: FeatureInput) => {
      const deliver = inboxes.get(input.host);
      if (input.kind === "facts") deliver?.({ kind: "facts-received", host: self, page: input.page });
      if (input.kind === "ask-facts")
        deliver?.({ kind: "facts-wanted", host: self, query: { after: input.after } as FactsQuery });
    };
    return new FactsExchange({
      clock: mesh.clock,
      present: () => new Set([home, office, laptop]),
      survey: { send, watch: (received) => void inboxes.set(self, received) },
      factsFor: async () => facts,
    });
  };
  exchangeOf(office);
  const fetched = exchangeOf(home).fetch([office, laptop], [text, port]);
  await mesh.pass(10_000);
  const byHost = await fetched;
  expect(byHost.get(laptop)?.size).toBe(0);
  return { text: byHost.get(office)?.get(text), port: byHost.get(office)?.get(port) };
}

const envelopeBytes = JSON.stringify({ text: "", port: 80 }).length;
const factsOfSize = (bytes: number) => ({ text: "x".repeat(bytes - envelopeBytes), port: 80 });

test.each([pageBytesMax - 1, pageBytesMax, pageBytesMax + 1, 64 * pageBytesMax - 1])(
  "facts of %i bytes arrive whole",
  async (bytes) => {
    const facts = factsOfSize(bytes);
    const { text, port } = await fetchFrom(facts);
    expect([text === facts.text, port]).toEqual([true, 80]);
  },
);

test("a host that exceeds the limit has no facts, and an invalid part costs only that part", async () => {
  expect((await fetchFrom(factsOfSize(64 * pageBytesMax))).port).toBeUndefined();
  expect(await fetchFrom({ text: 5, port: 80 })).toEqual({ text: undefined, port: 80 });
});
