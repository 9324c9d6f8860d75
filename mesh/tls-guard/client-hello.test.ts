/** The parser of ClientHellos and the proof in them, which are the only code that a stranger reaches. */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { utf8Encode } from "../../base/bytes.ts";
import { realCrypto } from "../../crypto/primitives.ts";
import { handshakeMessage, vector } from "../testing/hostile-tls.ts";
import { alpnNamesOf } from "./client-hello.ts";
import { checkHelloProof, helloProofOf } from "./hello-proof.ts";

const bytes = (maxLength: number, minLength = 0) => fc.uint8Array({ minLength, maxLength });
const extensionOf = (type: number, content: Uint8Array) =>
  Buffer.concat([Buffer.of(type >> 8, type & 255), vector(2, content)]);
const alpnOf = (names: readonly Uint8Array[]) => extensionOf(16, vector(2, ...names.map((name) => vector(1, name))));

const names = fc.array(bytes(255), { maxLength: 4 });
/** Types that share one byte with ALPN's are frequent, and so is content that looks like ALPN. */
const otherExtensions = fc.array(
  fc
    .tuple(fc.oneof(fc.constantFrom(0, 15, 17, 0x0110, 0x1000), fc.nat(65_535)), fc.oneof(bytes(40), names.map(alpnOf)))
    .filter(([type]) => type !== 16)
    .map(([type, content]) => extensionOf(type, content)),
  { maxLength: 4 },
);
const fields = fc.record({
  versionAndRandom: bytes(34, 34),
  sessionId: bytes(32),
  cipherSuites: bytes(300),
  compressionMethods: bytes(2),
  before: otherExtensions,
  after: otherExtensions,
});
type Fields = typeof fields extends fc.Arbitrary<infer Value> ? Value : never;

function bodyOf(hello: Fields, ...extensions: readonly Uint8Array[]): Buffer {
  return Buffer.concat([
    hello.versionAndRandom,
    vector(1, hello.sessionId),
    vector(2, hello.cipherSuites),
    vector(1, hello.compressionMethods),
    vector(2, ...hello.before, ...extensions, ...hello.after),
  ]);
}

const parsed = (body: Uint8Array) => alpnNamesOf(Uint8Array.from(handshakeMessage(1, body)));

describe("the parser", () => {
  test("returns exactly the names of the ALPN extension", async () => {
    await fc.assert(
      fc.property(fields, names, (hello, offered) => {
        expect(parsed(bodyOf(hello, alpnOf(offered)))).toEqual(offered);
        expect(parsed(bodyOf(hello))).toEqual([]);
      }),
    );
  });

  test("refuses a ClientHello that is cut off or goes on, even if its outer length agrees", async () => {
    await fc.assert(
      fc.property(fields, names, fc.nat(), bytes(8, 1), (hello, offered, cut, extra) => {
        const body = bodyOf(hello, alpnOf(offered));
        expect(parsed(body.subarray(0, cut % body.length))).toBeUndefined();
        expect(parsed(Buffer.concat([body, extra]))).toBeUndefined();
        expect(alpnNamesOf(Buffer.concat([handshakeMessage(1, body), extra]))).toBeUndefined();
      }),
    );
  });

  test("refuses another message, two ALPN extensions, and a name or an extension that overruns its list", async () => {
    await fc.assert(
      fc.property(fields, names, (hello, offered) => {
        const alpn = alpnOf(offered);
        expect(alpnNamesOf(handshakeMessage(2, bodyOf(hello, alpn)))).toBeUndefined();
        expect(parsed(bodyOf(hello, alpn, alpn))).toBeUndefined();
        expect(parsed(bodyOf(hello, extensionOf(16, vector(2, Buffer.of(2, 0)))))).toBeUndefined();
        for (const length of [1, 2, 3, alpn.length - 1])
          expect(parsed(bodyOf({ ...hello, after: [] }, alpn.subarray(0, length)))).toBeUndefined();
      }),
    );
  });

  test("never throws, and returns only bytes of its input, when bytes are changed", async () => {
    const changes = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { minLength: 1, maxLength: 4 });
    await fc.assert(
      fc.property(fields, names, changes, (hello, offered, changed) => {
        const message = handshakeMessage(1, bodyOf(hello, alpnOf(offered)));
        for (const [at, value] of changed) message[at % message.length] = value;
        for (const name of alpnNamesOf(message) ?? []) expect(message.includes(vector(1, name))).toBe(true);
      }),
    );
  });
});

describe("the proof", () => {
  const secretOf = (number: number) => new Uint8Array(32).fill(number);
  const proofOf = (secrets: readonly number[], nonce: Uint8Array = new Uint8Array(16)) =>
    utf8Encode(helloProofOf(realCrypto, secrets.map(secretOf), nonce));
  const verdict = (secrets: readonly number[], ...offered: readonly Uint8Array[]) =>
    checkHelloProof(realCrypto, secrets.map(secretOf), offered);

  test("is right exactly if both hosts have a secret in common", async () => {
    const secrets = fc.uniqueArray(fc.nat(3), { maxLength: 2 });
    await fc.assert(
      fc.property(secrets, secrets, bytes(16, 16), (ofDialer, ofListener, nonce) => {
        const expected = ofDialer.some((secret) => ofListener.includes(secret)) ? "right" : "wrong";
        expect(verdict(ofListener, utf8Encode("h2"), proofOf(ofDialer, nonce))).toBe(expected);
      }),
    );
  });

  test("is not right if any digit is changed, or if the end is missing", () => {
    const proof = proofOf([1]);
    for (let at = 0; at < proof.length; at++) {
      expect(verdict([1], proof.with(at, proof[at] === 0x30 ? 0x31 : 0x30))).not.toBe("right");
      expect(verdict([1], proof.subarray(0, at))).not.toBe("right");
    }
  });

  test("gives a client two guesses at most", () => {
    expect(verdict([1], proofOf([2]), proofOf([1]))).toBe("wrong");
    expect(verdict([1], proofOf([2, 3, 1]))).toBe("wrong");
  });

  test("is absent from a browser's ClientHello", () => {
    expect(verdict([1], utf8Encode("h2"), utf8Encode("http/1.1"))).toBe("absent");
  });
});
