/**
 * Peers that route (layer 3): wireguard-go and nebula, in user space as their projects ship them. Each host routes the
 * other's container network into the tunnel. The kernel's own WireGuard is another thing, and not on every kernel.
 */
import { writeFileSync } from "node:fs";
import { run } from "../../host/run.ts";
import { awaitLink, containerMtu, type Ground } from "./ground.ts";
import { builtBy, debianProgram, goProgram, pathOf, reasonOf } from "./programs.ts";
import type { Row } from "./row.ts";

const wireguardGo = () =>
  goProgram({
    variable: "WIREGUARD_GO",
    module: "golang.zx2c4.com/wireguard@v0.0.0-20261024220952-b3bc704ef0ee",
    name: "wireguard",
  });
const wg = () => debianProgram("wireguard-tools", "wg", ["--version"]);

export const wireguard: Row = {
  name: "wireguard-go",
  what: "wireguard-go, ChaCha20-Poly1305",
  missing: async () => reasonOf([await wireguardGo(), await wg()]),
  start: async (ground) => routedWay(ground, wireguardLink, await startWireguard(ground)),
};

const wireguardLink = (index: number) => `wgb${process.pid % 100_000}${index + 1}`;
/** A host's address inside the tunnel. */
const wireguardAddress = (index: number): string => `10.203.0.${index + 1}`;

/** Joins two hosts by a tunnel. Returns the ids of its processes. */
async function startWireguard(ground: Ground): Promise<readonly number[]> {
  const [program, tool] = [pathOf(await wireguardGo()), pathOf(await wg())];
  const keys = await Promise.all(ground.places.map(() => wireguardKeys(tool)));
  const processes: number[] = [];
  for (const [index, { host }] of ground.places.entries()) {
    const other = 1 - index;
    const environment = { LOG_LEVEL: "error", WG_PROCESS_FOREGROUND: "1" };
    processes.push(await ground.start(host, program, ["-f", wireguardLink(index)], environment));
    await awaitLink(host, wireguardLink(index));
    const secret = `${ground.folder}/wireguard-${index}`;
    writeFileSync(secret, keys[index]!.secret, { mode: 0o600 });
    await run("ip", ["address", "add", `${wireguardAddress(index)}/24`, "dev", wireguardLink(index)], { netns: host });
    await run("ip", ["link", "set", wireguardLink(index), "mtu", String(containerMtu), "up"], { netns: host });
    const peer = ["peer", keys[other]!.open, "allowed-ips", "0.0.0.0/0"];
    const to = ["endpoint", `${ground.places[other]?.address}:51820`];
    await run(tool, ["set", wireguardLink(index), "listen-port", "51820", "private-key", secret, ...peer, ...to]);
  }
  return processes;
}

async function wireguardKeys(tool: string): Promise<{ readonly secret: string; readonly open: string }> {
  const secret = (await run(tool, ["genkey"])).stdout;
  return { secret, open: (await run(tool, ["pubkey"], { input: secret })).stdout.trim() };
}

export const nebula: Row = {
  name: "nebula",
  what: "Nebula with offloads, AES-256-GCM",
  missing: async () => reasonOf([await builtBy("nebula.sh")]),
  async start(ground) {
    const programs = pathOf(await builtBy("nebula.sh"));
    const [program, certifier] = [`${programs}/nebula`, `${programs}/nebula-cert`];
    const { folder } = ground;
    const [authority, authorityKey] = [`${folder}/ca.crt`, `${folder}/ca.key`];
    await run(certifier, ["ca", "-name", "bench", "-out-crt", authority, "-out-key", authorityKey]);
    const processes: number[] = [];
    const link = (index: number) => `nebula${index + 1}`;
    for (const [index, { host }] of ground.hosts.entries()) {
      const own = `${folder}/nebula-${index + 1}`;
      const signed = ["-name", `h${index + 1}`, "-networks", `10.203.0.${index + 1}/24`];
      const networks = [
        "-unsafe-networks",
        `10.202.${index + 1}.0/24`,
        "-out-crt",
        `${own}.crt`,
        "-out-key",
        `${own}.key`,
      ];
      await run(certifier, ["sign", "-ca-crt", authority, "-ca-key", authorityKey, ...signed, ...networks]);
      writeFileSync(`${own}.json`, nebulaConfiguration(ground, index, authority, own, link(index)));
      processes.push(await ground.start(host, program, ["-config", `${own}.json`]));
    }
    for (const [index, { host }] of ground.places.entries()) await awaitLink(host, link(index));
    return { ...(await routedWay(ground, link, processes)), hasRelay: true };
  },
};

/** In YAML's subset JSON. The third host is lighthouse and relay. Intervals and buffers are those of Nebula's example. */
function nebulaConfiguration(ground: Ground, index: number, authority: string, own: string, device: string): string {
  const other = 1 - index;
  const third = "10.203.0.3";
  const isThird = ground.hosts[index] === ground.third;
  const role = isThird
    ? { lighthouse: { am_lighthouse: true }, relay: { am_relay: true } }
    : {
        static_host_map: { [third]: [`${ground.third.address}:4242`] },
        lighthouse: { hosts: [third], interval: 60, local_allow_list: { "10.201.0.0/24": true } },
        relay: { relays: [third] },
      };
  // Containers' addresses too, which are not the host's own.
  const anyHost = { port: "any", proto: "any", host: "any", local_cidr: "0.0.0.0/0" };
  return JSON.stringify({
    pki: { ca: authority, cert: `${own}.crt`, key: `${own}.key` },
    ...role,
    listen: { host: "0.0.0.0", port: 4242, udp_offloads: true, read_buffer: 3_412_512, write_buffer: 3_412_512 },
    punchy: { punch: true },
    cipher: "aes",
    tun: {
      dev: device,
      mtu: containerMtu,
      use_offloads: true,
      unsafe_routes: isThird ? [] : [{ route: `10.202.${other + 1}.0/24`, via: `10.203.0.${other + 1}` }],
    },
    logging: { level: "error" },
    firewall: { outbound: [anyHost], inbound: [anyHost] },
  });
}

/** Adds the containers, and routes their networks through `link`. */
export async function routedWay(ground: Ground, link: (index: number) => string, processes: readonly number[]) {
  const networks = ["10.202.1", "10.202.2"] as const;
  const [, address] = await ground.routeContainers(networks);
  for (const [index, { host }] of ground.places.entries())
    await run("ip", ["route", "replace", `${networks[1 - index]}.0/24`, "dev", link(index)], { netns: host });
  const [one, two] = ground.places;
  return { from: one.container, to: two.container, address, processes: processes.slice(0, 1) };
}
