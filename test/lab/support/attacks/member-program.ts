/**
 * Runs in a host: attacks a router as a hostile member.
 *
 *   nested ADDRESS PASSWORD_FILE         sends a value with 50,000 lists inside each other
 *   fence ADDRESS PASSWORD_FILE          claims without proof that the router's identity was met twice
 *   share ADDRESS PASSWORD_FILE SECONDS NAME=VALUE ...   shares values below its own key, as a host that is connected
 *   fuzz ADDRESS PASSWORD_FILE SECONDS   sends invalid messages on all channels, and prints how much
 */
import { readFileSync } from "node:fs";
import { argv } from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "node:tls";
import { utf8Encode } from "../../../../base/bytes.ts";
import { realCrypto, stretchPassword, systemRandom } from "../../../../crypto/primitives.ts";
import { passwordKeyOf } from "../../../../mesh/members/password.ts";
import { routerOptions } from "../../../../mesh/testing/hostile-tls.ts";
import { channelOf } from "../../../../mesh/tls.ts";
import { Member } from "../../../fuzz/member.ts";
import { nestedName, nestedValue } from "./nested-value.ts";

const [mode = "", host = "", passwordFile = "", seconds = "2", ...values] = argv.slice(2);
const password = passwordKeyOf(realCrypto, stretchPassword(readFileSync(passwordFile, "utf8").trim()));
const end = performance.now() + 1_000 * Number(seconds);
const twin = { incarnation: 1_000, bootNonce: new Uint8Array(8), signature: new Uint8Array(64) };
let sent = 0;

/** One connection, from dial to its end. */
async function visit(): Promise<void> {
  const member = Member.withPassword(systemRandom, password);
  const socket = connect(6_783, host, routerOptions(member.identity.seed, member.secret));
  const write = (frames: readonly Uint8Array[]) => frames.map((bytes) => socket.write(bytes)).every(Boolean);
  const closed = new Promise((resolve) => socket.on("close", resolve));
  socket.on("error", () => {});
  socket.on("secureConnect", () => write(member.start(channelOf(socket)!)));
  socket.on("data", (bytes: Buffer) => write(member.received(bytes)));
  while (!member.isActive && !socket.destroyed) await sleep(10);
  if (mode === "nested") write([member.broadcast("values", member.value(nestedName, nestedValue))]);
  if (mode === "share") write([member.presence()]);
  for (const one of values) {
    const [name = "", ...value] = one.split("=");
    write([member.broadcast("values", member.ownValue(name, utf8Encode(value.join("="))))]);
  }
  if (mode === "fence")
    write([member.send({ kind: "fence", firstAddress: "192.0.2.1:1", secondAddress: "192.0.2.2:2", twin })]);
  while (performance.now() < end && !socket.destroyed) {
    const isTaken = mode !== "fuzz" || write([member.nonsense()]);
    if (mode === "fuzz") sent++;
    if (!isTaken || sent % 100 === 0) await sleep(1);
  }
  socket.destroy();
  await closed;
}

do await visit();
while (mode === "fuzz" && performance.now() < end);
console.info(sent);
