/**
 * Two hosts that cannot reach each other, and two that may relay, on lines of different delay: the faster one is taken, a
 * better one that appears is taken without a lost ping, one that is killed under load is replaced. All the while neither
 * relay sees on any of its interfaces, the TAP device among them, anything of the unicast that it carries.
 */
import { randomBytes } from "node:crypto";
import { execPath } from "node:process";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { DatapathPeerView } from "../../api/status.ts";
import { clientOf } from "../../weave-cli/lab/host-process.ts";
import { labCut, labSetLine } from "../../weave-cli/lab/link.ts";
import { labKill } from "../../weave-cli/lab/power.ts";
import { hostNamed, type Lab, readLab } from "../../weave-cli/lab/state.ts";
import { meshLab, until } from "./mesh-lab.ts";
import { longestSilenceMs, startPing, stopPings } from "./ping-stream.ts";
import { UnderlayCapture } from "./underlay-capture.ts";

const program = fileURLToPath(new URL("marker-program.ts", import.meta.url));
const port = "7100";
const backMsMax = 5_000;
const mesh = meshLab({ hosts: 4 });
let lab: Lab;

beforeAll(async () => {
  lab = await readLab(mesh.name);
  await delay("h2", 30);
  await delay("h3", 10);
  await labCut({ lab: mesh.name, from: "h1", to: "h4", oneWay: false });
});

/** Between h1 and a relay, each way. */
const delay = (relay: string, ms: number) =>
  labSetLine({ lab: mesh.name, from: "h1", to: relay, oneWay: false }, { delayUs: 1_000 * ms });

async function peerOf(host: string, name: string): Promise<DatapathPeerView | undefined> {
  const { peers } = (await clientOf(hostNamed(lab, host)).call("GET /v1/status")).datapath;
  return peers.find((peer) => peer.name === name);
}

/** Both ends choose for themselves. */
const relayBecomes = (relay: string) =>
  until(
    async () => {
      const ends = await Promise.all([peerOf("h1", "h4"), peerOf("h4", "h1")]);
      return ends.every((peer) => peer?.path === "relay" && peer.via === relay);
    },
    { what: `h1 and h4 to have ${relay} as their relay`, everyMs: 100 },
  );

const pinging = () => startPing(mesh, "h1c1", "h4c1");

const captures: UnderlayCapture[] = [];
afterAll(() => Promise.all(captures.map((capture) => capture.remove())));

async function captureOf(host: string): Promise<UnderlayCapture> {
  const capture = new UnderlayCapture(mesh.name, hostNamed(lab, host).netns);
  captures.push(capture);
  await capture.begun();
  return capture;
}

test("the best relay is taken, another one when it is better or the first is dead, and none can read what it carries", {
  timeout: 240_000,
}, async () => {
  const marker = randomBytes(32);
  const receiver = mesh.start("h4c1", execPath, program, "receive", port);
  await receiver.printed("listening");
  await (await pinging()).program.stop();
  const [h2, h3, h4] = await Promise.all(["h2", "h3", "h4"].map(captureOf));
  mesh.start("h1c1", execPath, program, "send", mesh.address("h4c1"), port, marker.toString("hex"));
  await receiver.printed("tcp");

  await relayBecomes("h3");
  // Measured from end to end, so it includes the line's delay twice, once earlier measurements have faded.
  await until(
    async () => {
      const ways = (await peerOf("h1", "h4"))?.candidates.filter(({ path }) => path === "relay") ?? [];
      const [fast, slow] = ways.toSorted((one, other) => (one.rttMicros ?? 0) - (other.rttMicros ?? 0));
      return fast?.state === "in-use" && (fast.rttMicros ?? 0) > 15_000 && (slow?.rttMicros ?? 0) > 30_000;
    },
    { what: "the round trips over both relays", everyMs: 200 },
  );

  const whileBetter = await pinging();
  await delay("h2", 0);
  await relayBecomes("h2");
  const [changed] = await stopPings([whileBetter]);
  expect(changed?.lost).toEqual([]);
  const seenByH2 = (await h2?.end())?.bytes;

  const whileKilled = await pinging();
  await labKill(mesh.name, "h2", "host");
  await relayBecomes("h3");
  const silence = longestSilenceMs(whileKilled);
  const [killed] = await stopPings([whileKilled]);
  console.info(`a relay killed under load: ${silence} ms without an answer`);
  expect(killed?.lost.length).toBeGreaterThan(0);
  expect(silence).toBeLessThan(backMsMax);

  const seen = [seenByH2, (await h3?.end())?.bytes, (await h4?.end())?.bytes];
  const twice = Buffer.concat([marker, marker]);
  const windows = Array.from({ length: marker.length }, (_, i) => twice.subarray(i, i + 8));
  const found = seen.map((bytes) => windows.filter((window) => bytes?.includes(window)).length);
  // The receiver's host has it on the way to its container, so the search works.
  expect(found).toEqual([0, 0, marker.length]);
  for (const bytes of seen) expect(bytes?.length).toBeGreaterThan(100_000);
});
