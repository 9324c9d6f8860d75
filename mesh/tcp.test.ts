/** Real sockets on loopback: the shell's events, their order, and its limits. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { setImmediate as nextTurn } from "node:timers/promises";
import { type ConnectionOptions, connect as connectTls, type TLSSocket } from "node:tls";
import { afterEach, describe, expect, it, vi } from "vitest";
import { realCrypto } from "../crypto/primitives.ts";
import { defaultHandshakeLimits, HandshakeLimit } from "./connections/handshake-limit.ts";
import type { TransportInput } from "./mesh-types.ts";
import { TcpTransport } from "./tcp.ts";
import { routerOptions } from "./testing/hostile-tls.ts";

const identitySeed = new Uint8Array(32).fill(1);
const secret = new Uint8Array(32).fill(3);
const tls = { crypto: realCrypto, identitySeed, secrets: () => [secret] };
const clientSeed = new Uint8Array(32).fill(2);

const opened: { stop(): Promise<void> }[] = [];
const sockets: Socket[] = [];

afterEach(async () => {
  for (const socket of sockets.splice(0)) socket.destroy();
  for (const transport of opened.splice(0)) await transport.stop();
});

/** Trusts each peer that finishes TLS. tls-guard/guard.test.ts tests the limits before that. */
async function transport(
  onInput: (input: TransportInput, transport: TcpTransport) => void,
  acceptedMax = 100,
): Promise<{ inputs: TransportInput[]; tcp: TcpTransport }> {
  const inputs: TransportInput[] = [];
  const tcp: TcpTransport = new TcpTransport(
    { ...tls, host: "127.0.0.1", port: 0, defaultPort: 6783, acceptedMax },
    (input) => {
      inputs.push(input);
      if (input.kind === "secured")
        tcp.execute({ kind: "trust", connection: input.connection, trust: "authenticated" });
      onInput(input, tcp);
    },
  );
  await tcp.listen();
  opened.push(tcp);
  return { inputs, tcp };
}

const until = (condition: () => boolean, timeout = 5_000) => vi.waitUntil(condition, { timeout, interval: 5 });

function bytesOf(inputs: readonly TransportInput[]): string {
  return inputs.flatMap((input) => (input.kind === "bytes" ? [Buffer.from(input.bytes).toString()] : [])).join("");
}

/** A client of Node's, by default with a host's certificate and settings. */
function client(port: number, options: ConnectionOptions = {}): TLSSocket {
  const socket = connectTls({
    ...routerOptions(clientSeed, secret),
    host: "127.0.0.1",
    port,
    ...options,
  });
  sockets.push(socket);
  return socket.on("error", () => {});
}

const kindsOf = (inputs: readonly TransportInput[]) => inputs.map(({ kind }) => kind);

describe("TLS", () => {
  it("gives each end the other's key and one exporter, which no other connection has", async () => {
    const { inputs, tcp } = await transport(() => {});
    const exporters: Buffer[] = [];
    for (const count of [1, 2]) {
      const socket = client(tcp.port);
      await once(socket, "secureConnect");
      await until(() => inputs.length === 2 * count);
      const exporter = socket.exportKeyingMaterial(32, "EXPORTER-weave-control", Buffer.alloc(0));
      const channel = { publicKey: realCrypto.signingPublicKey(clientSeed), exporter: new Uint8Array(exporter) };
      expect(inputs.at(-1)).toEqual({ kind: "secured", connection: 2 * count, channel });
      const key = socket.getPeerX509Certificate()?.publicKey.export({ format: "raw-public" });
      expect(key).toEqual(Buffer.from(realCrypto.signingPublicKey(identitySeed)));
      exporters.push(exporter);
    }
    expect(exporters[0]).not.toEqual(exporters[1]);
  });

  it.each<[string, ConnectionOptions]>([
    ["has no certificate", { cert: undefined, key: undefined }],
    ["offers only X25519", { ecdhCurve: "X25519" }],
    ["offers only TLS 1.2", { minVersion: "TLSv1.2", maxVersion: "TLSv1.2", ecdhCurve: "X25519" }],
  ])("refuses a client that %s", async (_, options) => {
    const { inputs, tcp } = await transport(() => {});
    client(tcp.port, options).write("x");
    await until(() => inputs.length >= 2);
    expect(kindsOf(inputs)).toEqual(["accepted", "closed"]);
  });

  it("does not resume a member's session for a client without its key", async () => {
    const { inputs, tcp } = await transport(() => {});
    const [session] = await once(client(tcp.port).resume(), "session");
    const thief = client(tcp.port, { cert: undefined, key: undefined, session });
    await once(thief, "secureConnect");
    expect(thief.isSessionReused()).toBe(false);
    await until(() => inputs.length === 4);
    expect(kindsOf(inputs)).toEqual(["accepted", "secured", "accepted", "closed"]);
  });

  it.each(["accepted", "forwarded"])(
    "sends nothing on a connection that the mesh closes when it is %s",
    async (kind) => {
      const { tcp } = await transport((input, self) => {
        // As the router's driver does while it waits for the disk.
        if (input.kind === kind) setImmediate(() => self.execute({ kind: "close", connection: 2 }));
      });
      const socket = connect(tcp.port, "127.0.0.1").on("error", () => {});
      const clientHello = Promise.withResolvers<Buffer>();
      const recorder = createServer((one) => one.once("data", clientHello.resolve).on("error", () => {})).listen(
        0,
        "127.0.0.1",
      );
      await once(recorder, "listening");
      client((recorder.address() as AddressInfo).port);
      socket.write(Buffer.concat([Buffer.from("PROXY TCP4 192.0.2.1 192.0.2.2 1 2\r\n"), await clientHello.promise]));
      recorder.close();
      await until(() => socket.resume().destroyed);
      expect(socket.bytesRead).toBe(0);
    },
  );

  it("begins after the line of a front", async () => {
    const { inputs, tcp } = await transport(() => {});
    const socket = connect(tcp.port, "127.0.0.1");
    await new Promise((resolve) => socket.write("PROXY TCP4 192.0.2.1 192.0.2.2 1 2\r\n", resolve));
    await until(() => inputs.length === 2);
    client(tcp.port, { socket }).write("hello");
    await until(() => bytesOf(inputs) === "hello");
    expect(inputs[1]).toEqual({ kind: "forwarded", connection: 2, client: "192.0.2.1" });
  });

  it.each(["", "\x16", "PROXY UNKNOWN\r\n", "GET / HTTP/1.1\r\n\r\n"])(
    "reports the end of a client that sends %j and leaves",
    async (text) => {
      const { inputs, tcp } = await transport(() => {});
      sockets.push(
        connect(tcp.port, "127.0.0.1")
          .on("error", () => {})
          .end(text),
      );
      await until(() => kindsOf(inputs).includes("closed"));
    },
  );

  it("closes a connection on which a record was altered", async () => {
    const { inputs, tcp } = await transport(() => {});
    const socket = connect(tcp.port, "127.0.0.1");
    const relay = createServer((near) =>
      near
        .on("error", () => {})
        .pipe(socket)
        .pipe(near),
    ).listen(0, "127.0.0.1");
    await once(relay, "listening");
    client((relay.address() as AddressInfo).port);
    await until(() => kindsOf(inputs).includes("secured"));
    relay.close();
    sockets.push(socket.unpipe().on("error", () => {}));
    socket.write(Buffer.concat([Buffer.from([23, 3, 3, 0, 32]), Buffer.alloc(32)]));
    await until(() => kindsOf(inputs).includes("closed"));
    expect(bytesOf(inputs)).toBe("");
  });

  it("says that a web server is not a router", async () => {
    const { inputs, tcp } = await transport(() => {});
    const server = createServer((one) =>
      one
        .on("error", () => {})
        .resume()
        .end("HTTP/1.1 400 No\r\n\r\n"),
    ).listen(0, "127.0.0.1");
    await once(server, "listening");
    const { port } = server.address() as AddressInfo;
    tcp.execute({ kind: "dial", connection: 1, endpoint: { host: "127.0.0.1", port } });
    await until(() => inputs.length === 2);
    server.close();
    expect(inputs[1]).toMatchObject({ kind: "closed", reason: expect.stringContaining("did not come from a router") });
  });
});

describe("the transport", () => {
  it.each([16_384, 32_768, 40_000])("delivers a last write of %i bytes before it reports the end", async (length) => {
    const { inputs, tcp } = await transport(() => {});
    client(tcp.port).resume().end("x".repeat(length));
    await until(() => kindsOf(inputs).includes("closed"));
    expect(bytesOf(inputs)).toHaveLength(length);
  });

  it("reports no backlog for large writes that the kernel takes", async () => {
    const { inputs, tcp } = await transport(() => {});
    let received = 0;
    client(tcp.port).on("data", (chunk) => {
      received += chunk.length;
    });
    await until(() => kindsOf(inputs).includes("secured"));
    for (let turn = 1; turn <= 20; turn++) {
      for (const _ of [1, 2]) tcp.execute({ kind: "write", connection: 2, bytes: new Uint8Array(40_000) });
      await nextTurn();
    }
    await until(() => received === 20 * 80_000);
    expect(kindsOf(inputs)).not.toContain("backlog");
  });

  it("carries bytes both ways between a dialled and an accepted connection, numbered odd and even", async () => {
    const listener = await transport((input, tcp) => {
      if (input.kind === "bytes") tcp.execute({ kind: "write", connection: input.connection, bytes: input.bytes });
    });
    const dialer = await transport((input, tcp) => {
      if (input.kind === "secured") tcp.execute({ kind: "write", connection: 1, bytes: Buffer.from("hello") });
    });
    dialer.tcp.execute({ kind: "dial", connection: 1, endpoint: { host: "127.0.0.1", port: listener.tcp.port } });
    await until(() => bytesOf(dialer.inputs) === "hello");
    expect(listener.inputs[0]).toMatchObject({ kind: "accepted", connection: 2, remote: { host: "127.0.0.1" } });
    dialer.tcp.execute({ kind: "close", connection: 1 });
    await until(() => listener.inputs.some(({ kind }) => kind === "closed"));
    expect(dialer.inputs.some(({ kind }) => kind === "closed")).toBe(false);
  });

  it("delivers the last words before a close, though unread bytes remain", async () => {
    const listener = await transport((input, tcp) => {
      if (input.kind !== "secured") return;
      tcp.execute({ kind: "write", connection: input.connection, bytes: Buffer.from("refused, because") });
      tcp.execute({ kind: "close", connection: input.connection });
    });
    const dialer = await transport((input, tcp) => {
      if (input.kind === "secured") tcp.execute({ kind: "write", connection: 1, bytes: Buffer.alloc(200_000) });
    });
    dialer.tcp.execute({ kind: "dial", connection: 1, endpoint: { host: "127.0.0.1", port: listener.tcp.port } });
    await until(() => dialer.inputs.some(({ kind }) => kind === "closed"));
    expect(bytesOf(dialer.inputs)).toBe("refused, because");
  });

  it("says why a dial failed, and gives no address for a name that has none", async () => {
    const { inputs, tcp } = await transport(() => {});
    const gone = await transport(() => {});
    const { port } = gone.tcp;
    await gone.tcp.stop();
    tcp.execute({ kind: "dial", connection: 1, endpoint: { host: "127.0.0.1", port } });
    tcp.execute({ kind: "resolve", target: "localhost:99" });
    tcp.execute({ kind: "resolve", target: "no-such-host.invalid" });
    await until(() => inputs.length === 3, 15_000);
    expect(inputs).toContainEqual({ kind: "dial-failed", connection: 1, reason: "ECONNREFUSED" });
    expect(inputs).toContainEqual({ kind: "resolved", target: "no-such-host.invalid", endpoints: [] });
    const resolved = inputs.find((input) => input.kind === "resolved" && input.target === "localhost:99");
    expect(resolved).toMatchObject({ endpoints: expect.arrayContaining([{ host: "127.0.0.1", port: 99 }]) });
  });

  it("reports a backlog when the other end does not read, and that it drained", async () => {
    const { inputs, tcp } = await transport(() => {});
    const socket = client(tcp.port).pause();
    await until(() => inputs.some(({ kind }) => kind === "secured"));
    for (let i = 0; i < 200; i++) tcp.execute({ kind: "write", connection: 2, bytes: new Uint8Array(65_536) });
    await until(() => inputs.some((input) => input.kind === "backlog" && input.bytes > 65_536));
    socket.resume();
    await until(() => inputs.some((input) => input.kind === "backlog" && input.bytes < 65_536));
  });

  it("bounds two thousand half-open connections, and stays open for business", async () => {
    const admission = new HandshakeLimit(defaultHandshakeLimits);
    let admitted = 0;
    const { tcp } = await transport((input, self) => {
      if (input.kind !== "accepted") return;
      if (admission.admit(0, input.remote.host) === "admitted") admitted++;
      else self.execute({ kind: "close", connection: input.connection });
    }, 500);
    const before = process.memoryUsage().rss;
    let finished = 0;
    for (let batch = 0; batch < 20; batch++) {
      const opening = Array.from({ length: 100 }, () => {
        const socket = connect(tcp.port, "127.0.0.1");
        sockets.push(socket);
        socket.on("close", () => finished++);
        return new Promise<void>((resolve) => socket.once("connect", resolve).on("error", () => resolve()));
      });
      await Promise.all(opening);
    }
    await until(() => finished >= 2_000 - defaultHandshakeLimits.halfOpenPerSourceMax, 15_000);
    expect(admitted).toBe(defaultHandshakeLimits.halfOpenPerSourceMax);
    expect(tcp.counters.open).toBe(admitted);
    expect(process.memoryUsage().rss - before).toBeLessThan(200 * 1_048_576);
    for (const socket of sockets.splice(0)) socket.destroy();
    await until(() => tcp.counters.open === 0);
  });

  it("drops accepted sockets beyond its own bound", async () => {
    const { inputs, tcp } = await transport(() => {}, 10);
    for (let i = 0; i < 30; i++) {
      const socket = connect(tcp.port, "127.0.0.1");
      socket.on("error", () => {});
      sockets.push(socket);
    }
    await until(() => tcp.counters.dropped === 20);
    expect(inputs.filter(({ kind }) => kind === "accepted")).toHaveLength(10);
  });

  it("refuses a port that is taken, with a code", async () => {
    const { tcp } = await transport(() => {});
    const second = new TcpTransport(
      { ...tls, host: "127.0.0.1", port: tcp.port, defaultPort: 1, acceptedMax: 1 },
      () => {},
    );
    await expect(second.listen()).rejects.toMatchObject({ code: "MESH_LISTEN_FAILED" });
  });
});
