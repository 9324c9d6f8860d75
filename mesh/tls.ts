/**
 * TLS on the sockets of control connections: version 1.3, mutual, with the hosts' Ed25519 keys and the hybrid group
 * X25519MLKEM768 only (decision 0104). A certificate only carries its host's key: the handshake proves that the peer
 * has the key, and the mesh decides what that key may do.
 *
 * OpenSSL never reads a socket itself. It reads a `GuardedStream`, which limits what a peer can make it do
 * (tls-guard/).
 */
import { constants, createPrivateKey, randomBytes, X509Certificate } from "node:crypto";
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
import type { Crypto } from "../crypto/crypto.ts";
import type { HandshakeRefusal, SecureChannel } from "./mesh-types.ts";
import { certificateOf } from "./tls-guard/certificate.ts";
import { alpnNamesOf } from "./tls-guard/client-hello.ts";
import { GuardedStream } from "./tls-guard/guarded-stream.ts";
import { cipherSuite } from "./tls-guard/handshake-keys.ts";
import type { HandshakeQueue } from "./tls-guard/handshake-queue.ts";
import { checkHelloProof, helloNonceBytes, helloProofOf } from "./tls-guard/hello-proof.ts";

const exporterLabel = "EXPORTER-weave-control";
const exporterBytes = 32;

/**
 * The fatal alerts (RFC 8446, section 6) for a ClientHello whose proof of the mesh's secret is absent or wrong. We send
 * them ourselves, because OpenSSL never gets such a ClientHello.
 */
const alerts = {
  /** handshake_failure */
  absent: Uint8Array.of(21, 3, 3, 0, 2, 2, 40),
  /**
   * unknown_psk_identity. It is chosen because no other program sends it to a client without a PSK, so the dialer knows
   * that a router refused it. access_denied would not do, because web filters send that.
   */
  wrong: Uint8Array.of(21, 3, 3, 0, 2, 2, 115),
} as const;
const wrongProofError = "ERR_SSL_TLSV1_ALERT_UNKNOWN_PSK_IDENTITY";

export interface HostTlsOptions {
  readonly crypto: Crypto;
  /** The 32 secret bytes of the host's key. */
  readonly identitySeed: Uint8Array;
  /** The mesh's secrets, at most two. Called for each handshake. */
  readonly secrets: () => readonly Uint8Array[];
}

export interface TlsEvents {
  /** The handshake has finished. */
  secured(socket: TLSSocket): void;
  /** The connection failed, and its socket closes next. `refusal` is set if the cause needs the user's attention. */
  failed(reason: string, refusal?: HandshakeRefusal): void;
}

export class HostTls {
  readonly #options: HostTlsOptions;
  readonly #context: SecureContext;
  readonly #server: Server;
  /**
   * The accepted connection whose bytes OpenSSL is reading. The server's events do not name the stream that they
   * concern.
   */
  #reading: { readonly stream: GuardedStream; readonly events: TlsEvents } | undefined;

  constructor(options: HostTlsOptions) {
    const contextOptions = contextOptionsOf(options.crypto, options.identitySeed);
    this.#options = options;
    this.#context = createSecureContext(contextOptions);
    this.#server = createServer({ ...contextOptions, requestCert: true, rejectUnauthorized: false });
    this.#server.on("keylog", (line) => takeSecret(this.#reading?.stream, line, "CLIENT"));
    this.#server.on("tlsClientError", (_, secured) => secured.destroy());
    this.#server.on("secureConnection", (secured) => {
      const events = this.#reading?.events;
      // Node leaves a socket open after some errors of TLS, such as a record that was altered.
      secured.on("error", (error) => {
        events?.failed(codeOf(error));
        secured.destroy();
      });
      events?.secured(secured);
    });
  }

  /** Starts the TLS handshake on a dialled socket. `host` is the name or address that was dialled, for SNI. */
  connect(socket: Socket, host: string, queue: HandshakeQueue, events: TlsEvents): GuardedStream {
    const { crypto, secrets } = this.#options;
    const stream = new GuardedStream(socket, queue, {
      admitHello: () => true,
      refused: (reason) => {
        events.failed(notARouter(reason));
        destroyAfterDelivery(socket);
      },
      delivering: (deliver) => deliver(),
    });
    const secured = connect({
      socket: stream,
      ...serverNameOf(host),
      ALPNProtocols: [helloProofOf(crypto, secrets(), randomBytes(helloNonceBytes))],
      secureContext: this.#context,
      rejectUnauthorized: false,
    });
    let isSecured = false;
    secured.on("keylog", (line) => takeSecret(stream, line, "SERVER"));
    secured.on("error", (error) => {
      const code = codeOf(error);
      if (isSecured || !code.startsWith("ERR_SSL_")) events.failed(code);
      else if (code === wrongProofError) events.failed("the peer rejected this host's proof", "wrong-password");
      else events.failed(notARouter(code));
      secured.destroy();
    });
    secured.once("secureConnect", () => {
      isSecured = true;
      events.secured(secured);
    });
    return stream;
  }

  /**
   * Answers the handshake on an accepted socket. OpenSSL learns of the connection only after a ClientHello with the
   * right proof.
   */
  accept(socket: Socket, queue: HandshakeQueue, events: TlsEvents): GuardedStream {
    const { crypto, secrets } = this.#options;
    let hasProof = false;
    const stream: GuardedStream = new GuardedStream(socket, queue, {
      admitHello: (message) => {
        const verdict = checkHelloProof(crypto, secrets(), alpnNamesOf(message) ?? []);
        hasProof = verdict === "right";
        if (verdict === "right") this.#server.emit("connection", stream);
        else socket.write(alerts[verdict], () => socket.destroy());
        if (verdict === "wrong") events.failed("the proof in the ClientHello is invalid", "wrong-password");
        return hasProof;
      },
      refused: (reason) => {
        // Scanners visit each public port all day, so only clients with the proof are worth a warning.
        events.failed(`rejected the peer's TLS handshake: ${reason}`, hasProof ? "malformed" : undefined);
        destroyAfterDelivery(socket);
      },
      delivering: (deliver) => {
        // Before the ClientHello, the filter passes only alerts. An alert ends the connection without OpenSSL.
        if (!hasProof) {
          socket.destroy();
          return;
        }
        this.#reading = { stream, events };
        deliver();
        this.#reading = undefined;
      },
    });
    return stream;
  }
}

/**
 * Gives the peer's handshake traffic secret to the stream's filter. `line` has the format of SSLKEYLOGFILE (RFC 9850).
 */
function takeSecret(stream: GuardedStream | undefined, line: Buffer, peerRole: "CLIENT" | "SERVER"): void {
  const [label, , secret = ""] = line.toString().trim().split(" ");
  if (label === `${peerRole}_HANDSHAKE_TRAFFIC_SECRET`) stream?.useSecret(Buffer.from(secret, "hex"));
}

/** Destroys the socket after a delay, because the records before a refused record may hold a frame for the mesh. */
function destroyAfterDelivery(socket: Socket): void {
  setImmediate(() => socket.destroy());
}

function codeOf(error: NodeJS.ErrnoException): string {
  return error.code ?? error.message;
}

/** Words the error for a server that is not a router. `detail` is OpenSSL's error code or the filter's reason. */
function notARouter(detail: string): string {
  return `the response did not come from a router; it may be from a web server or a TLS-inspecting proxy (${detail})`;
}

/** Reads a finished handshake. Returns undefined if the peer proved no Ed25519 key. */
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

/**
 * Returns the SNI option, by which a reverse proxy chooses the router. RFC 6066 allows neither an IP address nor a
 * final dot in the name.
 */
export function serverNameOf(host: string): { readonly servername?: string } {
  return isIP(host) === 0 ? { servername: host.replace(/\.$/, "") } : {};
}

export function contextOptionsOf(crypto: Crypto, identitySeed: Uint8Array): SecureContextOptions {
  const key = createPrivateKey({ key: Buffer.from(identitySeed), format: "raw-private", asymmetricKeyType: "ed25519" });
  return {
    key: key.export({ type: "pkcs8", format: "pem" }),
    cert: new X509Certificate(certificateOf(crypto, identitySeed)).toString(),
    minVersion: "TLSv1.3",
    ciphers: cipherSuite,
    ecdhCurve: "X25519MLKEM768",
    sigalgs: "ed25519",
    // Without this Node loads the public CAs, which takes megabytes.
    ca: [],
    // A ticket would resume a member's session without its private key. With tickets off, OpenSSL sends only ids of
    // sessions, and Node keeps no session that such an id could resume.
    secureOptions: constants.SSL_OP_NO_TICKET,
  };
}
