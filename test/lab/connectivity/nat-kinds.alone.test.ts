/** One mesh with every kind of NAT twice: every two containers reach each other, directly where the two NATs permit it. */

import { describe, onTestFinished, test } from "vitest";
import { type NatKind, natKinds } from "../../../weave-cli/lab/nat.ts";
import { meshLab } from "../support/mesh-lab.ts";
import { eventually, isFull, stepsOn } from "../support/steps.ts";
import { startPing } from "../support/traffic/ping-stream.ts";

const hosts = [...natKinds, ...natKinds].map((kind, at) => ({ name: `h${at + 1}`, kind }));
const nats = hosts.flatMap(({ name, kind }) => (kind === "none" ? [] : [`${name}=${kind}`]));
/** Three times the promised time, as everywhere in labs. */
const directWithinMs = 3 * 5_000;
/** h1 dials its neighbours back one at a time, and each that is behind a NAT takes about 8 seconds (reachability-check.ts). */
const checkedWithinMs = 15_000 + 9_000 * hosts.length;

/**
 * Whether hole punching can work (RFC 5128): a peer of a symmetric NAT must accept packets from any port, because it
 * cannot predict that NAT's port. The ports of a NAT that counts up are predictable.
 */
function mayBeDirect(a: NatKind, b: NatKind): boolean {
  const both = [a, b];
  if (both.includes("udp-blocked")) return false;
  // The peer's first packet takes the port, which is then as unknown as a symmetric NAT's.
  if (both.includes("no-firewall")) return both.some((kind) => ["none", "full-cone", "restricted"].includes(kind));
  const isStrict = (kind: NatKind) => kind.startsWith("symmetric") || kind === "port-restricted" || kind === "double";
  return !(both.includes("symmetric") && both.every(isStrict));
}

/** Every kind with every kind once. */
const pairs = hosts
  .slice(0, natKinds.length)
  .flatMap((from, at) => hosts.slice(natKinds.length + at).map((to) => ({ from, to })));

// Eighteen routers need both processors to start.
describe.runIf(isFull)("every kind of NAT", () => {
  const lab = meshLab({ hosts: hosts.length, words: [`--nat=${nats.join(",")}`] });

  test.for(pairs)("$from.kind with $to.kind", async ({ from, to }) => {
    const ping = await startPing(lab, `${from.name}c1`, `${to.name}c1`, 100);
    onTestFinished(() => ping.program.stop());
    const isDirect = async () => {
      const { path, candidates } = await lab.client(from.name).call("GET /v1/trace", { to: to.name });
      return path === "sleeve" && !candidates.some(({ state, why }) => state === "in-use" && why.includes("(TCP)"));
    };
    if (mayBeDirect(from.kind, to.kind)) await eventually(isDirect, directWithinMs).toBe(true);
  });

  test.for(hosts.slice(1))("both ends know whether $name ($kind) can be dialled", async ({ name, kind }) => {
    const { connectionOf } = stepsOn(lab);
    const oneWay = kind !== "none";
    await eventually(
      () => Promise.all([connectionOf("h1", name), connectionOf(name, "h1")]),
      checkedWithinMs,
    ).toMatchObject([{ oneWay }, { oneWay }]);
  });
});
