/** The routes for multicast inside a container that Docker is still connecting. */
import { expect, test } from "vitest";
import type { Entered } from "../containers/namespaces.ts";
import { MulticastRoutes } from "./multicast-routes.ts";

const routes = new MulticastRoutes({ find: () => undefined });
const plan = { ports: ["port-a", "port-b"], first: "port-b" };
const withInterfacesUp = (names: Readonly<Record<string, string>>) =>
  ({ interfaces: new Map(Object.entries(names).map(([port, name]) => [port, { name }])) }) as unknown as Entered;

test("the write fails while the first interface is down, and its repetition routes through that interface", () => {
  expect(() => routes.states(plan, withInterfacesUp({ "port-a": "eth0" }))).toThrow("is down");
  const [state] = routes.states(plan, withInterfacesUp({ "port-a": "eth0", "port-b": "eth1" }));
  expect(state?.sharedRoutes?.routes.map(({ device }) => device)).toEqual(["eth1", "eth1"]);
});
