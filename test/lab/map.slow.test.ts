/** Any host shows the whole mesh: its own part at once, and the others as soon as their descriptions arrive. */
import { expect, test } from "vitest";
import type { MapHostView, MapView } from "../../api/mesh-map.ts";
import { meshLab, until } from "./mesh-lab.ts";

const lab = meshLab({ hosts: 3 });

const hostIn = ({ hosts }: MapView, name: string) => hosts.find((host) => host.name === name) as MapHostView;

test("who looks at one host sees containers, paths and flows of all", async () => {
  const stream = lab.start("h2c1", "ping", "-i0.01", "-s1000", lab.address("h3c1"));
  const client = lab.client("h1");
  const first = await client.call("GET /v1/map");
  expect(hostIn(first, "h1")).toMatchObject({ state: "self", describedMs: 0, containers: [{}] });
  const map = await until(
    async () => {
      const view = await client.call("GET /v1/map");
      const path = hostIn(view, "h2").paths.find(({ to }) => to === hostIn(view, "h3").id);
      const isCounted = view.flows.some(({ to, bytesOut }) => to.address === lab.address("h3c1") && bytesOut > 50_000);
      return isCounted && path?.loss === 0 && view;
    },
    { what: "h1 to know of the stream from h2 to h3", everyMs: 1_000 },
  );
  await stream.stop();
  expect(map.self).toBe(hostIn(map, "h1").id);
  for (const [at, name] of ["h1", "h2", "h3"].entries()) {
    const host = hostIn(map, name);
    expect(host.containers.flatMap(({ addresses }) => addresses)).toContain(lab.address(`${name}c1`));
    expect(host.state).toBe(at === 0 ? "self" : "reachable");
  }
  const path = hostIn(map, "h2").paths.find(({ to }) => to === hostIn(map, "h3").id);
  expect(path).toMatchObject({ path: "sleeve", encrypted: true, loss: 0, why: expect.stringMatching(/\w/) });
});
