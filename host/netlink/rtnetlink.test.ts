/** `ip` and `bridge` must show the objects that we write by rtnetlink, and the other way round. Needs root. */
import { expect, test } from "vitest";
import { type ScratchNamespace, scratchNamespace } from "../testing/scratch-namespace.ts";
import { addAddresses } from "./address.ts";
import { addLink, deleteLink, getLink, listLinks, setLink } from "./link.ts";
import { listRoutes, mainTable, replaceRoutes } from "./route.ts";

async function shell(host: ScratchNamespace, script: string): Promise<string> {
  const { status, stdout, stderr } = await host.run("sh", "-ec", script);
  expect(status, stderr).toBe(0);
  return stdout;
}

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

test("links are created, read, changed and deleted; a refusal has its errno", async () => {
  await using host = await bridgedHost();
  await setLink("tap0", { port: { IFLA_BRPORT_ISOLATED: 1 } }, host.path);
  await setLink("br0", { kind: "bridge", options: { IFLA_BR_MULTI_BOOLOPT: 1 }, withoutLinkLocal: true }, host.path);
  expect(await shell(host, "ip -d link show tap0")).toMatch(
    /master br0.*multi_queue.*persist on.*isolated on.*alias a b/s,
  );
  expect(await shell(host, "ip -d link show br0")).toMatch(
    /02:00:00:00:00:01.*no_linklocal_learn 1.*addrgenmode none/s,
  );
  expect(await listLinks("tun", host.path)).toMatchObject([{ name: "tap0", master: "br0", isUp: true, alias: "a b" }]);
  await setLink("tap0", { master: "", alias: "" }, host.path);
  expect(await getLink("tap0", host.path)).toMatchObject({ master: undefined, alias: undefined, port: {} });
  await expect(addLink("br0", { kind: "bridge" }, host.path)).rejects.toMatchObject({ facts: { errno: "EEXIST" } });
  await expect(addLink("x", { kind: "none" }, host.path)).rejects.toMatchObject({ facts: { errno: "ENOTSUP" } });
  await expect(setLink("tap0", { mtu: 1 }, host.path)).rejects.toThrow(/tap0: mtu less than device minimum/);
  expect([await deleteLink("tap0", host.path), await deleteLink("tap0", host.path)]).toEqual([true, false]);
  await expect(listLinks("tun", "/run/netns/none")).rejects.toMatchObject({ code: "HOST_NAMESPACE_INVALID" });
});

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
