/** The routes of the network `weave` inside a container whose interface is not up yet. */
import { expect, test } from "vitest";
import type { Prefix } from "../../base/ip.ts";
import type { Entered } from "../containers/namespaces.ts";
import type { ContainerOverlay } from "../containers/overlay.ts";
import { NetworkRoutes } from "./network-routes.ts";

const routes = new NetworkRoutes({} as ContainerOverlay, { names: () => [] });
const plan = { port: "port-a", whole: ["10.32.0.0/13" as Prefix], parts: ["10.32.0.0/14" as Prefix] };
const withInterfacesUp = (names: Readonly<Record<string, string>>) =>
  ({ interfaces: new Map(Object.entries(names).map(([port, name]) => [port, { name }])) }) as unknown as Entered;

test("the write fails while the interface is down, and its repetition adds the routes", () => {
  const arrived = { ...plan, isInside: true };
  expect(() => routes.states(arrived, withInterfacesUp({}))).toThrow("is down");
  const [state] = routes.states(arrived, withInterfacesUp({ "port-a": "eth0" }));
  expect(state?.sharedRoutes?.routes).toMatchObject([{ destination: "10.32.0.0/14", device: "eth0" }]);
});

test("an interface that Docker has yet to move into the container is no failure", () => {
  expect(routes.states({ ...plan, isInside: false }, withInterfacesUp({}))).toEqual([]);
});
