/** Each failure of a proxy has its own sentence. test/lab/connectivity/https.test.ts has real squid and nginx. */
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { type AddressInfo, createServer, type Server } from "node:net";
import { tmpdir } from "node:os";
import { createServer as createTlsServer, setDefaultCACertificates } from "node:tls";
import { afterAll, beforeAll, expect, test } from "vitest";
import { parseProxy } from "../base/proxy.ts";
import { issueCertificate } from "./testing/certificates.ts";
import { openTunnel } from "./tunnel.ts";

const [trusted, unknown] = [mkdtempSync(`${tmpdir()}/weave-ca-`), mkdtempSync(`${tmpdir()}/weave-ca-`)];

beforeAll(() => {
  issueCertificate(trusted, "localhost");
  setDefaultCACertificates([readFileSync(`${trusted}/ca.pem`)]);
});

afterAll(() => {
  for (const directory of [trusted, unknown]) rmSync(directory, { recursive: true });
});

async function outcome(server: Server, role: "proxy" | "dead proxy" | "https proxy"): Promise<string> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  if (role === "dead proxy") server.close();
  const end = new AbortController();
  const proxy = parseProxy(role === "https proxy" ? `https://localhost:${port}` : `127.0.0.1:${port}`);
  const text = await openTunnel({ host: "localhost", port, tls: true }, proxy, end.signal).then(
    () => "open",
    ({ code, message }) => `${code}: ${message}`,
  );
  end.abort();
  server.close();
  return text;
}

function answering(text: string): Server {
  return createServer((socket) => socket.on("error", () => {}).once("data", () => socket.end(text)));
}

test.each([
  ["HTTP/1.1 403 No\r\n\r\n", /^tunnel-refused: the proxy .* denied access to localhost:\d+ \(403 Forbidden\)/],
  ["HTTP/1.0 407 No\r\n\r\n", /^tunnel-refused: .* requires a password/],
  ["HTTP/1.1 503 No\r\n\r\n", /^tunnel-failed: the proxy .* cannot reach localhost/],
  ["HTTP/1.1 200 OK\r\n\r\n", /^open$/],
  ["SSH-2.0-OpenSSH\r\n", /^tunnel-failed: .* the response is not HTTP/],
  ["", /^tunnel-failed: .* did not open a tunnel: the connection was closed/],
])("a proxy answers %j", async (answer, sentence) => {
  expect(await outcome(answering(answer), "proxy")).toMatch(sentence);
});

test("a proxy is down, or an https:// proxy has no TLS", async () => {
  expect(await outcome(createServer(), "dead proxy")).toMatch(/cannot reach the proxy .* was refused/);
  expect(await outcome(answering("HTTP/1.1 400 No\r\n\r\n"), "https proxy")).toContain("the response is not TLS");
});

test.each([
  ["open", trusted, "localhost", 1],
  ["is for a different name (DNS:www.example.com)", trusted, "www.example.com", 1],
  ["has expired", trusted, "localhost", -1],
  ["is not trusted", unknown, "localhost", 1],
])("the certificate of an https:// proxy: %s", async (sentence, directory, name, days) => {
  issueCertificate(directory, name, days);
  const [cert, key] = ["fullchain", "privkey"].map((file) => readFileSync(`${directory}/${file}.pem`));
  const server = createTlsServer({ cert, key }, (socket) =>
    socket.on("error", () => {}).once("data", () => socket.end("HTTP/1.1 200 OK\r\n\r\n")),
  );
  expect(await outcome(server, "https proxy")).toContain(sentence);
});
