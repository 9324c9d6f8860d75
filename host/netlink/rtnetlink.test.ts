/** Batches of requests by rtnetlink. Needs root. */
import { expect, test } from "vitest";
import { type ScratchNamespace, scratchNamespace } from "../testing/scratch-namespace.ts";
import { addAddresses } from "./address.ts";
import { addLink, setLink } from "./link.ts";
import { listRoutes, mainTable, replaceRoutes } from "./route.ts";

/** With the bridge br0, which has 192.0.2.1/24 and the TAP device tap0. */
async function bridgedHost(): Promise<ScratchNamespace> {
  const host = await scratchNamespace("netlink");
  await addLink("br0", { kind: "bridge", mac: "02:00:00:00:00:01" }, host.path);
  await addLink("tap0", { kind: "tun" }, host.path);
  await setLink("tap0", { master: "br0", isUp: true, alias: "a b" }, host.path);
  await setLink("br0", { isUp: true }, host.path);
  await addAddresses([{ device: "br0", address: "192.0.2.1/24" }], host.path);
  return host;
}

test("a refused request stops none of the others, however many they are", async () => {
  await using host = await bridgedHost();
  const routes = Array.from({ length: 600 }, (_, at) => ({
    table: mainTable,
    destination: `10.0.${at >> 8}.${at & 255}/32`,
    device: at % 2 === 0 ? "br0" : "none",
  }));
  await expect(replaceRoutes(routes, host.path)).rejects.toThrow(/10.0.0.1\/32.*ENODEV/);
  expect(await listRoutes({ family: "IPv4", protocol: 87 }, host.path)).toHaveLength(300);
});
