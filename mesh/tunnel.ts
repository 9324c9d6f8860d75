/**
 * Opens the socket of a tunnel: to a `tls://` address, through an HTTP proxy (CONNECT), or both. The routers' TLS then
 * runs on it. tcp.ts loads this file for the first such dial, or for the first probe of an uplink.
 */
import { once } from "node:events";
import { type IncomingMessage, request, STATUS_CODES } from "node:http";
import { connect, type Socket } from "node:net";
import { unescape as percentDecode } from "node:querystring";
import { addAbortSignal } from "node:stream";
import { connect as connectTls, createSecureContext, getCACertificates, type SecureContext } from "node:tls";
import { formatEndpoint } from "../base/address.ts";
import type { DialTarget } from "../base/dial-target.ts";
import { ignoreError } from "../base/ignored-errors.ts";
import type { HttpProxy } from "../base/proxy.ts";
import type { Egress } from "./egress.ts";
import type { TunnelCode } from "./mesh-types.ts";
import { serverNameOf } from "./tls.ts";

/**
 * The time limit of each step: the TCP connect, TLS with the proxy, and CONNECT.
 * It covers two round trips of a very slow link, and a lost packet.
 */
const stepMs = 15_000;
/** The time limit for connecting to each address of a name, except the last address. */
const attemptMs = 6_000;
const noProxy = "; if this network needs a proxy, set HTTPS_PROXY and run weave set --proxy env";
const formerProxy = "; if this network does not need a proxy, run weave set --proxy off";

/**
 * A tunnel failed. The message is one sentence for the user. It never quotes the proxy, which might echo a password.
 */
export class TunnelError extends Error {
  readonly code: TunnelCode;

  constructor(code: TunnelCode, message: string) {
    super(message);
    this.code = code;
  }
}

/**
 * Returns a socket that is connected to the target, through the proxy if there is one.
 * Aborting `signal` destroys the socket, and the caller must abort it after a failure.
 * @throws TunnelError
 */
export async function openTunnel(
  target: DialTarget,
  proxy: HttpProxy | undefined,
  signal: AbortSignal,
  egress?: Egress,
): Promise<Socket> {
  if (proxy === undefined) return open(target, formatEndpoint(target), signal, noProxy, egress);
  const label = `the proxy ${formatEndpoint(proxy.server)}`;
  const opened = await open(proxy.server, label, signal, formerProxy, egress);
  const socket = proxy.server.tls ? await secure(opened, proxy.server.host, label) : opened;
  const status = await requestConnect(socket, target, proxy, label);
  if (status < 200 || status > 299) throw refusalOf(status, target, proxy, label);
  return socket;
}

/** Opens a TCP connection to `server`. In the error message, `label` names the server and `advice` is appended. */
async function open(
  server: DialTarget,
  label: string,
  signal: AbortSignal,
  advice: string,
  egress: Egress | undefined,
): Promise<Socket> {
  try {
    const addresses = egress?.lookup(server.host);
    if (egress && addresses) return await connectToAny(await addresses, server.port, signal, egress);
    const { port } = server;
    const host = egress?.translation?.outgoing(server.host) ?? server.host;
    // Node abandons one address of a name when it tries the next. Its default timeout is too short for a slow link.
    return await connected(
      connect({ host, port, signal, noDelay: true, autoSelectFamilyAttemptTimeout: attemptMs }),
      stepMs,
    );
  } catch (error) {
    throw new TunnelError("tunnel-failed", `cannot reach ${label}: ${causeOf(error as Error)}${advice}`);
  }
}

/** Tries the addresses in turn, each with a socket of `egress`. */
async function connectToAny(
  addresses: readonly string[],
  port: number,
  signal: AbortSignal,
  egress: Egress,
): Promise<Socket> {
  const [address, ...others] = addresses;
  if (address === undefined) throw Object.assign(new Error("the name does not resolve"), { code: "ENOTFOUND" });
  signal.throwIfAborted();
  const host = egress.translation?.outgoing(address) ?? address;
  const socket = addAbortSignal(signal, egress.socketFor(host).setNoDelay(true).connect({ host, port }));
  if (others.length === 0) return connected(socket, stepMs);
  return connected(socket, attemptMs).catch(() => {
    socket.destroy();
    return connectToAny(others, port, signal, egress);
  });
}

async function connected(socket: Socket, withinMs: number): Promise<Socket> {
  // Socket errors are ignored here, because each step of opening the tunnel reports its own failure.
  socket.on("error", () => ignoreError("tunnel-step-reports-failure"));
  await once(socket, "connect", { signal: AbortSignal.timeout(withinMs) });
  return socket;
}

/** Sends an HTTP CONNECT request for the target to the proxy, and returns the status code of the response. */
async function requestConnect(
  socket: Socket,
  target: DialTarget,
  { credentials }: HttpProxy,
  label: string,
): Promise<number> {
  const path = formatEndpoint(target);
  const headers: Record<string, string> = { Host: path, "User-Agent": "weave", Connection: "keep-alive" };
  if (credentials) {
    const pair = percentDecode(credentials.includes(":") ? credentials : `${credentials}:`);
    headers["Proxy-Authorization"] = `Basic ${Buffer.from(pair).toString("base64")}`;
  }
  const sent = request({ method: "CONNECT", path, headers, createConnection: () => socket });
  sent.on("error", () => ignoreError("tunnel-step-reports-failure")).end();
  const [answer] = await once(sent, "connect", inTime()).catch((error) => {
    throw new TunnelError("tunnel-failed", `${label} did not open a tunnel: ${causeOf(error)}`);
  });
  return (answer as IncomingMessage).statusCode ?? 0;
}

function refusalOf(status: number, target: DialTarget, { credentials }: HttpProxy, label: string): TunnelError {
  const answer = `${status} ${STATUS_CODES[status] ?? "unknown status"}`;
  const place = formatEndpoint(target);
  if (status === 407) {
    const what = credentials ? "rejected the username or password" : "requires a password";
    const remedy = "HTTPS_PROXY=http://USER:PASSWORD@HOST:PORT weave set --proxy env";
    return new TunnelError("tunnel-refused", `${label} ${what} (407); run ${remedy}`);
  }
  if (status >= 500) return new TunnelError("tunnel-failed", `${label} cannot reach ${place} (${answer})`);
  const forbids = `${label} denied access to ${place} (${answer})`;
  if (target.tls) return new TunnelError("tunnel-refused", `${forbids}; ask the proxy's operator to allow access`);
  // This is not the permanent `tunnel-refused`, because the direct dial to the target may succeed next time.
  return new TunnelError("tunnel-failed", `${forbids}; most proxies need tls://NAME:443`);
}

let secureContext: SecureContext | undefined;

/** Runs the TLS handshake with an `https://` proxy, which must have a certificate from a trusted CA. */
async function secure(socket: Socket, host: string, label: string): Promise<Socket> {
  secureContext ??= createSecureContext({
    ca: [...new Set([...getCACertificates("system"), ...getCACertificates("default")])],
  });
  const secured = connectTls({ socket, host, ...serverNameOf(host), secureContext, rejectUnauthorized: true });
  secured.on("error", () => ignoreError("tunnel-step-reports-failure"));
  await once(secured, "secureConnect", inTime()).catch((error) => {
    if (!secured.authorizationError)
      throw new TunnelError("tunnel-failed", `TLS with ${label} failed: ${causeOf(error)}`);
    throw new TunnelError("tunnel-refused", `the certificate presented by ${label} ${certificateFault(error)}`);
  });
  return secured;
}

function certificateFault(error: NodeJS.ErrnoException & { cert?: { subjectaltname?: string } }): string {
  switch (error.code ?? "") {
    case "ERR_TLS_CERT_ALTNAME_INVALID":
      return `is for a different name (${error.cert?.subjectaltname?.slice(0, 80) ?? "no names listed"})`;
    case "CERT_HAS_EXPIRED":
      return "has expired; renew it, or correct this host's clock";
    case "CERT_NOT_YET_VALID":
      return "is not valid yet; correct this host's clock";
    default:
      return `is not trusted (${error.code}); serve the full chain, or add its CA to this host's trust store, then run weave restart`;
  }
}

function inTime(): { readonly signal: AbortSignal } {
  return { signal: AbortSignal.timeout(stepMs) };
}

const causes: Readonly<Record<string, string>> = {
  ABORT_ERR: `no response within ${stepMs / 1_000} s`,
  ECONNREFUSED: "the connection was refused",
  ECONNRESET: "the connection was closed",
  EHOSTUNREACH: "no route to host",
  ENETUNREACH: "no route to host",
  ENOTFOUND: "the name does not resolve",
  EAI_AGAIN: "no DNS server responded",
  ERR_SSL_WRONG_VERSION_NUMBER: "the response is not TLS",
  ERR_SSL_PACKET_LENGTH_TOO_LONG: "the response is not TLS",
};

function causeOf({ code = "unknown error" }: NodeJS.ErrnoException): string {
  return code.startsWith("HPE_") ? "the response is not HTTP" : (causes[code] ?? code);
}
