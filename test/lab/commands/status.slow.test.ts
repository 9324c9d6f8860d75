/** `weave status`, `ps --all-hosts` and `host rm` with a server and hosts behind NATs. The pairs behind NATs are idle. */

import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, test } from "vitest";
import { linkLocalAddress } from "../../../host/devices/bridge.ts";
import type { Summary } from "../../../weave-cli/status/hosts-text.ts";
import { meshLab } from "../support/mesh-lab.ts";

const lab = meshLab({ hosts: 4, words: ["--nat=h2=port-restricted,h3=port-restricted,h4=udp-blocked"] });
const longWait = { timeout: 45_000, interval: 300 };
const status = (host: string, ...view: string[]) => lab.ok(host, "weave", "status", ...view);
const anyWarning = / ! (?!this router stalled)/;

test("a host behind a NAT looks healthy", async () => {
  const address = await lab.hostAddress("h3");
  await lab.ok("h3", "weave", "expose");
  const row = new RegExp(
    `^h3 +${address} \\(exposed\\) +direct +[\\d.]+ms +(-|[\\d.]+%) +10\\.99\\.0\\.3:6783 on eth0 +1$`,
    "m",
  );
  await expect.poll(() => status("h2"), longWait).toSatisfy((text: string) => row.test(text) && !anyWarning.test(text));
  expect(await status("h2", "connections")).not.toMatch(/retrying|unreachable|sleeve/);
});

test("a host on the TCP fallback does not, at either end", async () => {
  await expect.poll(() => status("h1"), longWait).toMatch(/\nh4 +\S+ +TCP fallback.*! UDP is blocked .* and h4,/s);
  expect(await status("h4")).toMatch(/\nh1 +\S+ +TCP fallback.*\nh2 +\S+ +relayed via h1.*! UDP is blocked/s);
  expect(await status("h4", "connections")).toMatch(/h1 +established .* TCP fallback/);
});

test("status and doctor name the pairs that depend on the server", async () => {
  const sentence = "2 pairs of hosts are connected only through h1: h2 and h4; h3 and h4";
  for (const host of ["h1", "h2", "h4"]) await expect.poll(() => status(host), longWait).toContain(sentence);
  expect((await lab.exec("h2", "weave", "doctor")).stdout).toContain(`hint  single-host  ${sentence}`);
  const { hosts } = await lab.json<Summary>("h3", "status");
  expect(hosts.map(({ dependents }) => dependents.count)).toEqual([2, 0, 0, 0]);
});

test("ps --all-hosts has the containers of all hosts, with health and traffic", async () => {
  await lab.exec("h1c1", "ping", "-c100", "-i0.002", "-s1000", "-w3", lab.address("h4c1"));
  const text = await lab.ok("h2", "weave", "ps", "--all-hosts");
  for (const { name } of lab.view().hosts) {
    const traffic = ["h1", "h4"].includes(name) ? String.raw`\d\d+\.\dKiB` : String.raw`(\d+B|\d\.\dKiB)`;
    expect(text).toMatch(new RegExp(`c1 +${name} +weave +ok +${traffic} +${traffic} +${lab.address(`${name}c1`)}`));
  }
});

test("a killed router is reported also by a host that is not its neighbour, and does not hold up ps", async () => {
  await lab.lab("kill", "h3");
  const hosts = await lab.client("h2").call("GET /v1/hosts/containers", undefined, 5_000);
  expect(hosts.map(({ containers }) => containers[0]?.bytesIn === null)).toEqual([false, false, true, false]);
  expect(await status("h2")).toMatch(/\nh3 +\? +direct .*! no connection to the router on h3\./s);
  await lab.lab("start", "h3");
});

test("a link that fails without traffic is shown as relayed", async () => {
  await lab.lab("cut", "h2", "h3");
  await expect.poll(() => status("h2"), longWait).toMatch(/^h3 .* relayed via h1 +[\d.]+ms/m);
});

test("an admin renames a host, and a later --name is reported", async () => {
  const lookUp = (name: string) => lab.ok("h1c1", "dig", "+short", `@${linkLocalAddress}`, `${name}.weave.internal`);
  const refusal = async (host: string, ...words: string[]) => (await lab.exec(host, "weave", ...words)).stderr;
  const address = await lab.hostAddress("h3");
  expect(await refusal("h1", "host", "rename", "h3", "H2")).toContain("another host is already named H2");
  expect(await refusal("h2", "host", "rename", "h3", "office")).toContain("not an admin");
  await lab.ok("h1", "weave", "host", "rename", "h3", "office");
  await lab.settled("h1", "h2", "h3");
  for (const host of ["h2", "h3"]) expect(await status(host)).toMatch(/^office /m);
  expect(await Promise.all(["h3", "office"].map(lookUp))).toEqual(["", `${address}\n`]);

  await lab.ok("h3", "weave", "stop");
  expect(await refusal("h3", "launch", "--name=h3-again")).toContain("weave host rename office h3-again");
  expect(await refusal("h3", "set", "--name=other")).toContain("weave host rename");
  await lab.ok("h1", "weave", "host", "rename", "office", "h3");
  await lab.settled("h1", "h3");
  expect(await status("h3")).toMatch(/^h3 is /);
});

test("a dead host is listed until it is removed, also after a restart, and its name never means its replacement", async () => {
  const { id } = (await lab.client("h3").call("GET /v1/status")).router;
  await lab.ok("h3", "weave", "route", "add", "192.168.77.0/24");
  await lab.ok("h1", "weave", "route", "approve", "h3", "192.168.77.0/24");
  await lab.lab("kill", "h3", "--host");
  await lab.ok("h2", "weave", "reset", "--force");
  const { token } = await lab.json<{ token: string }>("h1", "invite");
  const joined = await lab.exec("h2", "weave", "join", "--name=h3", token);
  expect(joined.stderr).toContain("the name h3 is already taken, so this host is named h3-2");
  await expect.poll(() => status("h1"), longWait).toMatch(/\nh3 +- +down for \d.*! no response from/s);
  expect(await lab.ok("h1", "weave", "ps", "--all-hosts")).toMatch(/c1 +h3 \(down for .*\) +weave +unknown +- +- /);
  const downSince = async () =>
    (await lab.client("h1").call("GET /v1/hosts/containers")).find((host) => host.id === id)?.downSince;
  const before = await downSince();
  // The router stores the date within five seconds.
  await sleep(Math.max(0, Number(before) + 6_000 - Date.now()));
  await lab.lab("kill", "h1");
  await lab.lab("start", "h1");
  expect(await downSince()).toBe(before);
  const removed = await lab.exec("h1", "weave", "host", "rm", "h3");
  expect(removed.stderr).toMatch(/removing h3 also removes its route.*weave route add 192\.168\.77\.0\/24/);
  await lab.ok("h1", "weave", "host", "rename", "h3-2", "h3");
  const { hosts } = await lab.json<Summary>("h1", "status");
  expect(hosts.map((host) => host.id)).not.toContain(id);
  expect(hosts.filter(({ name }) => name === "h3")).toMatchObject([{ connected: true }]);
});

describe("without NATs", () => {
  const full = meshLab({ hosts: 3, containers: 0 });

  test("the first status after a cut has the answer of the host behind it", async () => {
    const address = await full.hostAddress("h2");
    await full.lab("cut", "h1", "h2");
    const { hosts } = await full.json<Summary>("h1", "status");
    expect(hosts.find(({ name }) => name === "h2")).toMatchObject({ address, path: "relayed", connected: true });
  });
});
