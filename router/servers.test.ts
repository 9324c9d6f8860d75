/** The Kubernetes agent has no timer, and learns of a failure from kubelet's probe. */
import { expect, test, vi } from "vitest";
import { routes } from "../api/routes.ts";
import { serveMetrics } from "./metrics/metrics-server.ts";
import { Servers } from "./servers.ts";

// Never returns, so that no server opens.
vi.mock("./metrics/metrics-server.ts", () => ({ serveMetrics: vi.fn(() => new Promise(() => {})) }));

test.each([true, false])("a probe calls the listener only if the router is not ready (ready: %s)", async (ready) => {
  const servers = new Servers({ config: {} } as never);
  const listener = vi.fn();
  servers.onNotReady(listener);
  void servers.open(Object.fromEntries(Object.keys(routes).map((name) => [name, () => ({ ready })])), vi.fn());
  expect(await vi.mocked(serveMetrics).mock.lastCall?.[1].ready()).toEqual({ ready });
  expect(listener).toHaveBeenCalledTimes(ready ? 0 : 1);
});
