/** The page's model of a router's answer. */
import { describe, expect, test } from "vitest";
import type { MembersView } from "../../../api/members.ts";
import type { FlowEndView, MapFlowView, MapHostView, MapPathView } from "../../../api/mesh-map.ts";
import { meshOf } from "./mesh.ts";

const path = { path: "sleeve", via: null, rttMicros: 200, loss: 0, endpoint: null, interface: null, encrypted: true };

function host(id: string, paths: readonly Partial<MapPathView>[], rest: object = {}): MapHostView {
  const all = paths.map((one) => ({ ...path, ...one }));
  return { id, name: `host-${id}`, downSince: null, containers: [], paths: all, ...rest } as unknown as MapHostView;
}

function mesh(hosts: readonly MapHostView[], flows: readonly MapFlowView[] = []) {
  return meshOf({ view: { self: "a", time: 0, hosts, flows }, members: {} as MembersView, routes: [], services: [] });
}

describe("a path", () => {
  const texts = (...hosts: readonly MapHostView[]) =>
    mesh(hosts).cards.flatMap(({ paths }) => paths.map(({ text }) => text));

  test("is as good as its worse direction, at both hosts", () => {
    expect(texts(host("a", [{ to: "b" }]), host("b", [{ to: "a", loss: 0.2 }]))).toEqual(["20 % lost", "20 % lost"]);
  });

  test("over a relay is not lossy because the probes of the direct path are lost", () => {
    expect(texts(host("a", [{ to: "b", path: "relay", via: "c", loss: 1 }]), host("b", []), host("c", []))[0]).toBe(
      "via host-c",
    );
  });

  test("says that it is not encrypted", () => {
    expect(texts(host("a", [{ to: "b", encrypted: false }]), host("b", []))[0]).toBe("unencrypted, 0.2 ms");
  });

  test("to a host that is down or gone is not shown", () => {
    expect(texts(host("a", [{ to: "b" }, { to: "z" }]), host("b", [{ to: "a" }], { downSince: 1 }))).toEqual([]);
  });
});

test("a flow stays with the container that began it, also if another one has its address now", () => {
  const containers = ["db", "new"].map((name, at) => ({ id: `${at}`, name, addresses: [`10.32.0.${at}`], names: [] }));
  const to = { type: "container", name: "db", address: "10.32.0.0", host: "a" };
  const flow = (from: FlowEndView, verdict: string) => ({ from, to, verdict, bytesIn: 1, bytesOut: 1 }) as MapFlowView;
  const old = { type: "container", name: "old", address: "10.32.0.1", host: "a" } as const;
  const { links } = mesh(
    [host("a", [], { containers })],
    [
      flow(old, "allowed"),
      flow(old, "allowed"),
      flow({ ...old, name: "new" }, "denied"),
      flow({ type: "internet", name: null, address: "192.0.2.1", host: null }, "denied"),
    ],
  );
  expect(links.map(({ from, tone, flows }) => [from.card.name, from.name, tone, flows.length])).toEqual([
    ["host-a", "old", "idle", 2],
    ["host-a", "new", "refused", 1],
    ["Internet", "external clients", "refused", 1],
  ]);
});
