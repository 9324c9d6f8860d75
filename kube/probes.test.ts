/** The Kubernetes agent has no timer, and learns of a failure from kubelet's probe. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import type { WeaveClient } from "../api/client.ts";
import { type HealthProbes, serveProbes } from "./probes.ts";
import { whyNoPackets } from "./readiness.ts";

async function listening() {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  return { server, port: (server.address() as AddressInfo).port };
}

/** Returns the function that asks for a path, and gives the status. */
async function serve(
  probes: HealthProbes,
  beforeProbes = async (_port: number) => {},
): Promise<(path: string) => Promise<number>> {
  const { server, port } = await listening();
  await once(server.close(), "close");
  const ending = new AbortController();
  onTestFinished(() => ending.abort());
  await serveProbes(port, probes, ending.signal);
  await beforeProbes(port);
  return async (path) => (await fetch(`http://127.0.0.1:${port}${path}`)).status;
}

test.each([true, false])("a probe wakes the agent only if the router is not ready (ready: %s)", async (ok) => {
  const router = { call: async () => ({ checks: [{ ok, detail: "no datapath" }] }) } as unknown as WeaveClient;
  const agent = { hostChanged: vi.fn(), meshChanged: vi.fn() };
  const ask = await serve({ ready: () => whyNoPackets(router, agent), live: async () => {} });
  expect([await ask("/ready"), await ask("/live"), await ask("/metrics")]).toEqual([ok ? 200 : 503, 200, 404]);
  expect(agent.hostChanged).toHaveBeenCalledTimes(ok ? 0 : 1);
});

test("containers of Docker that wait for their start do not fail the probe, and hide no other failure", async () => {
  const checks = [{ name: "starts", ok: false, detail: "Docker is starting" }];
  const router = { call: async () => ({ ready: false, checks }) } as unknown as WeaveClient;
  const ask = await serve({ ready: () => whyNoPackets(router, undefined), live: async () => {} });
  expect(await ask("/ready")).toBe(200);
  checks.push({ name: "datapath", ok: false, detail: "no datapath" });
  expect([await ask("/ready"), await whyNoPackets(router, undefined)]).toEqual([503, "no datapath"]);
});

test("a router that does not answer fails both probes", async () => {
  const down = () => Promise.reject(new Error("no router"));
  const ask = await serve({ ready: down, live: down });
  expect([await ask("/ready"), await ask("/live")]).toEqual([503, 503]);
});

test("a port that is taken is an error with a remedy", async () => {
  const { server, port } = await listening();
  onTestFinished(() => void server.close());
  const serving = serveProbes(port, { ready: async () => "", live: async () => {} }, new AbortController().signal);
  await expect(serving).rejects.toThrow("Find the program that is using the port with ss -ltnp and stop it");
});

test("a local user's idle connections do not fail a probe, and the oldest are closed", async () => {
  let closed = 0;
  const ask = await serve({ ready: async () => "", live: async () => {} }, async (port) => {
    for (let count = 0; count < 600; count++)
      await once(
        connect(port, "127.0.0.1").on("close", () => closed++),
        "connect",
      );
  });
  expect(await ask("/live")).toBe(200);
  expect(closed).toBeGreaterThan(0);
});

test("pipelined requests cost the router one check", async () => {
  const live = vi.fn(async () => {});
  await serve({ ready: async () => "", live }, async (port) => {
    const requests = "GET /live HTTP/1.1\r\nHost: localhost\r\n\r\n".repeat(100);
    await once(connect(port, "127.0.0.1").end(requests).resume(), "close");
  });
  expect(live).toHaveBeenCalledTimes(1);
});
