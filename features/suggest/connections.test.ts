/** Merging flow records in which connections recur and addresses are reused. test/policy/suggest.test.ts judges the policies. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { FlowEndView, FlowRecordView, RecordedFlowView } from "../../api/mesh-map.ts";
import { connectionsIn } from "./connections.ts";

const mesh = { ranges: ["10.32.0.0/13"], running: [], confinedHosts: new Map() };
const container = (app: string, address: string, more: Partial<FlowEndView> = {}): FlowEndView => ({
  type: "container",
  name: "app",
  host: "h1",
  namespace: "shop",
  labels: { app },
  address,
  ...more,
});
const db = container("db", "10.32.0.1");
const web = container("web", "10.32.0.2");

const flow = (more: Partial<RecordedFlowView>) =>
  ({
    from: web,
    to: db,
    protocol: "tcp",
    port: 5432,
    verdict: "allowed",
    answered: true,
    lastMs: 0,
    ...more,
  }) as RecordedFlowView;

function merged(...records: readonly (readonly RecordedFlowView[])[]): readonly string[] {
  const hosts = records.map((flows, at) => ({ id: `h${at}`, flows }) as FlowRecordView);
  return connectionsIn(hosts, mesh)
    .map(({ from, port, outcome, lastMs }) => `${from.namespace}/${from.labels?.["app"]} ${port} ${outcome} ${lastMs}`)
    .toSorted();
}

test("a container that reuses an address and a name does not inherit its predecessor's connections", () => {
  const successors = [container("job", "10.32.0.2"), { ...web, namespace: "bank" }];
  const attempts = successors.map((from) => flow({ from, answered: false }));
  expect(merged([flow({ from: { ...web, ended: true } }), ...attempts])).toEqual([
    "bank/web 5432 unanswered 0",
    "shop/job 5432 unanswered 0",
    "shop/web 5432 answered 0",
  ]);
});

test("a connection that recurs keeps its answer and its latest time, and a later denial is listed beside it", () => {
  const again = [flow({ answered: false, lastMs: 5 }), flow({ verdict: "denied", answered: false, lastMs: 1 })];
  expect(merged([flow({ lastMs: 9 })], again)).toEqual(["shop/web 5432 answered 5", "shop/web 5432 denied 1"]);
});

test("records give the same connections in any order, and when one is merged again", async () => {
  const flows = fc.array(
    fc
      .record({
        from: fc.constantFrom(web, { ...web, ended: true }, container("job", "10.32.0.2")),
        verdict: fc.constantFrom("allowed" as const, "denied" as const),
        answered: fc.boolean(),
        lastMs: fc.nat(3),
      })
      .map(flow),
  );
  await fc.assert(
    fc.property(flows, flows, (a, b) => {
      expect(merged(b, a, b)).toEqual(merged(a, b));
    }),
  );
});
