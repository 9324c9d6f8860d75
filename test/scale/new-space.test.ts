/**
 * Hosts get their first space and use it at once. Every other host's datapath must know the owner within the
 * second for which it holds a frame (datapath/native/delivery.h). 16 hosts, and 100 in the full run.
 */
import { expect, test } from "vitest";
import { usersIn } from "../simulation/ownership-table.ts";
import { LargeMesh } from "./large-mesh.ts";

const [hosts, connectionLimit] = process.env["WEAVE_TEST_FULL"] === "1" ? [100, 10] : [16, 5];
const stepMs = 5;

test(`all of ${hosts} hosts accept a new address within a second`, { timeout: 30 * 60_000 }, () => {
  // Few connections, so that records pass several hosts.
  const mesh = new LargeMesh({ hosts, seed: 3, connectionLimit });
  mesh.startAll(1, hosts, 3_000);
  mesh.run(3_000);
  expect(mesh.until(() => mesh.converged(), 120_000)).toBeDefined();
  mesh.run(20_000);

  const waiting = new Set<{ readonly key: string; readonly address: number; readonly since: number }>();
  for (const host of mesh.hosts.slice(1))
    mesh.time.after(host.index * 100, () => {
      const owner = { container: "first", interface: "eth0" };
      host.request({ kind: "allocate", owner, subnet: undefined }, (reply) => {
        for (const { address } of reply.ok && "addresses" in reply ? reply.addresses : [])
          waiting.add({ key: host.identity.key, address, since: mesh.time.now });
      });
    });
  const delays: number[] = [];
  for (const end = mesh.time.now + 60_000; delays.length < hosts - 1 && mesh.time.now < end; mesh.run(stepMs))
    for (const one of waiting) {
      if (!mesh.allHold(({ twin }) => usersIn(twin.ownership, one.address).includes(one.key))) continue;
      delays.push(mesh.time.now - one.since);
      waiting.delete(one);
    }
  delays.sort((a, b) => a - b);
  console.log(
    `until the last host accepts: median ${delays[hosts >> 1]?.toFixed()} ms, at most ${delays.at(-1)?.toFixed()} ms`,
  );
  expect(delays).toHaveLength(hosts - 1);
  expect(delays.at(-1)).toBeLessThan(1_000);
});
