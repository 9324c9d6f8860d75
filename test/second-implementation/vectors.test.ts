/**
 * This folder implements docs/design/protocol-*.md a second time, from these texts and the .proto files alone. It must make every byte
 * of protocol-vectors.json, which the product made. If a test fails, correct the text first, and then this code from the text.
 */
import { readdirSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { certificateOf, fenceMessage, proofMessage, proofOf, protocolNameOf } from "./control.ts";
import { field, join } from "./encoding.ts";
import { type Host, hostOf, idOf, meshSecretOf, recoveryKeyOf, stretched } from "./keys.ts";
import {
  detailEntryOf,
  digestHashOf,
  genesisOf,
  meshIdOf,
  outboundLink,
  peerContent,
  recordIdOf,
  signedRecord,
  sumsOf,
  tokenContent,
} from "./records.ts";
import { pairKeyOf, probeRequest, sessionOf } from "./sleeve.ts";

/** By part: bytes, or text. */
type Example = Readonly<Record<string, Buffer | string>>;

const filled = (length: number, byte: number) => Buffer.alloc(length, byte);
const [first, second] = [hostOf(filled(32, 1)), hostOf(filled(32, 2))];
const password = "correct horse";
const rangeStart = 0x0a200000;
const genesis = genesisOf(rangeStart, 12, first.publicKey);

function identity(host: Host): Example {
  return { seed: host.seed, "public key": host.publicKey, id: idOf(host).toString("hex").replace(/..\B/g, "$&:") };
}

function tls(): Example {
  const secrets = [recoveryKeyOf(password), second].map(meshSecretOf);
  return {
    "protocol name, as text": protocolNameOf(secrets.slice(0, 1), filled(16, 4)),
    "protocol name for two secrets, as text": protocolNameOf(secrets, filled(16, 4)),
    "certificate of the first identity": certificateOf(first),
  };
}

/** The example uses the stretched password as the secret. */
function handshake(): Example {
  const [secret, exporter] = [stretched(password), filled(32, 5)];
  return {
    exporter,
    "dialer's proof": proofMessage(proofOf(secret, exporter, "dialer")),
    "listener's proof": proofMessage(proofOf(secret, exporter, "listener")),
    "fence, to another host with the second identity": fenceMessage(
      ["192.0.2.2:6783", "192.0.2.3:6783"],
      second,
      3,
      filled(8, 2),
    ),
  };
}

function session(): Example {
  const settings = join(field(1, 1_376), field(2, 1));
  const initiator = { host: first, index: 0x01020304, sequence: 1, ephemeralSecret: filled(32, 1), settings };
  const responder = { host: second, index: 0x05060708, sequence: 2, ephemeralSecret: filled(32, 2), settings };
  const { init, reply, ofInitiator, ofResponder } = sessionOf(
    { ...initiator, kemSeed: filled(64, 1), meshId: meshIdOf(genesis), suites: ["aes-256-gcm", "nacl"] },
    { ...responder, kemCiphertext: filled(1_088, 3), suite: "aes-256-gcm" },
  );
  return {
    init,
    reply,
    "key of what the initiator sends": ofInitiator,
    "key of what the responder sends": ofResponder,
  };
}

function probe(): Example {
  const pairKey = pairKeyOf(first, second);
  return { "pair key": pairKey, request: probeRequest(pairKey, second, first, filled(8, 3)) };
}

function peerRecord(): Example {
  const content = peerContent(6_783, outboundLink(second.publicKey, [192, 0, 2, 2], 6_783));
  const signed = signedRecord(first, { kind: "peer", epoch: 3, version: 4, content });
  const key = first.publicKey.toString("hex");
  return { signed, "entry in a detail": detailEntryOf(key, signed), sums: sumsOf(key, signed) };
}

function ringToken(): Example {
  const content = tokenContent(rangeStart, 26, second.publicKey);
  return { signed: signedRecord(first, { kind: "ring", context: meshIdOf(genesis), epoch: 0, version: 1, content }) };
}

function sharedValue(): Example {
  const content = join(`${first.publicKey.toString("hex")}/endpoints/0\0[]`);
  const signed = signedRecord(first, { kind: "value", epoch: 0, version: 1, content });
  return { signed, id: recordIdOf(signed) };
}

const examples: Readonly<Record<string, () => Example>> = {
  password: () => ({ text: password, stretched: stretched(password) }),
  "first identity": () => identity(first),
  "second identity": () => identity(second),
  tls,
  handshake,
  session,
  probe,
  "peer record": peerRecord,
  "digest hash": () => ({ of: join("weave"), hash: digestHashOf(join("weave")) }),
  genesis: () => ({ encoded: genesis, "mesh id": meshIdOf(genesis) }),
  "ring token": ringToken,
  "shared value": sharedValue,
};

const vectors: Readonly<Record<string, unknown>> = JSON.parse(
  readFileSync(new URL("../../docs/design/protocol-vectors.json", import.meta.url), "utf8"),
);

test.each(Object.keys(vectors))("the example %s follows from the texts", (name) => {
  const parts = Object.entries(examples[name]?.() ?? {});
  const made = parts.map(([part, value]) => [part, typeof value === "string" ? value : value.toString("hex")]);
  expect(Object.fromEntries(made)).toEqual(vectors[name]);
});

test("this folder shares no code with the product", () => {
  const sources = readdirSync(import.meta.dirname).map((file) =>
    readFileSync(`${import.meta.dirname}/${file}`, "utf8"),
  );
  const imported = sources.flatMap((text) =>
    Array.from(text.matchAll(/\b(?:from|import) ?\(?"([^"]+)"\)?;/g), ([, path = ""]) => path),
  );
  expect(imported).toContain("./keys.ts");
  expect(imported.filter((path) => !/^(node:\w+|vitest|\.\/[\w-]+\.ts)$/.test(path))).toEqual([]);
});
