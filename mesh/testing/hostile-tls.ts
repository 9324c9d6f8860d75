/** TLS peers for tests: plain clients of Node's, and attackers that send the handshakes that cost OpenSSL the most. */
import { checkPrimeSync, createCipheriv, createHmac, randomBytes } from "node:crypto";
import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import { type ConnectionOptions, connect, type SecureContext, TLSSocket } from "node:tls";
import { realCrypto } from "../../crypto/primitives.ts";
import { contextOptionsOf } from "../tls.ts";
import { helloNonceBytes, helloProofOf } from "../tls-guard/hello-proof.ts";

/** Options of `tls.connect` that put a proof of the secrets into the ClientHello. */
export function proofOptions(...secrets: readonly Uint8Array[]): ConnectionOptions {
  return { ALPNProtocols: [helloProofOf(realCrypto, secrets, randomBytes(helloNonceBytes))] };
}

/** Options of `tls.connect` for a client that behaves as a router does. */
export function routerOptions(identitySeed: Uint8Array, secret: Uint8Array): ConnectionOptions {
  return { ...contextOptionsOf(realCrypto, identitySeed), ...proofOptions(secret), rejectUnauthorized: false };
}

/** A vector of TLS: the content behind its length. */
export function vector(lengthBytes: number, ...parts: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(parts);
  const length = Buffer.alloc(lengthBytes);
  length.writeUIntBE(content.length, 0, lengthBytes);
  return Buffer.concat([length, content]);
}

export function handshakeMessage(type: number, ...parts: readonly Uint8Array[]): Buffer {
  return Buffer.concat([Buffer.of(type), vector(3, ...parts)]);
}

export function certificateMessage(certificates: readonly Uint8Array[]): Buffer {
  const entries = certificates.flatMap((certificate) => [vector(3, certificate), vector(2)]);
  return handshakeMessage(11, vector(1), vector(3, ...entries));
}

/** Encrypts one record with TLS_AES_256_GCM_SHA384. `plaintext` ends with the content type. */
export function sealRecord(trafficSecret: Uint8Array, sequenceNumber: number, plaintext: Uint8Array): Buffer {
  const expand = (label: string, length: number) =>
    createHmac("sha384", trafficSecret)
      .update(Buffer.concat([Buffer.of(0, length), vector(1, Buffer.from(`tls13 ${label}`)), Buffer.of(0, 1)]))
      .digest()
      .subarray(0, length);
  const nonce = expand("iv", 12);
  nonce.writeUInt16BE(nonce.readUInt16BE(10) ^ sequenceNumber, 10);
  const header = Buffer.of(23, 3, 3, (plaintext.length + 16) >> 8, (plaintext.length + 16) & 255);
  const cipher = createCipheriv("aes-256-gcm", expand("key", 32), nonce).setAAD(header);
  return Buffer.concat([header, cipher.update(plaintext), cipher.final(), cipher.getAuthTag()]);
}

/**
 * Exchanges honest hellos on `socket`, and then sends `messages` in place of the rest of the handshake.
 * A dialer needs `proof`; without it this end is the listener, and `messages` follow its EncryptedExtensions.
 */
export function sendForgedHandshake(
  socket: Socket,
  secureContext: SecureContext,
  messages: Uint8Array,
  proof?: ConnectionOptions,
): void {
  let trafficSecret: Buffer | undefined;
  const sent = { hello: false, messages: false };
  const flight = proof ? messages : Buffer.concat([handshakeMessage(8, vector(2)), messages]);
  const sendWhenReady = () => {
    if (!trafficSecret || !sent.hello || sent.messages) return;
    sent.messages = true;
    for (let number = 0; number * 16_384 < flight.length; number++) {
      const part = flight.subarray(number * 16_384, (number + 1) * 16_384);
      socket.write(sealRecord(trafficSecret, number, Buffer.concat([part, Buffer.of(22)])));
    }
  };
  const stream = new Duplex({
    read() {},
    write(chunk: Buffer, _, done) {
      if (!sent.hello) socket.write(chunk.subarray(0, 5 + chunk.readUInt16BE(3)));
      sent.hello = true;
      sendWhenReady();
      done();
    },
  });
  const secured = proof
    ? connect({ socket: stream, secureContext, rejectUnauthorized: false, ...proof })
    : new TLSSocket(stream, { secureContext, isServer: true });
  secured.on("error", () => {});
  secured.on("keylog", (line) => {
    const [label, , secret = ""] = line.toString().trim().split(" ");
    if (label !== `${proof ? "CLIENT" : "SERVER"}_HANDSHAKE_TRAFFIC_SECRET`) return;
    trafficSecret = Buffer.from(secret, "hex");
    sendWhenReady();
  });
  socket.on("data", (chunk) => stream.push(chunk)).on("error", () => {});
  socket.on("close", () => secured.destroy());
}

/** A chain in which each certificate has an RSA key of 3,072 bits, with an exponent of as many. No signature is valid. */
export function costlyRsaChain(length: number): readonly Buffer[] {
  const odd = (first: string, bytes: number) => der(2, hex(first), randomBytes(bytes), hex("01"));
  const key = () => sequence(hex("300d06092a864886f70d0101010500"), bits(sequence(odd("00f0", 382), odd("70", 380))));
  const signature = Buffer.concat([hex("10"), randomBytes(383)]);
  return Array.from({ length }, (_, index) => certificate(index, key(), signature));
}

/**
 * One small certificate that is costly to decode. Its key is a compressed point on a curve of its own, so OpenSSL takes
 * square roots modulo the curve's prime. That takes e² multiplications for a prime k × 2^e + 1.
 */
export function costlyCurveCertificate(): Buffer {
  const step = 2n ** 640n;
  let prime = 2n ** 14n * step + 1n;
  while (!checkPrimeSync(prime)) prime += step;
  let x = 2n;
  while (power(x ** 3n + x + 1n, (prime - 1n) / 2n, prime) !== 1n) x++;
  const element = (value: bigint) => hex(value.toString(16).padStart(164, "0"));
  const point = Buffer.concat([hex("02"), element(x)]);
  const field = sequence(hex("06072a8648ce3d0101"), der(2, element(prime)));
  const curve = sequence(hex("020101"), field, sequence(hex("040101040101")), der(4, point), hex("020103"));
  return certificate(0, sequence(sequence(hex("06072a8648ce3d0201"), curve), bits(point)), hex("01"));
}

/** The issuer is the certificate with the next index. */
function certificate(index: number, publicKey: Buffer, signature: Buffer): Buffer {
  const name = (text: number) => sequence(der(49, sequence(hex("0603550403"), der(12, Buffer.from(`${text}`)))));
  const algorithm = hex("300d06092a864886f70d01010b0500");
  const dates = sequence(der(23, Buffer.from("700101000000Z")), der(23, Buffer.from("490101000000Z")));
  const body = sequence(hex("020101"), algorithm, name(index + 1), dates, name(index), publicKey);
  return sequence(body, algorithm, bits(signature));
}

function power(base: bigint, exponent: bigint, modulus: bigint): bigint {
  let result = 1n;
  for (const bit of exponent.toString(2)) result = (result * result * (bit === "1" ? base : 1n)) % modulus;
  return result;
}

function der(tag: number, ...parts: readonly Buffer[]): Buffer {
  const content = Buffer.concat(parts);
  if (content.length < 128) return Buffer.concat([Buffer.of(tag), vector(1, content)]);
  const lengthBytes = content.length < 256 ? 1 : 2;
  return Buffer.concat([Buffer.of(tag, 128 + lengthBytes), vector(lengthBytes, content)]);
}

function sequence(...parts: readonly Buffer[]): Buffer {
  return der(48, ...parts);
}

function bits(content: Buffer): Buffer {
  return der(3, hex("00"), content);
}

function hex(text: string): Buffer {
  return Buffer.from(text, "hex");
}
