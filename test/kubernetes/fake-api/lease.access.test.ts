/** When a controller may act, by the Lease in an API server. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { testVariants } from "../../../base/testing/variants.ts";
import { ApiServer } from "../../../kube/api-server.ts";
import { ControllerLease } from "../../../kube/controller/lease.ts";
import { startApiServer, type TestApiServer } from "./api-server.ts";

let api: TestApiServer;
let namespaces = 0;

beforeAll(async () => {
  api = await startApiServer();
});
afterAll(() => api.close());

/** Two controllers of a new namespace. Each has its own clock. `first` has claimed the Lease at 0 ms. */
async function controllers() {
  const namespace = `weave-${namespaces++}`;
  api.store.create(`/apis/coordination.k8s.io/v1/namespaces/${namespace}/leases`, {
    metadata: { name: "weave-controller" },
  });
  const server = new ApiServer({ url: api.url, authority: undefined, token: () => undefined });
  const controller = () => {
    const clock = { ms: 0 };
    return Object.assign(new ControllerLease(server, namespace, () => clock.ms), { clock });
  };
  const [first, second] = [controller(), controller()];
  await first.claim();
  return { first, second };
}

testVariants(
  "a controller takes a Lease that it has seen unchanged for 30 s",
  async ({ waitsMs, holder }: { waitsMs: number; holder: "is silent" | "renews" }) => {
    const { first, second } = await controllers();
    second.clock.ms = 100_000;
    await second.claim();
    if (holder === "renews") await first.claim();
    second.clock.ms += waitsMs;
    await second.claim();
    return second.term !== undefined;
  },
  { waitsMs: 30_000, holder: "is silent" },
  true,
  [
    ["waitsMs", 29_999, false],
    ["holder", "renews", false],
  ],
);

/** The first controller's clock stands still meanwhile, as on a suspended machine. */
async function takeOver({ second }: Awaited<ReturnType<typeof controllers>>): Promise<void> {
  await second.claim();
  second.clock.ms += 30_000;
  await second.claim();
}

testVariants(
  "a holder that renews within 20 s continues its term",
  async ({ afterMs, wasReplaced }: { afterMs: number; wasReplaced: boolean }) => {
    const both = await controllers();
    const { first } = both;
    const { term } = first;
    if (wasReplaced) await takeOver(both);
    first.clock.ms = afterMs;
    await first.claim();
    if (first.term === undefined) return "no term";
    return first.term === term ? "same term" : "new term";
  },
  { afterMs: 19_999, wasReplaced: false },
  "same term",
  [
    ["afterMs", 20_000, "new term"],
    ["wasReplaced", true, "no term"],
  ],
);

testVariants(
  "a holder acts for 20 s after its renewal",
  async ({ afterMs }: { afterMs: number }) => {
    const { first } = await controllers();
    first.clock.ms = afterMs;
    return first.term !== undefined;
  },
  { afterMs: 19_999 },
  true,
  [["afterMs", 20_000, false]],
);

test("a released Lease is free at once, and its former holder stops", async () => {
  const { first, second } = await controllers();
  await first.release();
  await second.claim();
  expect([first.term, second.term]).toEqual([undefined, expect.anything()]);
});

test("a controller that was replaced does not release its successor's Lease", async () => {
  const both = await controllers();
  await takeOver(both);
  await both.first.release();
  await both.first.claim();
  expect(both.first.term).toBeUndefined();
});
