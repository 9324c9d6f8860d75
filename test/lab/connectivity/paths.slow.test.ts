/**
 * Hosts with several paths, which have all joined the public host h1. h2 and h3 share a cloud network behind a 1:1 NAT. h4 and h5 have
 * a second card on a private network that they trust. paths.nightly.test.ts has the long cases.
 */
import { beforeAll, expect, test } from "vitest";
import type { HostView } from "../../../api/hosts.ts";
import { soon } from "../support/container-lab.ts";
import { counting, dataDatagrams, meshLab } from "../support/mesh-lab.ts";
import { startEchoes } from "../support/traffic/tcp-echoes.ts";

const lab = meshLab({
  hosts: 5,
  words: ["--layout=h2=cloud,h3=cloud,h4=two-cards,h5=two-cards", "--flag=--fast-path=trusted=10.0.0.0/24"],
});

async function pathOf(from: string, to: string): Promise<HostView | undefined> {
  return (await lab.client(from).call("GET /v1/hosts")).find(({ name }) => name === to);
}

const countSent = (host: string, name: string, packets: string) =>
  counting(lab, host, name, "postrouting priority 500", packets);

/** Waits until the counter has not grown during three echoes. */
function expectQuiet(counted: () => Promise<number>, echoes: { continues(): Promise<boolean> }) {
  return soon(async () => {
    const before = await counted();
    await echoes.continues();
    return (await counted()) - before;
  }).toBe(0);
}

const strayProbes: (() => Promise<number>)[] = [];
beforeAll(async () => {
  const stray = "ip saddr 198.51.100.0/24 ip daddr { 10.0.0.0/24, 172.31.0.0/16 }";
  for (const host of ["h1", "h4", "h5"]) strayProbes.push(await countSent(host, "stray", stray));
});

test("behind a 1:1 NAT, traffic takes the private network encrypted, leaves it when it fails, and returns", async () => {
  const toPublic = await countSent("h2", "to_public", `ip daddr 198.51.100.3 ${dataDatagrams(0)}`);
  const toPrivate = await countSent("h2", "to_private", `ip daddr 172.31.0.3 ${dataDatagrams(0)}`);
  const echoes = await startEchoes(lab, "h2", "h3");
  await expectQuiet(toPublic, echoes);
  expect(await toPrivate()).toBeGreaterThan(0);
  await soon(() => lab.ok("h2", "weave", "status")).toMatch(/^h3 .* direct .*% +172\.31\.0\.3:6783 on eth0 /m);
  const trace = () => lab.ok("h2", "weave", "trace", "h3");
  expect(await trace()).toMatch(/direct +in-use +172\.31\.0\.3:6783 on eth0 .* on a private network/);
  // The datapath's report of the move still has the measurements of the public path. The next report comes a second later.
  await soon(trace).toMatch(/direct +idle +198\.51\.100\.3:6783 on eth0 .* a private network is preferred/);

  await lab.lab("cut", "h3", "private");
  await soon(() => pathOf("h2", "h3")).toMatchObject({ path: "direct", endpoint: "198.51.100.3:6783" });
  await echoes.continues();
  await lab.lab("heal", "h3", "private");
  await expectQuiet(toPublic, echoes);
  await echoes.stop();
});

test("with two cards, traffic takes the private one, in plaintext because both hosts trust its network", async () => {
  const toPublic = await countSent("h4", "to_public", `ip daddr 198.51.100.5 ${dataDatagrams(0)}`);
  const byVxlan = await countSent("h4", "by_vxlan", "oifname eth1 udp dport 6784 udp length < 400");
  const echoes = await startEchoes(lab, "h4", "h5");
  await expectQuiet(toPublic, echoes);
  await soon(byVxlan).toBeGreaterThan(5);
  await soon(() => pathOf("h4", "h5")).toMatchObject({
    encrypted: false,
    endpoint: "10.0.0.5:6784",
    interface: "eth1",
  });

  // The default route now leads to the private address.
  const leaked = await counting(lab, "h4", "leaked", "postrouting priority 500", "oifname eth0 udp dport 6784");
  await lab.ok("h4", "ip", "link", "set", "eth1", "down");
  await soon(() => pathOf("h4", "h5")).toMatchObject({ encrypted: true, endpoint: "198.51.100.5:6783" });
  await echoes.continues();
  expect(await leaked()).toBe(0);
  await echoes.stop();
});

test("a clean relay replaces a direct path that loses 10 %, until that has recovered", async () => {
  const direct = await countSent("h4", "direct", `ip daddr 198.51.100.2 ${dataDatagrams(0)}`);
  const echoes = await startEchoes(lab, "h4", "h2");
  await soon(() => lab.ok("h4", "weave", "trace", "h2")).toMatch(
    /unavailable +172\.31\.0\.2:6783 .* cannot reach it from a private source address/,
  );
  await lab.lab("loss", "h4", "h2", "10%");
  await soon(() => lab.ok("h4", "weave", "trace", "h2")).toMatch(
    /direct +avoided .* the direct path is losing about \d+ %/,
  );
  expect(await pathOf("h4", "h2")).toMatchObject({ path: "relayed" });
  await echoes.continues();

  await lab.lab("loss", "h4", "h2", "0");
  const before = await direct();
  await expect.poll(() => pathOf("h4", "h2"), { timeout: 120_000, interval: 500 }).toMatchObject({ path: "direct" });
  await echoes.continues();
  expect(await direct()).toBeGreaterThan(before);
  await echoes.stop();
});

test("no packet for a private address has left with a public source address", async () => {
  expect(await Promise.all(strayProbes.map((counted) => counted()))).toEqual([0, 0, 0]);
});
