/** The output and the errors of `weave service`. */
import { expect, test } from "vitest";
import type { ReplicaView, ServiceView } from "../../api/services.ts";
import { findService, isListed, servicesText, serviceText } from "./services-text.ts";

const replica = (container: string, host: string, state: ReplicaView["state"], ...addresses: string[]) => ({
  id: container,
  container,
  host: { id: host, name: host },
  addresses,
  state,
});
const web: ServiceView = {
  name: "web",
  dnsName: "web.weave.internal",
  network: "weave",
  address: "247.67.1.2",
  health: "degraded",
  retired: false,
  replicas: [
    replica("shop-web-1", "home", "ready", "10.32.0.2"),
    replica("shop-web-2", "office", "unreachable", "10.36.0.1"),
    replica("shop-web-3", "vps", "stopped"),
  ],
};
const removed: ServiceView = { ...web, network: "old", health: "down", retired: true, replicas: [] };

test("the list counts the replicas that are not ready, and an empty list teaches the label", () => {
  expect(servicesText([web, removed].filter(isListed)).split("\n")).toEqual([
    "NAME  NETWORK  ADDRESS     READY  HOSTS        HEALTH",
    "web   weave    247.67.1.2  1/2    home office  degraded (1 unreachable, 1 stopped)",
  ]);
  expect(servicesText([])).toContain("--label weave.service=web");
});

test("a service is shown with each replica", () => {
  expect(serviceText(web)).toBe(`Name:     web.weave.internal
Network:  weave
Address:  247.67.1.2
Health:   degraded (1 unreachable, 1 stopped)
Monitor:  tasks.web.weave.internal resolves to all running replicas

REPLICA     HOST    ADDRESSES  STATE
shop-web-1  home    10.32.0.2  ready
shop-web-2  office  10.36.0.1  unreachable
shop-web-3  vps     -          stopped`);
});

test("a service is found by either name, and an error says what to type instead", () => {
  expect([findService([removed, web], "Web"), findService([removed], "web.weave.internal.")]).toEqual([web, removed]);
  expect(() => findService([web], "wbe")).toThrow('unknown service "wbe"; did you mean "web"?');
  expect(() => findService([web], "db")).toThrow('unknown service "db". Run weave service ls to list');
  expect(() => findService([web, { ...web, network: "shop" }], "web")).toThrow(
    "weave, shop. Choose one with --network",
  );
});
