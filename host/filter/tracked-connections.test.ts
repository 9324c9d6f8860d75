/** Scans and deletions of the kernel's tracked connections. Needs root. */
import { expect, test } from "vitest";
import { entriesPerSlice } from "../slices.ts";
import { scratchNamespace } from "../testing/scratch-namespace.ts";
import { scratchProgram } from "../testing/scratch-program.ts";

const setUp = `
  import { createSocket } from "node:dgram";
  import { forgetConnections, scanConnections, trackConnections } from "${new URL("./tracked-connections.ts", import.meta.url).pathname}";
  const send = async (from, to, count) => {
    const socket = createSocket(from.includes(":") ? "udp6" : "udp4");
    await new Promise((bound) => socket.bind(0, from, bound));
    for (let port = 1; port <= count; port++) await new Promise((sent) => socket.send("x", port, to, sent));
  };
  const track = (count) => trackConnections(Array.from({ length: count }, (_, at) =>
    ({ protocol: 6, client: { address: "10.0.0.1", port: at + 1 }, server: { address: "10.0.0.2", port: 80 } })));
  /** Returns how many entries a scan visits, the most in one turn of the event loop, and the most bytes read at once. */
  const measure = async (netns) => {
    const most = { entries: 0, bytes: 0 };
    const ports = new Set();
    let inTurn = 0;
    await scanConnections(new Set(["10.0.0.2"]), (slice) => {
      if (inTurn === 0) setImmediate(() => { inTurn = 0; });
      inTurn += slice.length;
      most.entries = Math.max(most.entries, inTurn);
      for (const { client, entry } of slice) {
        ports.add(client.port);
        most.bytes = Math.max(most.bytes, entry.body.buffer.byteLength);
      }
    }, netns);
    return { visited: ports.size, ...most };
  };
  const abandon = (netns) =>
    scanConnections(new Set(["10.0.0.2"]), () => { throw new Error("enough"); }, netns).catch(({ message }) => message);
`;

test("connections that an address began or answered are deleted, in both families and behind NAT", async () => {
  await using host = await scratchNamespace("tracked");
  const rules = "add table inet t; add chain inet t c { type nat hook output priority 0; }; add rule inet t c";
  const script = `ip link set lo up; for n in 1 2 3; do ip address add fd00::$n dev lo nodad; done
    nft '${rules} ip daddr 127.0.0.9 dnat ip to 127.0.0.2; add rule inet t c ct state new counter'`;
  expect(await host.run("sh", "-ec", script)).toMatchObject({ status: 0 });
  using program = scratchProgram(host, setUp);
  for (const flow of [
    ["127.0.0.2", "127.0.0.3", 500],
    ["127.0.0.3", "127.0.0.2", 1],
    ["127.0.0.4", "127.0.0.9", 1],
    ["127.0.0.3", "127.0.0.4", 1],
    ["fd00::2", "fd00::3", 1],
    ["fd00::1", "fd00::2", 1],
    ["fd00::1", "fd00::3", 1],
  ])
    await program.ask(`send(...${JSON.stringify(flow)})`);
  const tracked = async () => {
    const { stdout } = await host.run("conntrack", "--dump");
    return Array.from(stdout.matchAll(/^udp.*? src=(\S+) dst=(\S+)/gm), ([, from, to]) => `${from} ${to}`).toSorted();
  };
  expect(await tracked()).toHaveLength(506);
  await program.ask(`Promise.all(["127.0.0.2", "fd00:0::2"].map(forgetConnections))`);
  expect(await tracked()).toEqual(["127.0.0.3 127.0.0.4", "fd00::1 fd00::3"]);
});

test("a large table is scanned and emptied in bounded slices, even after a scan was abandoned", async () => {
  await using host = await scratchNamespace("sliced");
  using program = scratchProgram(host, setUp);
  await program.ask("track(5000)");
  for (const netns of ["undefined", JSON.stringify(host.path)]) {
    expect(await program.ask(`abandon(${netns})`)).toBe("enough");
    const { visited, entries, bytes } = await program.ask<Record<string, number>>(`measure(${netns})`);
    expect(visited).toBe(5_000);
    expect(entries).toBeLessThanOrEqual(entriesPerSlice);
    expect(bytes).toBeLessThanOrEqual(48 << 10);
  }
  await program.ask(`forgetConnections("10.0.0.1")`);
  expect(await program.ask("measure()")).toMatchObject({ visited: 0 });
});
