/** Features hear when a host reconnects, even if it never stopped being present. */
import { expect, test } from "vitest";
import { MeasuredMesh } from "./events.ts";

test("the return of a restarted router is reported, so that its outage does not count on", () => {
  const measured = new MeasuredMesh({ hosts: 3, connectionLimit: 100, seed: 1 });
  measured.measure("boot");
  const { mesh } = measured;
  const [watcher, restarting] = [mesh.host(0), mesh.host(1)];
  const staleness: (boolean | undefined)[] = [];
  watcher.observer = {
    launching() {},
    launched() {},
    ended() {},
    take({ kind }) {
      if (kind === "present-changed")
        staleness.push(watcher.router?.topology()?.peers.get(restarting.identity.key)?.stale);
    },
  };
  restarting.kill();
  mesh.run(3_000);
  restarting.start();
  mesh.run(10_000);
  expect(staleness).toEqual([true, false]);
});
