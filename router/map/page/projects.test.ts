/** The view by project: folding loses no container and no flow, and the layout keeps cards and lanes apart. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { MembersView } from "../../../api/members.ts";
import type { MapFlowView, MapHostView } from "../../../api/mesh-map.ts";
import { lanesOf } from "./arcs.ts";
import { dealt, gridFor, placeFromTop } from "./layout.ts";
import { meshOf } from "./mesh.ts";
import { byProject, containersIn, formatFaults, protectionOf } from "./projects.ts";

interface Container {
  readonly host: string;
  readonly project?: string | undefined;
  readonly service: string;
  readonly isRunning: boolean;
  readonly health?: string;
  readonly state?: string;
}

function projectsOf(given: readonly Container[], flows: readonly (readonly [number, number, boolean])[] = []) {
  const all = given.map(({ project, service, state = "protected", ...rest }, at) => ({
    health: "ok",
    ...rest,
    id: `${at}`,
    name: `${service}-${at}`,
    addresses: [],
    names: [],
    protection: { state },
    workload: project && { kind: "compose", project, service },
  }));
  const hosts = ["a", "b"].map((id) => {
    const containers = all.filter(({ host, isRunning }) => host === id && isRunning);
    return { id, name: id, downSince: null, paths: [], containers } as unknown as MapHostView;
  });
  const endOf = (at: number) => ({ ...all[at % all.length], type: "container", address: null });
  const made = flows.map(([from, to, isDenied]) => {
    const verdict = isDenied ? "denied" : "allowed";
    return { from: endOf(from), to: endOf(to), verdict, bytesIn: 1, bytesOut: 1 } as MapFlowView;
  });
  return byProject(
    meshOf({ view: { self: "a", time: 0, hosts, flows: made }, members: {} as MembersView, routes: [], services: [] }),
  );
}

test("each running container is in one row, and each flow in the link between the rows of its ends", async () => {
  const aContainer = fc.record({
    host: fc.constantFrom("a", "b"),
    project: fc.constantFrom("shop", "blog", "standalone", "internet", undefined),
    service: fc.constantFrom("web", "db"),
    isRunning: fc.boolean(),
  });
  const someFlows = fc.array(fc.tuple(fc.nat(), fc.nat(), fc.boolean()));
  await fc.assert(
    fc.property(fc.array(aContainer, { minLength: 1, maxLength: 200, size: "max" }), someFlows, (containers, flows) => {
      const { cards, links } = projectsOf(containers, flows);
      const rows = cards.flatMap(({ services }) => services);
      expect(containersIn(rows).length).toBe(containers.filter(({ isRunning }) => isRunning).length);
      const ids = [...cards, ...rows, ...links].map(({ id }) => id);
      expect(new Set(ids).size).toBe(ids.length);
      expect(links.flatMap((link) => link.flows).length).toBe(flows.length);
      for (const link of links)
        for (const flow of link.flows) {
          expect(link.tone === "refused").toBe(flow.verdict === "denied");
          for (const end of ["from", "to"] as const)
            expect(link[end].members?.map(({ name }) => name)).toContain(flow[end].name);
        }
    }),
  );
});

const replica = (service: string, more: Partial<Container> = {}) => ({
  host: "a",
  project: "shop",
  service,
  isRunning: true,
  ...more,
});

test("replicas fold across hosts, clients come before their servers, and finished jobs last", () => {
  const jobs = [replica("backup", { isRunning: false }), replica("migrate", { isRunning: false, host: "b" })];
  const flows = [
    [1, 3],
    [2, 3],
    [3, 0],
    [4, 0],
    [5, 0],
  ].map(([from = 0, to = 0]) => [from, to, false] as const);
  const { cards, links } = projectsOf(
    [replica("db"), replica("web"), replica("web", { host: "b" }), replica("logic"), ...jobs],
    flows,
  );
  expect(cards[0]?.services.map(({ label, members }) => `${label}: ${members?.length}`)).toEqual([
    "web: 2",
    "logic: 1",
    "db: 1",
    "2 finished: 2",
  ]);
  expect(links.length).toBe(3);
});

test("healthy and protected replicas do not hide one that is not", () => {
  const { cards } = projectsOf([replica("web"), replica("web", { health: "unhealthy", state: "unprotected" })]);
  expect(cards[0]?.services.map((row) => [formatFaults(row), protectionOf(row)?.text])).toEqual([
    ["1 of 2 unhealthy", "1 unprotected"],
  ]);
});

test("wires that pass each other share a lane only if they end at the same row, and stay within the card", async () => {
  await fc.assert(
    fc.property(fc.array(fc.record({ fromY: fc.nat(20), toY: fc.nat(20) }), { maxLength: 30 }), (arcs) => {
      const { offsets, gutter } = lanesOf(arcs);
      const spans = arcs.map(({ fromY, toY }, at) => ({
        toY,
        top: Math.min(fromY, toY),
        bottom: Math.max(fromY, toY),
        x: offsets[at] ?? 0,
      }));
      const collides = spans.some((a) =>
        spans.some((b) => a.toY !== b.toY && a.x === b.x && a.top <= b.bottom && b.top <= a.bottom),
      );
      expect([collides, spans.every(({ x }) => x > 0 && x < gutter)]).toEqual([false, true]);
    }),
  );
});

test("cards do not overlap, and stay within the drawing", async () => {
  const someHeights = fc.array(fc.integer({ min: 40, max: 900 }), { minLength: 1, maxLength: 30 });
  await fc.assert(
    fc.property(someHeights, fc.integer({ min: 320, max: 3_000 }), (heights, width) => {
      const cards = { width: 300, heights };
      const grid = gridFor(cards, { width, height: 800 });
      const { boxes, height } = placeFromTop(cards, dealt([...heights.keys()], grid.columns), grid);
      expect(boxes.filter((box) => box.x < 0 || box.x + box.width > grid.width || box.y + box.height > height)).toEqual(
        [],
      );
      const overlaps = boxes.some((a) =>
        boxes.some((b) => a !== b && Math.abs(a.x - b.x) < a.width && a.y <= b.y && b.y < a.y + a.height),
      );
      expect(overlaps).toBe(false);
    }),
  );
});
