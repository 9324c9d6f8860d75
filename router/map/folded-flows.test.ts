/** The flows that a host chooses for the map when it has too many. */
import { expect, test } from "vitest";
import type { FlowEndView, MapFlowView } from "../../api/mesh-map.ts";
import { foldedFlows } from "./folded-flows.ts";

const container = (name: string): FlowEndView => ({ type: "container", name, address: "10.32.0.1", host: "a" });
const site = (name: string): FlowEndView => ({ type: "name", name, address: null, host: null });

function flow(from: string, to: FlowEndView, bytesIn: number, more: Partial<MapFlowView> = {}): MapFlowView {
  const usual = { protocol: "tcp", port: 443, bytesOut: 0, lastMs: 1, verdict: "allowed", policies: [] } as const;
  return { from: container(from), to, bytesIn, ...usual, ...more };
}

const many = <Item>(length: number, make: (at: number) => Item) => Array.from({ length }, (_, at) => make(at));
const crawled = many(500, (at) => flow("crawler", site(`site${at}.example.com`), 9_000 - at));
const scanned = many(100, (at) => flow("scanner", site(`closed${at}.example.com`), 60, { verdict: "denied" }));
const refusedName = flow("build", site("cache.example.org"), 0, { protocol: "dns", verdict: "denied" });
const quiet = (length: number) => many(length, (at) => flow("web", container(`db${at}`), 1));
const bytesOf = (flows: readonly MapFlowView[]) => flows.reduce((sum, { bytesIn }) => sum + bytesIn, 0);

test("a crawler and a scanner push out no flow between containers and no refused name, and their bytes still count", () => {
  const all = [...crawled, ...scanned, ...quiet(30), refusedName];
  const folded = foldedFlows(all, 64);
  expect(folded.length).toBeLessThanOrEqual(64);
  expect(folded).toEqual(expect.arrayContaining([...quiet(30), refusedName, crawled[0]]));
  expect(bytesOf(folded)).toBe(bytesOf(all));
});

test("many flows between containers leave a quarter of the places to names", () => {
  const folded = foldedFlows([...crawled, ...quiet(100)], 64);
  expect([folded.length, folded.filter(({ to }) => to.type === "name").length]).toEqual([64, 16]);
});

test("a container with many refused names does not hide the refused name of another", () => {
  const flood = many(500, (at) => flow("agent", site(`q${at}.example.com`), 0, { protocol: "dns", verdict: "denied" }));
  expect(foldedFlows([...flood, refusedName], 64)).toContainEqual(refusedName);
});

test("the replicas of two busy services do not hide the connection between two quiet ones", () => {
  const replica = (service: string, at: number) => ({
    ...container(`shop-${service}-${at}`),
    labels: { "com.docker.compose.project": "shop", "com.docker.compose.service": service },
  });
  const busy = many(100, (at) => flow("", replica("api", at % 10), 9_000, { from: replica("web", at) }));
  const folded = foldedFlows([...busy, flow("", replica("db", 1), 1, { from: replica("api", 1) })], 64);
  expect(folded.at(-1)?.to.workload).toEqual({ kind: "compose", project: "shop", service: "db" });
});

test("the map gets no labels", () => {
  const labelled = flow("web", { ...container("db"), namespace: "shop", labels: { app: "db" } }, 1);
  expect(foldedFlows([labelled], 64)).toEqual([flow("web", container("db"), 1)]);
});
