/**
 * Handshakes a second on one core, compared with an earlier commit. Both ends run in this process without a network. The two
 * versions take turns, and the clock is processor time, so other work on the machine changes the ratio little.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import protobuf from "protobufjs/minimal.js";
import { assert } from "../../base/assert.ts";
import { bytesEqual } from "../../base/bytes.ts";
import type { HandshakeOutput } from "../../crypto/handshake.ts";
import { installation } from "../../host/program.ts";
import { run } from "../../host/run.ts";
import { ratioOf, summaryOf } from "./statistics.ts";

/** The last commit without ML-KEM. */
export const beforeMlKem = "fb7c8ff";
const turnsPerRound = 8;
const turnMicros = 100_000;

export interface HandshakeFigure {
  readonly kind: string;
  /** Handshakes a second: medians of the turns. */
  readonly before: number;
  readonly now: number;
  /** Now to before: the median of the turns' ratios. */
  readonly ratio: number;
}

/** @throws HOST_COMMAND_FAILED if this is not a clone that has the commit */
export async function measureHandshakes(commit: string, rounds: number): Promise<readonly HandshakeFigure[]> {
  // Inside the clone, so that both versions use the same libraries.
  const folder = mkdtempSync(join(installation, "build/handshakes-"));
  try {
    const archive = join(folder, "sources.tar");
    await run("git", ["-C", installation, "archive", `--output=${archive}`, commit, "base", "crypto"]);
    await run("tar", ["-xf", archive, "-C", folder]);
    const now = await handshakesIn(installation);
    // Generated code registers its messages globally: the earlier ones must not replace ours.
    for (const name of Object.keys(protobuf.roots)) delete protobuf.roots[name];
    const before = await handshakesIn(folder);
    return (["control connection", "datapath session"] as const).map((kind) => ({
      kind,
      ...compare(before[kind], now[kind], rounds),
    }));
  } finally {
    rmSync(folder, { recursive: true });
  }
}

export function handshakesText(commit: string, figures: readonly HandshakeFigure[]): string {
  const rows = figures.map(
    ({ kind, before, now, ratio }) =>
      `${kind}: ${now.toFixed(0)}, at ${commit} ${before.toFixed(0)}, ratio ${ratio.toFixed(2)}`,
  );
  return ["handshakes in a second of processor time, both ends together", ...rows].join("\n");
}

function compare(before: () => void, now: () => void, rounds: number): Omit<HandshakeFigure, "kind"> {
  const turns = Array.from({ length: (1 + rounds) * turnsPerRound }, () => [rateOf(before), rateOf(now)] as const);
  // The first round warms the compiler up.
  const column = (at: 0 | 1) => turns.slice(turnsPerRound).map((turn) => turn[at]);
  const median = (at: 0 | 1) => summaryOf(column(at))?.median ?? 0;
  return { before: median(0), now: median(1), ratio: ratioOf(column(1), column(0)) ?? 0 };
}

function rateOf(handshake: () => void): number {
  const start = process.cpuUsage();
  for (let count = 1; ; count++) {
    handshake();
    const { user, system } = process.cpuUsage(start);
    if (user + system >= turnMicros) return (count * 1e6) / (user + system);
  }
}

/** A whole handshake of each kind, by the sources below `root`. */
async function handshakesIn(root: string) {
  const load = (name: string) => import(join(root, "crypto", name));
  const { Handshake }: typeof import("../../crypto/handshake.ts") = await load("handshake.ts");
  const { identityOf }: typeof import("../../crypto/identity.ts") = await load("identity.ts");
  const primitives: typeof import("../../crypto/primitives.ts") = await load("primitives.ts");
  const sessions: typeof import("../../crypto/session-keys.ts") = await load("session-keys.ts");
  const { realCrypto: crypto, systemRandom: random } = primitives;
  const ports = { crypto, random };
  const [a, b] = [identityOf(crypto, random.bytes(32)), identityOf(crypto, random.bytes(32))];
  const [password, meshId, extensions] = [random.bytes(32), random.bytes(16), new Uint8Array(0)];
  // Commits before ML-KEM read `password`, later ones `secrets`.
  const common = { password, secrets: [password], meshId, versionMin: 1, versionMax: 1, payload: random.bytes(100) };

  /** A session's messages travel as signed unicasts. */
  const send = (from: typeof a, message: { readonly ephemeral: Uint8Array; readonly kem?: Uint8Array }) => {
    const bytes = Buffer.concat([message.ephemeral, message.kem ?? extensions]);
    assert(crypto.verify(from.publicKey, bytes, crypto.sign(from.seed, bytes)), "the signature is valid");
  };
  return {
    "control connection": () => {
      const dialer = new Handshake(ports, { ...common, role: "dialer", identity: a });
      const listener = new Handshake(ports, { ...common, role: "listener", identity: b });
      const deliver = (outputs: readonly HandshakeOutput[], to: typeof dialer) =>
        outputs.flatMap((output) => (output.kind === "send" ? to.received(output.frame) : []));
      const answer = deliver(dialer.start(), listener);
      const last = deliver(deliver(deliver(answer, dialer), listener), dialer);
      assert(
        last.some(({ kind }) => kind === "established"),
        "the handshake succeeds",
      );
    },
    "datapath session": () => {
      const parties = (identity: typeof a, other: typeof a) => ({
        password,
        identity,
        remotePublicKey: other.publicKey,
      });
      const started = sessions.initiateSession(ports, { index: 1, suites: ["nacl"], meshId, extensions });
      send(a, started.init);
      const answer = sessions.answerSession(ports, parties(b, a), started.init, {
        index: 2,
        suite: "nacl",
        extensions,
      });
      assert(answer, "the init is answered");
      send(b, answer.reply);
      const keys = sessions.finishSession(crypto, parties(a, b), started, answer.reply);
      assert(keys && bytesEqual(keys.send, answer.keys.receive), "both ends have the same keys");
    },
  };
}
