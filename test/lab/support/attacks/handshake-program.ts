/**
 * Runs in a host, and sends costly TLS handshakes to a router until it is stopped. It takes turns among its source addresses, the
 * router's ports, and the kinds of handshakes. Its argument is an `Attack` as JSON. It prints a line after each 100 connections.
 */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { argv } from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { connect as connectTls, createSecureContext } from "node:tls";
import { deriveIdentity } from "../../../../crypto/identity.ts";
import { realCrypto, systemRandom } from "../../../../crypto/primitives.ts";
import {
  certificateMessage,
  costlyCurveCertificate,
  costlyRsaChain,
  proofOptions,
  sendForgedHandshake,
} from "../../../../mesh/testing/hostile-tls.ts";
import { channelOf, contextOptionsOf } from "../../../../mesh/tls.ts";
import { Member } from "../../../fuzz/member.ts";

export interface Attack {
  readonly host: string;
  readonly ports: readonly number[];
  readonly sources: readonly string[];
  /** In hex: the seed of the attacker's key, and what the attacker takes for the mesh's secret. */
  readonly seed: string;
  readonly secret: string;
  /** `processor`: all kinds of handshakes. `slots`: unfinished ones, each renewed as soon as the router ends it. */
  readonly aim: "processor" | "slots";
}

/** More than the 100 a second that a router admits from all strangers. */
const connectionsPerSecond = 150;
/** More than the 256 unfinished handshakes that a router admits from all strangers. */
const slotHolders = 280;

const attack = JSON.parse(argv[2] ?? "") as Attack;
const secret = Buffer.from(attack.secret, "hex");
const identity = deriveIdentity(realCrypto, Buffer.from(attack.seed, "hex"));
const secureContext = createSecureContext(contextOptionsOf(realCrypto, identity.seed));
const proof = proofOptions(secret);
const clientOptions = { secureContext, rejectUnauthorized: false, ...proof };

async function recordClientHello(): Promise<Buffer> {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const client = connectTls((server.address() as AddressInfo).port, "127.0.0.1", clientOptions);
  const [accepted] = await once(server, "connection");
  const [hello] = await once(accepted, "data");
  for (const socket of [client, accepted]) socket.destroy();
  server.close();
  return hello;
}

/** Makes the router do all of TLS, check the proof and judge a hello. */
function wholeHandshake(socket: Socket): void {
  const secured = connectTls({ socket, ...clientOptions }, () => {
    const channel = channelOf(secured);
    if (channel) for (const bytes of new Member(systemRandom, secret, identity).start(channel)) secured.write(bytes);
    secured.write(randomBytes(30_000));
  });
  secured.on("error", () => {}).resume();
}

const clientHello = await recordClientHello();
const [chain, curve] = [certificateMessage(costlyRsaChain(75)), certificateMessage([costlyCurveCertificate()])];
/** A copy costs the attacker nothing, and keeps a slot until the router's deadline. */
const copiedHello = (socket: Socket) => socket.resume().write(clientHello);
const kinds: readonly ((socket: Socket) => void)[] = [
  (socket) => sendForgedHandshake(socket, secureContext, chain, proof),
  (socket) => sendForgedHandshake(socket, secureContext, curve, proof),
  wholeHandshake,
  copiedHello,
];

let count = 0;

function dial(handshake: (socket: Socket) => void): Socket {
  if (++count % 100 === 0) console.info(`${count} connections`);
  const port = attack.ports[Math.floor(count / kinds.length) % attack.ports.length] as number;
  const localAddress = attack.sources[count % attack.sources.length] as string;
  const socket = connect({ host: attack.host, port, localAddress }, () => handshake(socket));
  return socket.on("error", () => {}).setTimeout(15_000, () => socket.destroy());
}

function holdSlot(): void {
  dial(copiedHello).on("close", () => setTimeout(holdSlot, 100));
}

const start = performance.now();
const dialsMax = attack.aim === "slots" ? slotHolders : Number.POSITIVE_INFINITY;
for (let dials = 0; dials < dialsMax; dials++) {
  if (attack.aim === "slots") holdSlot();
  else dial(kinds[dials % kinds.length] as (typeof kinds)[number]);
  await sleep(Math.max(0, start + (1_000 * dials) / connectionsPerSecond - performance.now()));
}
