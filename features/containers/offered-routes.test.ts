/** Routes to Services for containers that run already, when the kernel refuses them at first. */
import { expect, test, vi } from "vitest";
import { OfferedRoutes } from "./offered-routes.ts";
import { a, MemoryMesh, rowOf } from "./testing/memory-mesh.ts";

const kernel = vi.hoisted(() => ({ replaceRoutes: vi.fn() }));
vi.mock("../../host/netns.ts", () => ({ listNamespaces: async () => ["/proc/7/ns/net"] }));
vi.mock("../../host/attached-interface.ts", async (original) => ({
  ...(await original<object>()),
  interfacesIn: async (_: string, rows: readonly object[]) => rows.map((attachment) => ({ attachment, name: "eth0" })),
}));
vi.mock("../../host/inside.ts", () => ({ routesThrough: async () => [] }));
vi.mock("../../host/netlink/route.ts", async (original) => ({ ...(await original<object>()), ...kernel }));

test("a container whose routes the kernel refuses has a warning until a later attempt succeeds", async () => {
  const { table } = new MemoryMesh().launch(a);
  table.put(rowOf("web", "10.32.0.1"));
  const routes = new OfferedRoutes(table);
  kernel.replaceRoutes.mockRejectedValue(new Error("no memory"));
  await routes.set(["10.96.0.0/12"]);
  expect(routes.warnings()).toEqual([expect.stringContaining("routes to Services in web")]);
  kernel.replaceRoutes.mockResolvedValue(undefined);
  await routes.reconcileAll();
  expect([routes.warnings(), table.all()[0]?.offered]).toEqual([[], ["10.96.0.0/12"]]);
});
