/** The metrics server against a hostile local client. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { serveMetrics } from "./metrics-server.ts";

test("a connection serves one request after another, and is closed when it pipelines them", async () => {
  const free = createServer().listen(0, "127.0.0.1");
  await once(free, "listening");
  const at = { host: "127.0.0.1", port: (free.address() as AddressInfo).port };
  await once(free.close(), "close");
  let calls = 0;
  const source = () => Promise.reject(new Error(`call ${++calls}`));
  const server = await serveMetrics(at, { ready: source, reading: source });
  onTestFinished(() => server.close());

  const request = "GET /ready HTTP/1.1\r\nHost: localhost\r\n\r\n";
  const client = connect(at);
  for (const call of [1, 2]) {
    client.write(request);
    expect(String(await once(client, "data"))).toContain(`call ${call}`);
  }
  client.write(request.repeat(100));
  await once(client.resume(), "close");
  expect(calls).toBe(3);
});
