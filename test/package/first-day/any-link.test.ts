/** A proxy, a front that passes TLS on and port mapping with the installed package: under its unit's sandbox, with Docker and ufw, and after a power cut. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { afterAll, beforeAll, expect, test } from "vitest";
import { miniupnpdRules, miniupnpdSettings } from "../../lab/support/topologies/two-homes.ts";
import { unpacked } from "../../lab/support/unpacked.ts";
import { blocksOf } from "../../markdown.ts";
import { repository } from "./internet.ts";
import { World } from "./world.ts";

const world = new World();
const directory = mkdtempSync(`${tmpdir()}/weave-any-link-`);
const on = (host: string, script: string) => world.computer(host).ok(`set -e; ${script}`);
const append = (host: string, file: string, text: string) =>
  on(host, `mkdir -p "$(dirname ${file})"; cat >>${file} <<'END'\n${text}\nEND`);
const eventually = (host: string, script: string) =>
  expect.poll(() => on(host, script), { timeout: 120_000, interval: 2_000 });
const joinLine = async (flags = "") => /weave join \S+/.exec(await on("vps", `weave invite ${flags}`))?.[0];
const mappings = async () =>
  (await world.internet.shell("home", "nft list chain inet upnp inbound")).match(/dnat/g)?.length ?? 0;
const fetchWeb = "docker run --rm --network weave busybox timeout 10 wget -qO- web";

async function startFront(): Promise<void> {
  const guide = blocksOf(readFileSync(new URL("../../../docs/guides/https.md", import.meta.url), "utf8"));
  await append("vps", "/etc/nginx/nginx.conf", guide.find(({ language }) => language === "nginx")?.text ?? "");
  await on("vps", "systemctl enable --now nginx; ufw allow 443");
}

/** Debian's configuration of squid permits CONNECT only to port 443. */
async function permitOnlyProxy(): Promise<void> {
  await world.add("proxy");
  const passwords = "auth_param basic program /usr/lib/squid/basic_ncsa_auth /etc/squid/users";
  await append(
    "proxy",
    "/etc/squid/conf.d/staff.conf",
    `${passwords}\nacl staff proxy_auth REQUIRED\nhttp_access allow staff`,
  );
  await on(
    "proxy",
    'echo "robot:$(openssl passwd -apr1 s3cret)" >/etc/squid/users; systemctl enable --now squid; ufw allow 3128',
  );
  await world.internet.shell("office", "nft add rule ip nat passing oifname eth0 ip saddr 192.168.5.10 drop");
}

beforeAll(async () => {
  await world.build();
  for (const { name } of world.computers)
    await on(name, `curl -fsSL ${repository}/releases/latest/download/install.sh | sh`);
  await on("vps", "ufw allow 6783; weave launch");
  await on("home", `${await joinLine()}; docker run -d --restart unless-stopped --network weave --name web nginx`);
  await startFront();
  await permitOnlyProxy();
}, 1_200_000);

afterAll(async () => {
  await world.end();
  rmSync(directory, { recursive: true });
});

test("a host that reaches only a proxy joins, and its container reaches one behind a NAT", async () => {
  await on(
    "office",
    `HTTPS_PROXY=http://robot:s3cret@192.168.5.11:3128 ${await joinLine("--address tls://mesh.example.com:443")}`,
  );
  await eventually("office", fetchWeb).toContain("nginx");
  expect(
    await on("office", "ps axe; journalctl; weave logs; weave status --json; cat /etc/weave/weave.conf"),
  ).not.toContain("s3cret");
});

test("weave set asks the home router for the ports", async () => {
  // miniupnpd refuses to report this world's addresses, which are reserved for documentation.
  writeFileSync(`${directory}/miniupnpd.conf`, `${miniupnpdSettings("UPnP", "switch")}\next_ip=11.0.0.1\n`);
  await world.internet.shell("home", `nft '${miniupnpdRules("UPnP")}'`);
  world.internet.serve("home", `${unpacked}/usr/sbin/miniupnpd -d -f ${directory}/miniupnpd.conf -P ${directory}/pid`);
  await on("home", "ufw allow 6783; weave set --port-mapping");
  await expect.poll(mappings, { timeout: 60_000, interval: 1_000 }).toBe(2);
  await on("home", "systemctl stop weave");
  expect(await mappings()).toBe(0);
});

test("both return after a power cut", async () => {
  await world.powerCut();
  await eventually("office", fetchWeb).toContain("nginx");
  await eventually("office", "weave doctor").toContain("no problems found");
  await expect.poll(mappings, { timeout: 60_000, interval: 1_000 }).toBe(2);
});
