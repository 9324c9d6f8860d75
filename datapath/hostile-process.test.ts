/** A datapath process that an attacker controls: the router survives any message, and replaces it after an invalid one. */
import { mkdtempSync, rmSync } from "node:fs";
import { createServer, type Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as fc from "fast-check";
import { afterEach, describe, expect, it } from "vitest";
import { ProcessClient } from "./process-client.ts";
import { type FromProcess, readEvent } from "./process-messages.ts";
import { type ToyHost, ToyMesh } from "./testing/toy-mesh.ts";
import { nothingElse } from "./testing/toy-process.ts";

let server: Server | undefined;
let directory = "";
afterEach(() => {
  server?.close();
  rmSync(directory, { recursive: true, force: true });
});

/** Connects to a process that sends `line`. Returns the client's events and the text that the process received. */
async function answerTo(line: string): Promise<{ readonly events: readonly FromProcess[]; readonly received: string }> {
  directory = mkdtempSync(join(tmpdir(), "weave-process-"));
  const path = join(directory, "socket");
  const events: FromProcess[] = [];
  const received = new Promise<string>((resolve) => {
    server = createServer((socket) => {
      let text = "";
      socket.on("data", (chunk) => (text += chunk.toString()));
      socket.on("end", () => resolve(text));
      socket.on("error", () => {});
      socket.write(`${line}\n`);
    }).listen(path);
  });
  const closed = new Promise<string>((resolve) => {
    void ProcessClient.connect(path, { message: (event) => events.push(event), closed: resolve });
  });
  expect(await closed).toMatch(/^stopped the datapath process, which sent an invalid message/);
  return { events, received: await received };
}

describe("a process that sends an invalid message is stopped", () => {
  it.each([
    ["no JSON", "{"],
    ["nested deeply", "[".repeat(100_000)],
    ["a batch that is too long", "\0peersize"],
    ["an unknown kind", '{"kind":"other"}'],
    ["no number", '{"kind":"path","peer":"1","alive":true}'],
    ["a name with control characters", '{"kind":"counters","totals":{"a\\u001b[2J":1},"peers":[],"macs":0}'],
    ["another protocol", '{"kind":"state","protocol":1}'],
  ])("%s", async (_what, line) => {
    expect(await answerTo(line)).toEqual({ events: [], received: '{"kind":"stop"}\n' });
  });
});

const id = fc.oneof(fc.constantFrom(1, 2, 3), fc.integer({ min: 1, max: 0xffffffff }));
const idOrNone = fc.oneof(fc.constant(0), id);
const count = fc.oneof(fc.nat(10), fc.maxSafeNat());
const time = fc.oneof(fc.constant(-1), fc.nat(100_000), fc.maxSafeNat());
const mac = fc.nat(9).map((last) => `02:00:00:00:00:0${last}`);
const endpoint = fc.record({
  host: fc.constantFrom("10.0.0.1", "fd00::1", "::::"),
  port: fc.integer({ min: 1, max: 65_535 }),
});
const state = fc.constantFrom("unknown", "alive", "dead");
const kind = <Kind extends string>(name: Kind) => fc.constant(name);
const peerCounters = fc
  .record({
    peer: id,
    hop: idOrNone,
    path: state,
    framesOut: count,
    framesIn: count,
    bytesOut: count,
    bytesIn: count,
    relayed: count,
    rttMicros: time,
    heardMs: time,
    echoMs: time,
    observedAddress: endpoint,
    hearsUsMs: time,
  })
  .map((counters) => ({ ...nothingElse, ...counters }));
const event = fc.oneof(
  fc.record({ kind: kind("session-wanted"), peer: id }),
  fc.record({ kind: kind("session-confirmed"), localIndex: id }),
  fc.record({ kind: kind("path"), peer: id, alive: fc.boolean() }),
  fc.record({ kind: kind("endpoint-changed"), peer: id, endpoint }),
  fc.record({
    kind: kind("nat-timeout"),
    peer: id,
    silenceMs: count,
    outcome: fc.constantFrom("kept", "lost", "unknown"),
  }),
  fc.record({ kind: kind("segment"), peer: id, payload: fc.uint8Array({ minLength: 1, maxLength: 99 }).map(hex) }),
  fc.record({ kind: kind("probe"), endpoint, datagram: fc.uint8Array({ minLength: 44, maxLength: 99 }).map(hex) }),
  fc.record({ kind: kind("path-mtu"), peer: id, mtu: count }),
  fc.record({ kind: kind("mac"), mac, peer: idOrNone }),
  fc.record({ kind: kind("mac-flapping"), mac, peers: fc.tuple(idOrNone, idOrNone) }),
  fc.record({ kind: kind("macs"), macs: fc.array(fc.tuple(mac, idOrNone)) }),
  fc.record({ kind: kind("fast-path"), peer: id, live: fc.boolean() }),
  fc.record({ kind: kind("counters"), totals: fc.constant({}), peers: fc.array(peerCounters), macs: count }),
);

function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("hex");
}

it("valid events in any order and with any values end no router", async () => {
  await fc.assert(
    fc.property(fc.array(event, { maxLength: 40 }), (events) => {
      const mesh = new ToyMesh(2, 1);
      mesh.startAll();
      mesh.run(1_000);
      const [host] = mesh.hosts as [ToyHost];
      for (const one of events) {
        const message = readEvent(JSON.stringify(one)) as FromProcess;
        mesh.step(host, { kind: "process", message });
        host.router?.status();
      }
      mesh.run(1_000);
    }),
    { numRuns: 60 },
  );
}, 60_000);
