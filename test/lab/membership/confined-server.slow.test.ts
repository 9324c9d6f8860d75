/**
 * The demoted server of docs/guides/members.md: h1 is `vps`, h2 `home` and h3 `office`. The founder h1 has containers on all networks and a kernel
 * path when it is confined. Later its disk is put back, so that it has the keys, the records and the addresses of the admin again.
 */

import { cp, readdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { anyStatus, run } from "../../../host/run.ts";
import { labDirectory } from "../../../weave-cli/lab/state.ts";
import { sendDatagram } from "../support/attacks/forged-datagram.ts";
import { networkPolicy, selecting } from "../support/container-lab.ts";
import { meshLab, trustedUnderlay, until } from "../support/mesh-lab.ts";
import { scratchPods } from "../support/runtimes/scratch-pods.ts";
import { addressServer, machine, siteAddressOf, siteNetwork, siteOf } from "../support/topologies/site.ts";
import { capture, captured, macOf } from "../support/traffic/tap-capture.ts";

const lab = meshLab({ hosts: 3, words: [trustedUnderlay] });
const site = siteOf(lab, ["198.51.100.7"]);
const newPod = scratchPods();
const [vps, home, office] = ["h1", "h2", "h3"] as const;
const stateOfVps = () => join(labDirectory(lab.name), vps, "state");
const weave = (host: string, ...words: string[]) => lab.ok(host, "weave", ...words);
const policy = networkPolicy("shop/db", {
  ...selecting("db"),
  ingress: [{ from: [{ podSelector: { matchLabels: { app: "site", "weave.host": home } } }] }],
});

async function attach(host: string, network: string, name: string, ...words: string[]) {
  const pod = await newPod();
  const printed = await weave(host, "attach", `--network=${network}`, `--name=${name}`, ...words, pod.path);
  const pings = async (address: string) => (await pod.run("ping", "-c1", "-W0.5", address)).status === 0;
  return { address: /[\d.]{7,}/.exec(printed)?.[0] ?? "", pings };
}

type Container = Awaited<ReturnType<typeof attach>>;
let [db, shop, cache, spy] = [] as unknown as [Container, Container, Container, Container];
const reaches = (from: Container, to: Container, wanted = true) =>
  until(async () => (await from.pings(to.address)) === wanted, { what: `${to.address} to answer: ${wanted}` });
/** The names of the containers that `weave ps --all-hosts` lists on this host. */
const namesOn = async (host: string) =>
  JSON.stringify(await lab.client(host).call("GET /v1/hosts/containers"))
    .match(/(?<=")\w+(?=\.)/g)
    ?.join() ?? "";
const pathToVps = async () =>
  (await lab.client(office).call("GET /v1/status")).datapath.peers.find(({ name }) => name === vps)?.path;
const hasKernelPath = (wanted: boolean) =>
  until(async () => ((await pathToVps()) === "fast") === wanted, { what: `a kernel path: ${wanted}` });

test("a policy that names a host refuses the same labels on another one", async () => {
  await site.connect(office);
  await weave(vps, "network", "add", "shop_back");
  await weave(office, "route", "add", siteNetwork);
  await weave(vps, "route", "approve", office, siteNetwork);
  await writeFile(`${stateOfVps()}.json`, JSON.stringify(policy));
  await weave(vps, "apply", "-f", `${stateOfVps()}.json`);
  const asSite = ["--namespace=shop", "--label=app=site"];
  db = await attach(office, "shop_back", "db", "--namespace=shop", "--label=app=db");
  [shop, cache, spy] = await Promise.all([
    attach(home, "shop_back", "site", ...asSite),
    attach(office, "shop_back", "cache"),
    attach(vps, "shop_back", "spy", ...asSite),
    attach(vps, "weave", "proxy"),
  ]);
  await expect(attach(vps, "shop_back", "forger", ...asSite, `--label=weave.host=${home}`)).rejects.toThrow(
    "weave sets this label itself",
  );
  await Promise.all([reaches(shop, db), reaches(spy, cache), site.becomes(vps, machine, siteAddressOf(office))]);
  expect(await spy.pings(db.address)).toBe(false);
  await hasKernelPath(true);
  await cp(stateOfVps(), `${stateOfVps()}.admin`, { recursive: true });
});

test("a port that `office` publishes shows the client's address, with a kernel path to the container's host", async () => {
  await lab.start("h1c1", process.execPath, "-e", addressServer, "80").printed("listening");
  await lab.ok(office, "ip", "route", "add", "198.51.100.7", "via", machine);
  await weave(vps, "publish", "approve", office, "h1c1", "80");
  await weave(office, "publish", "add", "h1c1", "8080:80");
  const words = ["-s", "--noproxy", "*", "-m1", "--interface", "198.51.100.7", `${siteAddressOf(office)}:8080`];
  const seen = async () => (await run("curl", words, { netns: site.netns(), acceptStatus: anyStatus })).stdout;
  await expect.poll(seen, { timeout: 20_000 }).toBe("198.51.100.7");
  expect(await pathToVps()).toBe("fast");
  await weave(office, "publish", "rm", "8080");
});

test("the admin moves home and confines the server, which keeps `weave` and loses all else at once", async () => {
  const { fingerprint } = await lab.json<{ fingerprint: string }>(home, "admin", "rotate");
  await Promise.all([vps, office].map((host) => weave(host, "admin", "trust", fingerprint)));
  await weave(home, "host", "confine", vps, "weave");
  await Promise.all([reaches(spy, cache, false), hasKernelPath(false)]);
  await lab.settled();
  expect(await namesOn(office)).toMatch(/^(?!.*spy).*proxy/);
  await lab.ok("h1c1", "ping", "-c1", "-w10", lab.address("h3c1"));
  expect(await site.seenAs(vps, machine)).toBeUndefined();
  expect(await weave(vps, "status")).toContain("containers on shop_back cannot reach other hosts");
  expect(await namesOn(vps)).not.toMatch(/db|cache|site/);
  expect(await weave(vps, "ps", "--all-hosts")).toMatch(/c1 +h3 +weave +ok +- +- /);
  expect(await weave(office, "ps", "--all-hosts")).toMatch(/c1 +h1 +weave +ok +\d/);
  expect(await weave(vps, "network", "ls")).not.toContain("shop_back");
  expect(await weave(vps, "route", "ls")).toMatch(/^192\S+ +h3 +closed/m);
});

test("an approval opens just its part of a route, and the admin can widen the networks again", async () => {
  expect((await lab.exec(vps, "weave", "trace", machine)).stdout).toContain(`route approve --use ${vps} ${machine}/32`);
  await weave(home, "route", "approve", "--use", vps, `${machine}/32`);
  await site.becomes(vps, machine, siteAddressOf(office));
  expect((await lab.exec(vps, "ping", "-c1", "-W0.5", siteAddressOf(office))).status).toBe(1);
  await weave(home, "route", "revoke", "--use", vps, `${machine}/32`);
  await lab.settled();
  expect(await site.seenAs(vps, machine)).toBeUndefined();

  await weave(home, "host", "unconfine", vps);
  await Promise.all([reaches(spy, cache), hasKernelPath(true), site.becomes(vps, machine, siteAddressOf(office))]);
  await lab.settled();
  expect(await namesOn(office)).toContain("spy");
  await weave(home, "host", "confine", vps, "weave");
  await lab.settled();
  expect(await spy.pings(cache.address)).toBe(false);
  expect(await weave(vps, "logs")).not.toMatch(/task-failed|not-shared|not-declared|not-applied|not-published/);
});

async function storedButNotEnforced(host: string, ...words: string[]): Promise<void> {
  const result = await lab.exec(host, "weave", ...words, "--timeout=0");
  expect(result).toMatchObject({ status: 1, stderr: expect.stringContaining("NOT_ENFORCED") });
}

test("with its disk from the time as admin, the server changes nothing and reaches only `weave`", async () => {
  await lab.lab("kill", vps);
  // The folder itself is mounted in the host.
  for (const name of await readdir(stateOfVps())) await rm(join(stateOfVps(), name), { recursive: true });
  await cp(`${stateOfVps()}.admin`, stateOfVps(), { recursive: true });
  await lab.lab("start", vps);
  expect(await lab.client(vps).call("GET /v1/members")).toMatchObject({ admin: true });
  await lab.ok("h1c1", "ping", "-c1", "-w20", lab.address("h3c1"));
  const ownerOf = async (host: string, address: string) =>
    (await weave(host, "ipam", address)).match(/ belongs to (.*?): /)?.[1];

  // Its own router takes each of these for a command of the admin, and no other host does.
  await storedButNotEnforced(vps, "policy", "rm", "shop/db");
  await storedButNotEnforced(vps, "host", "confine", home, "weave");
  await weave(vps, "route", "approve", "--use", vps, siteNetwork);
  const twin = await attach(vps, "shop_back", "db");
  expect(await Promise.all([twin.pings(cache.address), site.seenAs(vps, machine)])).toEqual([false, undefined]);

  // The last datagram of each host has a source that the server may use, and shows that the others have had their time.
  const ownAddress = await lab.hostAddress(vps);
  for (const host of [home, office]) {
    const arrived = await capture(lab, host, "udp port 5300");
    const hop = { from: vps, device: "weave-tap", toMac: await macOf(lab, host, "weave") };
    const target = await lab.hostAddress(host);
    const forged = [spy.address, shop.address, machine].map((source) => [source, target]);
    await Promise.all(
      [...forged, [ownAddress, machine], ["192.0.2.9", siteAddressOf(office)]].map(([from, to]) =>
        sendDatagram(lab, hop, `${from}:4004`, `${to}:5300`),
      ),
    );
    await sendDatagram(lab, hop, `${ownAddress}:3003`, `${target}:5300`);
    await arrived.printed(".3003 >");
    expect(captured(arrived)).toHaveLength(1);
  }

  await storedButNotEnforced(vps, "host", "rm", "--now", office);
  await until(async () => (await ownerOf(vps, db.address)) === "this host", { what: "the server to take addresses" });
  // This announcement follows the server's tokens through the same connection. The server approves it too.
  await weave(vps, "route", "add", "198.51.100.0/24");
  await expect.poll(() => weave(home, "route", "ls"), { timeout: 20_000 }).toMatch(/^198\S+ +h1 +unapproved/m);
  expect(await ownerOf(home, db.address)).toBe(office);
  expect(await weave(home, "dns", "lookup", "db", "--network=shop_back")).toBe(`${db.address}\n`);
  expect([await shop.pings(db.address), await cache.pings(db.address)]).toEqual([true, false]);
  expect(await weave(home, "policy", "ls")).toContain("shop/db");
});

test("approvals end with their host, and return with it", async () => {
  const listed = async () => (await weave(home, "publish", "ls")) + (await weave(home, "route", "ls"));
  await weave(home, "route", "approve", "--use", office, "default");
  expect(await listed()).toMatch(/h3 may publish.*h3 may use/s);
  // The server still has the previous recovery key.
  await storedButNotEnforced(home, "host", "rm", office);
  expect(await listed()).not.toMatch(/may publish|h3 may use/);
  expect((await lab.exec(home, "weave", "publish", "approve", office, "web", "80")).stderr).toContain("not a member");
  await weave(home, "host", "readmit", office);
  expect(await listed()).toMatch(/h3 may publish.*h3 may use/s);
});
