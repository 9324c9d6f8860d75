/** The transport against hostile peers on loopback, in both roles. test/lab/security/handshakes.slow.test.ts attacks a whole router. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { type ConnectionOptions, connect as connectTls, createSecureContext } from "node:tls";
import { deflateSync } from "node:zlib";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { realCrypto } from "../../crypto/primitives.ts";
import type { TransportInput } from "../mesh-types.ts";
import { TcpTransport, type TcpTransportOptions } from "../tcp.ts";
import {
  certificateMessage,
  costlyCurveCertificate,
  costlyRsaChain,
  handshakeMessage,
  proofOptions,
  routerOptions,
  sendForgedHandshake,
  vector,
} from "../testing/hostile-tls.ts";
import { contextOptionsOf } from "../tls.ts";
import { recordLimits } from "./record-filter.ts";

const filled = (byte: number) => new Uint8Array(32).fill(byte);
const [secret, otherSecret, thirdSecret] = [filled(11), filled(12), filled(13)];
const peerSeed = filled(2);
const host = "127.0.0.1";

async function transport(options: Partial<TcpTransportOptions> = {}) {
  const inputs: TransportInput[] = [];
  const tls = { crypto: realCrypto, identitySeed: filled(1), secrets: () => [secret] };
  const listener = { host, port: 0, defaultPort: 1, acceptedMax: 100 };
  const tcp = new TcpTransport({ ...tls, ...listener, ...options }, (input) => inputs.push(input));
  await tcp.listen();
  onTestFinished(() => tcp.stop());
  const all = (kind: TransportInput["kind"]) => inputs.filter((input) => input.kind === kind);
  return {
    tcp,
    all,
    next: (kind: TransportInput["kind"], index = 0) =>
      vi.waitUntil(() => all(kind)[index], { timeout: 10_000, interval: 5 }),
    dial: (port: number) => tcp.execute({ kind: "dial", connection: 1, endpoint: { host, port } }),
    received: () => inputs.reduce((sum, input) => sum + (input.kind === "bytes" ? input.bytes.length : 0), 0),
  };
}

function closedAfterwards<Opened extends Socket>(socket: Opened): Opened {
  onTestFinished(() => void socket.destroy());
  return socket.on("error", () => {});
}

const client = (port: number, options: ConnectionOptions = {}) =>
  closedAfterwards(connectTls({ host, port, ...routerOptions(peerSeed, secret), ...options })).resume();

async function listen(onSocket: (socket: Socket) => void): Promise<number> {
  const server = createServer((socket) => onSocket(socket.on("error", () => {})));
  await once(server.listen(0, host), "listening");
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

describe("the proof in the ClientHello", () => {
  test.each([
    ["the dialer", [otherSecret, secret], [secret]],
    ["the listener", [secret], [otherSecret, secret]],
    ["each host", [otherSecret, secret], [thirdSecret, secret]],
  ])("is accepted while %s has a second secret", async (_, ofDialer, ofListener) => {
    const dialer = await transport({ secrets: () => ofDialer });
    const listener = await transport({ secrets: () => ofListener });
    dialer.dial(listener.tcp.port);
    await Promise.all([dialer.next("secured"), listener.next("secured")]);
  });

  test("is checked against the secrets of the moment, and both ends learn that it is wrong", async () => {
    let secrets = [secret];
    const [dialer, listener] = [await transport(), await transport({ secrets: () => secrets })];
    secrets = [otherSecret];
    dialer.dial(listener.tcp.port);
    for (const end of [dialer, listener]) expect(await end.next("closed")).toMatchObject({ refusal: "wrong-password" });
  });

  test.each<[string, ConnectionOptions, number, string | undefined]>([
    ["wrong", proofOptions(otherSecret), 115, "wrong-password"],
    ["absent", { ALPNProtocols: ["h2"] }, 40, undefined],
  ])("gets an alert and no other byte if it is %s", async (_, options, alert, refusal) => {
    const { tcp, next } = await transport();
    const answer: number[] = [];
    const tap = await listen((near) => {
      const far = connect(tcp.port, host).on("error", () => {});
      near.pipe(far.on("data", (chunk) => answer.push(...Buffer.from(chunk)))).pipe(near);
    });
    await once(client(tap, options), "error");
    expect(answer).toEqual([21, 3, 3, 0, 2, 2, alert]);
    expect({ refusal: undefined, ...(await next("closed")) }).toMatchObject({ refusal });
  });

  test("differs in each dial, and fits beside the longest server name and a second secret", async () => {
    const seen: Buffer[] = [];
    const port = await listen((socket) => socket.once("data", (chunk) => seen.push(Buffer.from(chunk))));
    for (const _ of [1, 2]) (await transport()).dial(port);
    await vi.waitUntil(() => seen.length === 2, { timeout: 10_000 });
    expect(new Set(seen.map((hello) => /weave\/[\da-f]{64}/.exec(hello.toString("latin1"))?.[0])).size).toBe(2);

    const { tcp, next } = await transport();
    client(tcp.port, { servername: "a".repeat(253), ...proofOptions(otherSecret, secret) });
    await next("secured");
  });
});

describe("a costly certificate", () => {
  const secureContext = createSecureContext(contextOptionsOf(realCrypto, peerSeed));
  const chain = () => certificateMessage(costlyRsaChain(75));
  const compressed = () => {
    const content = certificateMessage(Array(200).fill(costlyCurveCertificate())).subarray(4);
    return handshakeMessage(25, Buffer.of(0, 1), vector(3, content).subarray(0, 3), vector(3, deflateSync(content)));
  };

  describe.each<[string, () => Buffer, RegExp]>([
    ["in a chain of 75", chain, /more than 2560 bytes/],
    [
      "of 404 bytes",
      () => certificateMessage([costlyCurveCertificate()]),
      /the certificate is not a router certificate/,
    ],
    ["that is compressed", compressed, /unexpected message type 25|more than 2560 bytes/],
  ])("%s", (_, messagesOf, reason) => {
    test("does not reach the listener's OpenSSL, although the dialer has the secret", async () => {
      const { tcp, next } = await transport();
      sendForgedHandshake(closedAfterwards(connect(tcp.port, host)), secureContext, messagesOf(), proofOptions(secret));
      expect(await next("closed")).toMatchObject({ refusal: "malformed", reason: expect.stringMatching(reason) });
    });

    test("does not reach the dialer's OpenSSL", async () => {
      const { dial, next } = await transport();
      dial(await listen((socket) => sendForgedHandshake(socket, secureContext, messagesOf())));
      expect(await next("closed")).toMatchObject({ reason: expect.stringMatching(reason) });
    });
  });
});

describe("after TLS", () => {
  test.each(["stranger", "member-address"] as const)(
    "a peer with the trust %s can send only a little",
    async (trust) => {
      const { tcp, next, received } = await transport();
      const socket = client(tcp.port);
      await next("secured");
      tcp.execute({ kind: "trust", connection: 2, trust });
      socket.write(Buffer.alloc(100_000));
      expect(await next("closed")).toMatchObject({ refusal: "malformed" });
      expect(received()).toBeLessThan(recordLimits.bytes);
    },
  );

  test("the limits end when the mesh authenticates the peer, also in the middle of a record", async () => {
    const { tcp, next, received } = await transport();
    const far = closedAfterwards(connect(tcp.port, host));
    const tapped = Promise.withResolvers<Socket>();
    const socket = client(await listen((near) => tapped.resolve(near.pipe(far).pipe(near))));
    await next("secured");
    const near = (await tapped.promise).unpipe(far).pause();
    socket.write("a");
    socket.write(Buffer.alloc(99_999));
    // The first record has 23 bytes.
    await vi.waitUntil(() => near.readableLength > 100, { timeout: 10_000 });
    far.write(near.read(100));
    await next("bytes");
    tcp.execute({ kind: "trust", connection: 2, trust: "authenticated" });
    near.pipe(far);
    await vi.waitUntil(() => received() === 100_000, { timeout: 10_000 });
  });

  test("a peer's last bytes arrive before its end, although they waited in the queue", async () => {
    const { tcp, next, received } = await transport({ cpuShare: { fraction: 0.05, burstMs: 0 } });
    client(tcp.port).end("refused, because");
    await next("closed");
    expect(received()).toBe(16);
  });
});

test("strangers that have used their share delay neither a member's address nor a dial", async () => {
  const delayed: string[] = [];
  // A queue pauses for hours when it has used its burst.
  const cpuShare = { fraction: 1e-9, burstMs: 200 };
  const { tcp, all, next, dial } = await transport({
    cpuShare,
    onHandshakesDelayed: (queue) => delayed.push(queue),
  });
  let count = 0;
  while (delayed.length === 0) {
    const socket = client(tcp.port);
    // The pause may begin at the end of the previous connection. The listener must still number this one before the next.
    await next("accepted", count++);
    await vi.waitUntil(() => all("secured").length === count || delayed.length > 0, { timeout: 10_000, interval: 1 });
    socket.destroy();
  }
  const secured = all("secured").length;
  client(tcp.port);
  await next("accepted", count);
  client(tcp.port);
  await next("accepted", count + 1);
  const member = 2 * (count + 2);
  tcp.execute({ kind: "trust", connection: member, trust: "member-address" });
  await next("secured", secured);
  dial((await transport()).tcp.port);
  await next("secured", secured + 1);
  expect(all("secured").slice(secured)).toMatchObject([{ connection: member }, { connection: 1 }]);
  expect(delayed).toEqual(["strangers"]);
}, 60_000);
