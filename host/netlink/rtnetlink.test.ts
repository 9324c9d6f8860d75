/** `ip` and `bridge` must show the objects that we write by rtnetlink, and the other way round. Needs root. */
import { expect, test } from "vitest";
import { type ScratchNamespace, scratchNamespace } from "../testing/scratch-namespace.ts";
import { addAddresses, listAddresses } from "./address.ts";
import { addLink, deleteLink, getLink, listLinks, setLink } from "./link.ts";
import { deleteMacEntries, listForwardingEntries, listGroupEntries, replaceMacEntries } from "./neighbour.ts";
import { listRoutes, mainTable, replaceRoutes, routeTo } from "./route.ts";
import { addRoutingRules, listRoutingRules } from "./routing-rule.ts";
import { deleteListed } from "./rtnetlink.ts";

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

test("addresses, routes and routing rules", async () => {
  await using host = await bridgedHost();
  await addAddresses([{ device: "br0", address: "fd00::1/64" }], host.path);
  expect(await shell(host, "ip address show br0")).toMatch(
    /192.0.2.1\/24 brd 192.0.2.255.*fd00::1\/64 scope global nodad/s,
  );
  const route = { table: 6790, destination: "10.1.0.0/16", device: "br0", gateway: "10.9.9.9", isOnLink: true };
  const routes = [
    { table: 6790, destination: "0.0.0.0/0", type: "throw" as const },
    { ...route, source: "192.0.2.1", metric: 7, lockedMtu: 1300 },
  ];
  await replaceRoutes(routes, host.path);
  expect(await shell(host, "ip route show table 6790")).toMatch(
    /throw default.*10.1.0.0\/16 via 10.9.9.9 dev br0 proto 87 src 192.0.2.1 metric 7 onlink.* mtu lock 1300/s,
  );
  expect(await listRoutes({ family: "IPv4", table: 6790 }, host.path)).toMatchObject(routes);
  const rule = { priority: 6790, table: 6790, to: "10.0.0.0/8", inputDevice: "lo", suppressPrefixLength: 0 };
  await addRoutingRules([rule], host.path);
  expect(await shell(host, "ip rule")).toContain(
    "6790:\tfrom all to 10.0.0.0/8 iif lo lookup 6790 suppress_prefixlength 0",
  );
  expect(await routeTo("10.1.2.3", host.path)).toMatchObject({
    device: "br0",
    gateway: "10.9.9.9",
    source: "192.0.2.1",
  });
  expect(await routeTo("10.2.0.1", host.path)).toBeUndefined();
  const rules = (await listRoutingRules(host.path)).filter(({ table }) => table === 6790);
  expect(rules).toMatchObject([rule]);
  const all = [
    ...rules,
    ...(await listRoutes({ family: "IPv4", table: 6790 }, host.path)),
    ...(await listAddresses("br0", host.path)),
  ];
  await deleteListed([...all, ...all], host.path);
  expect(await shell(host, "ip rule; ip route show table all; ip address")).not.toMatch(/6790|192.0.2|fd00/);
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

test("entries of bridges, and neighbours", async () => {
  await using host = await bridgedHost();
  const pinned = { kind: "pinned", mac: "02:00:00:00:00:06", device: "tap0" } as const;
  const learned = { kind: "learned", mac: "02:00:00:00:00:07", device: "tap0" } as const;
  const neighbour = { kind: "neighbour", mac: "02:00:00:00:00:08", device: "br0", address: "10.9.9.9" } as const;
  await replaceMacEntries([{ ...pinned, device: "none" }, pinned, learned, neighbour], host.path);
  const entries = await shell(host, "bridge fdb; ip neighbour");
  for (const entry of [
    /:06 dev tap0 sticky master br0 static/,
    /:07 dev tap0 extern_learn/,
    /10.9.9.9 .*:08 PERMANENT/,
  ])
    expect(entries).toMatch(entry);
  await deleteMacEntries([learned, learned], host.path);
  const listed = (await listForwardingEntries(host.path)).filter(({ mac }) => /^02:00:00:00:00:0[67]/.test(mac));
  expect(listed).toEqual([{ mac: pinned.mac, device: "tap0", bridge: "br0" }]);
  await shell(host, "for group in 239.1.2.3 ff05::7; do bridge mdb add dev br0 port tap0 grp $group permanent; done");
  for (const group of ["239.1.2.3", "ff05::7"])
    expect(await listGroupEntries(host.path)).toContainEqual({ bridge: "br0", port: "tap0", group });
});
