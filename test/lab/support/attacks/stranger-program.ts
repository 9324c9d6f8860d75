/**
 * Runs in a host, and attacks the control port at the address in its first argument, without being a member: 10,000 connection attempts, and
 * beside them garbage, TLS with frames longer than any may be, and connections that send nothing, or only the beginning of a TLS record,
 * and stay for as long as they may. Prints a line of JSON at its end.
 *
 * The second argument is the mesh's password file. The program uses it only for the proof in its ClientHellos, which an
 * eavesdropper can copy.
 */
import { randomBytes, randomInt } from "node:crypto";
import { readFileSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { argv, stdout } from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { connect as connectTls } from "node:tls";
import { realCrypto, stretchPassword } from "../../../../crypto/primitives.ts";
import { handshakeSecretOf } from "../../../../mesh/members/member-records.ts";
import { passwordKeyOf } from "../../../../mesh/members/password.ts";
import { routerOptions } from "../../../../mesh/testing/hostile-tls.ts";

const port = 6_783;
const attemptsMax = 10_000;
const atOnce = 100;
const halfOpenMax = 400;
const garbageMax = 12;
const oversizedMax = 12;
const oversizedBytes = 4_194_304;

const [address = "", passwordFile = ""] = argv.slice(2);
const recoveryKey = passwordKeyOf(realCrypto, stretchPassword(readFileSync(passwordFile, "utf8").trim())).key;
let connections = 0;

/** One connection, from dial to its end, which comes after `keptMs` at the latest. */
function connection(keptMs: number, connected: (socket: Socket) => void): Promise<void> {
  return new Promise((resolve) => {
    const socket = connect(port, address, () => {
      connections++;
      connected(socket);
    });
    const timer = setTimeout(() => socket.destroy(), keptMs);
    socket.on("error", () => {});
    socket.resume();
    socket.on("close", () => {
      clearTimeout(timer);
      resolve();
    });
  });
}

async function many(total: number, width: number, one: () => Promise<void>): Promise<void> {
  let left = total;
  const worker = async () => {
    while (left-- > 0) await one();
  };
  await Promise.all(Array.from({ length: width }, worker));
}

async function tcp(): Promise<void> {
  // First the attacks that must be read to be refused, because afterwards this address is blocked for a while.
  await many(garbageMax, 5, () => connection(500, (socket) => socket.write(randomBytes(randomInt(100, 20_000)))));
  const options = routerOptions(randomBytes(32), handshakeSecretOf(realCrypto, recoveryKey));
  await many(oversizedMax, 5, () =>
    connection(5_000, (socket) => {
      const secured = connectTls({ socket, ...options })
        .on("error", () => {})
        .resume();
      secured.write(Buffer.concat([Buffer.from([0xff, 0xff, 0xff, 0xff]), randomBytes(oversizedBytes)]));
    }),
  );
  await sleep(2_000);
  const halfOpen = Array.from({ length: halfOpenMax }, (_, i) =>
    connection(8_000, (socket) => socket.write(Buffer.of(0x16, 3, 1).subarray(0, i % 4))),
  );
  await sleep(500);
  await many(attemptsMax, atOnce, () => connection(100, (socket) => socket.end()));
  await Promise.all(halfOpen);
}

await tcp();
stdout.write(`${JSON.stringify({ connected: connections })}\n`);
