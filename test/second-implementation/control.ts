/** The handshake of a control connection: protocol-control.md. */
import { bigEndian, field, hex, join } from "./encoding.ts";
import { type Host, hkdf } from "./keys.ts";

export function protocolNameOf(secrets: readonly Buffer[], nonce: Buffer): string {
  const macs = secrets.map((secret) => hkdf(secret, nonce, "weave control 1, proof in the ClientHello", 16));
  return `weave/${join(nonce, ...macs).toString("hex")}`;
}

export function certificateOf(host: Host): Buffer {
  const name = join(hex("3010 310e 300c 0603550403 0c05"), "weave");
  const validity = join(hex("3020 170d"), "700101000000Z", hex("180f"), "99991231235959Z");
  const body = join(
    hex("307c 020101 300506032b6570"),
    name,
    validity,
    name,
    hex("302a 300506032b6570 032100"),
    host.publicKey,
  );
  return join(hex("3081c8"), body, hex("300506032b6570 034100"), host.sign(body));
}

export function proofOf(secret: Buffer, exporter: Buffer, role: "dialer" | "listener"): Buffer {
  return hkdf(secret, exporter, `weave control 1, proof of the ${role}`, 32);
}

/** A `Control` with a `Proof`. */
export const proofMessage = (proof: Buffer): Buffer => field(10, join(field(1, 1), field(2, 1), field(3, proof)));

/** A `Control` with a `Fence`. */
export function fenceMessage(
  addresses: readonly [string, string],
  twin: Host,
  incarnation: number,
  bootNonce: Buffer,
): Buffer {
  const signature = twin.sign("weave launch\0", bigEndian(incarnation, 4), bootNonce);
  const launchProof = join(field(1, incarnation), field(2, bootNonce), field(3, signature));
  return field(6, join(field(1, addresses[0]), field(2, addresses[1]), field(3, launchProof)));
}
