/**
 * A user opens the map of a large mesh: within 15 s all of up to 300 hosts have described themselves, and no
 * description gets older than that, at 20 requests a second in the long run. After the user closes the map no host is
 * asked. 30 hosts, and 300 in the full run.
 */
import { expect, test } from "vitest";
import type { Millis } from "../../base/time.ts";
import { LargeMesh } from "./large-mesh.ts";
import { writeSettledDisks } from "./settled-disks.ts";

const hosts = process.env["WEAVE_TEST_FULL"] === "1" ? 300 : 30;
const connectionLimit = 30;
const lookEveryMs: Millis = 2_000;

test(`all of ${hosts} hosts are known to who looks, at 20 questions a second`, { timeout: 60 * 60_000 }, () => {
  const mesh = new LargeMesh({ hosts, seed: 7, connectionLimit });
  writeSettledDisks(mesh, hosts, connectionLimit);
  mesh.startAll(0, hosts, 1_000);
  mesh.run(1_000);
  expect(mesh.until(() => mesh.converged(), 120_000)).toBeDefined();
  mesh.run(10_000);
  const looker = mesh.host(0);
  const asked = () => mesh.hosts.reduce((sum, { router }) => sum + (router?.survey().asked ?? 0), 0);
  const look = (forMs: Millis) => {
    for (let at = 0; at < forMs; at += lookEveryMs) {
      looker.look();
      mesh.run(lookEveryMs);
    }
  };
  expect(asked()).toBe(0);
  look(16_000);
  expect(looker.router?.survey().descriptions.size).toBe(hosts - 1);
  look(16_000);
  const ages = [...(looker.router?.survey().descriptions.values() ?? [])].map(({ at }) => looker.localNow - at);
  expect(Math.max(...ages)).toBeLessThan(17_000);
  // The first answer comes at once, the others after a change or when the description gets old.
  expect(asked()).toBeLessThanOrEqual(32 * 20 + 2 * hosts);
  mesh.run(31_000);
  const before = asked();
  mesh.run(10_000);
  expect(asked()).toBe(before);
});
