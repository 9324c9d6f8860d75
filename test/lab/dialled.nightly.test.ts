/**
 * Hosts that are reachable only in unusual ways: a host behind a NAT that forwards only the TCP port, and which dials
 * no host itself; and one that moves under traffic to a network of the other family, or to another interface.
 */
import { expect, test } from "vitest";
import type { ConnectionView } from "../../api/status.ts";
import { netnsOfName } from "../../host/netns.ts";
import { run } from "../../host/run.ts";
import { ipBatch } from "../../weave-cli/lab/ip-batch.ts";
import { hostNamed, readLab, switchNetns } from "../../weave-cli/lab/state.ts";
import { addressLines, switchBridge, unplug } from "../../weave-cli/lab/underlay.ts";
import { meshLab, until } from "./mesh-lab.ts";
import { expectToGoOn } from "./move.ts";

const lab = meshLab({ hosts: 3, words: ["--nat=h1=port-restricted"] });

test("a host that moves from IPv4 to IPv6 and back goes on within 3 s", async () => {
  for (const family of ["ipv6", "ipv4"])
    await expectToGoOn(lab, ["h2c1", "h3c1"], `to ${family}`, () => lab.lab("roam", "h3", "--to", family));
});

test("a host whose addresses move to another interface goes on within 3 s", async () => {
  await expectToGoOn(lab, ["h2c1", "h3c1"], "to another interface", () => changeLink("h3"));
});

/** As when Wi-Fi takes over from a cable: eth0 goes, and another interface comes. */
async function changeLink(name: string): Promise<void> {
  const current = await readLab(lab.name);
  const host = hostNamed(current, name);
  const netns = netnsOfName(host.netns);
  await unplug(current, host);
  await ipBatch(
    [
      `link add name ${name} type veth peer name wlan0 netns ${netns}`,
      `link set dev ${name} master ${switchBridge} up`,
    ],
    netnsOfName(switchNetns(current)),
  );
  await ipBatch([...addressLines(host, "wlan0"), "link set dev wlan0 up"], netns);
}

test("a host whose NAT forwards the TCP port alone is dialled, and sends to the host that dialled it", async () => {
  const { routers } = hostNamed(await readLab(lab.name), "h1");
  const forward = "add rule ip nat inbound iifname eth0 tcp dport 6783 dnat to 192.168.1.2";
  await run("nft", forward.split(" "), { netns: netnsOfName(routers[0] as string) });
  const targets = await lab.json<{ target: string }[]>("h1", "status", "targets");
  await lab.ok("h1", "weave", "forget", ...targets.map(({ target }) => target));
  await lab.ok("h1", "weave", "stop");
  await lab.ok("h1", "weave", "launch", "--no-discovery");
  expect(await lab.json("h1", "status", "targets")).toEqual([]);
  await lab.ok("h2", "weave", "connect", "10.99.0.1");
  const reaches = async () => (await lab.exec("h1c1", "ping", "-c1", "-W1", lab.address("h2c1"))).status === 0;
  await until(reaches, { what: "the containers to reach each other" });
  const isDirect = async () => {
    const [connection] = await lab.json<ConnectionView[]>("h1", "status", "connections");
    return connection?.outbound === false && connection.path === "sleeve" && connection.why.includes("direct");
  };
  await until(isDirect, { what: "the direct way" });
});
