/**
 * TLS on the sockets of control connections: version 1.3, mutual, with the hosts' Ed25519 keys and the hybrid group X25519MLKEM768
 * only (decision 0104). A certificate only carries its host's key. Names, dates and issuers are not checked: the handshake proves
 * that the peer has the key, and the mesh decides what that key may do.
 */
import { constants, createPrivateKey, createPublicKey, type KeyObject, sign, X509Certificate } from "node:crypto";
import { isIP, type Socket } from "node:net";
import {
  connect,
  createSecureContext,
  createServer,
  type SecureContext,
  type SecureContextOptions,
  type Server,
  type TLSSocket,
} from "node:tls";
import type { SecureChannel } from "./mesh-types.ts";

const exporterLabel = "EXPORTER-weave-control";
const exporterBytes = 32;

export class HostTls {
  readonly #context: SecureContext;
  readonly #server: Server;
  /** The callbacks of unfinished handshakes, by the endpoints of their sockets. */
  readonly #accepting = new Map<string, (secured: TLSSocket) => void>();

  /** `identitySeed`: the 32 secret bytes of the host's key. */
  constructor(identitySeed: Uint8Array) {
    const options = contextOptionsOf(identitySeed);
    this.#context = createSecureContext(options);
    this.#server = createServer({ ...options, requestCert: true, rejectUnauthorized: false });
    this.#server.on("secureConnection", (secured) => this.#accepting.get(endpointsOf(secured))?.(secured));
    this.#server.on("tlsClientError", (_, secured) => secured.destroy());
  }

  /** Starts the handshake on a dialled socket. `host`: the name or address that was dialled. The result emits `secureConnect`. */
  connect(socket: Socket, host: string): TLSSocket {
    return connect({ socket, ...serverNameOf(host), secureContext: this.#context, rejectUnauthorized: false });
  }

  /** Answers the handshake on an accepted socket. If it fails, the socket closes. */
  accept(socket: Socket, onSecured: (secured: TLSSocket) => void): void {
    const endpoints = endpointsOf(socket);
    this.#accepting.set(endpoints, onSecured);
    socket.once("close", () => {
      if (this.#accepting.get(endpoints) === onSecured) this.#accepting.delete(endpoints);
    });
    this.#server.emit("connection", socket);
  }
}

/** Reads a finished handshake. Undefined if the peer proved no Ed25519 key: Node lets a client without a certificate pass. */
export function channelOf(secured: TLSSocket): SecureChannel | undefined {
  try {
    const key = secured.getPeerX509Certificate()?.publicKey;
    if (key?.asymmetricKeyType !== "ed25519" || secured.isSessionReused()) return undefined;
    return {
      publicKey: new Uint8Array(key.export({ format: "raw-public" })),
      exporter: new Uint8Array(secured.exportKeyingMaterial(exporterBytes, exporterLabel, Buffer.alloc(0))),
    };
  } catch {
    return undefined; // the certificate's key does not decode, or the socket is closed
  }
}

/** SNI, by which a front chooses the router. RFC 6066 allows neither an address nor a final dot. */
export function serverNameOf(host: string): { readonly servername?: string } {
  return isIP(host) === 0 ? { servername: host.replace(/\.$/, "") } : {};
}

export function contextOptionsOf(identitySeed: Uint8Array): SecureContextOptions {
  const key = createPrivateKey({ key: Buffer.from(identitySeed), format: "raw-private", asymmetricKeyType: "ed25519" });
  return {
    key: key.export({ type: "pkcs8", format: "pem" }),
    cert: certificateOf(key),
    minVersion: "TLSv1.3",
    ecdhCurve: "X25519MLKEM768",
    sigalgs: "ed25519",
    // Without this Node loads the public CAs, which takes megabytes.
    ca: [],
    // A ticket would resume a member's session without its private key. OpenSSL now sends only ids of sessions, which Node does not keep.
    secureOptions: constants.SSL_OP_NO_TICKET,
  };
}

function endpointsOf({ remoteAddress, remotePort, localAddress, localPort }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress} ${localPort}`;
}

/** A self-signed certificate of X.509 version 1, as PEM. Any stranger can read it, so only the key differs between hosts. */
function certificateOf(key: KeyObject): string {
  const sequence = (...parts: readonly Buffer[]) => der(tags.sequence, ...parts);
  const ed25519 = sequence(der(tags.objectId, Buffer.of(43, 101, 112)));
  const commonName = der(tags.objectId, Buffer.of(85, 4, 3));
  const name = sequence(der(tags.set, sequence(commonName, der(tags.utf8, Buffer.from("weave")))));
  const validity = sequence(
    der(tags.utcTime, Buffer.from("700101000000Z")),
    der(tags.generalizedTime, Buffer.from("99991231235959Z")),
  );
  const publicKey = createPublicKey(key).export({ type: "spki", format: "der" });
  const body = sequence(der(tags.integer, Buffer.of(1)), ed25519, name, validity, name, publicKey);
  const signature = der(tags.bits, Buffer.of(0), sign(null, body, key));
  return new X509Certificate(sequence(body, ed25519, signature)).toString();
}

const tags = {
  integer: 0x02,
  bits: 0x03,
  objectId: 0x06,
  utf8: 0x0c,
  utcTime: 0x17,
  generalizedTime: 0x18,
  sequence: 0x30,
  set: 0x31,
} as const;

/** A DER value of less than 256 bytes. */
function der(tag: number, ...parts: readonly Buffer[]): Buffer {
  const content = Buffer.concat(parts);
  const length = content.length < 128 ? [content.length] : [0x81, content.length];
  return Buffer.concat([Buffer.of(tag, ...length), content]);
}
