/**
 * Peers that route (layer 3): wireguard-go and nebula, in user space as their projects ship them. Each host routes the
 * other's container network into the tunnel. The kernel's own WireGuard is another thing, and not on every kernel.
 */
import { generateKeyPairSync } from "node:crypto";
import { writeFileSync } from "node:fs";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { run } from "../../host/run.ts";
import { ipBatch } from "../../weave-cli/lab/ip-batch.ts";
import { awaitLink, containerMtu, type Ground, type Host } from "./ground.ts";
import { builtBy, goProgram } from "./programs.ts";
import type { Row } from "./row.ts";

export const wireguard: Row = {
  name: "wireguard-go",
  what: "wireguard-go, ChaCha20-Poly1305",
  async start(ground) {
    return routedWay(ground, wireguardLink, await startWireguard(ground));
  },
};

/** Has the process id, because the control sockets of all namespaces are in one folder. */
const wireguardLink = (index: number) => `wgb${process.pid % 100_000}${index + 1}`;
/** A host's address inside the tunnel. */
export const wireguardAddress = (index: number): string => `10.203.0.${index + 1}`;

/** Joins two hosts by a tunnel of wireguard-go. Returns the ids of its processes. */
export async function startWireguard(
  ground: Pick<Ground, "start"> & { readonly places: readonly Host[] },
): Promise<readonly number[]> {
  const module = "golang.zx2c4.com/wireguard@v0.0.0-20261024220952-b3bc704ef0ee";
  const program = await goProgram({ variable: "WIREGUARD_GO", module, name: "wireguard" });
  const keys = ground.places.map(() => generateKeyPairSync("x25519").privateKey.export({ format: "jwk" }));
  const hex = (key = "") => Buffer.from(key, "base64url").toString("hex");
  const processes: number[] = [];
  for (const [index, { host }] of ground.places.entries()) {
    const [name, other] = [wireguardLink(index), 1 - index];
    const environment = { LOG_LEVEL: "error", WG_PROCESS_FOREGROUND: "1" };
    processes.push(await ground.start(host, program, ["-f", name], environment));
    await awaitLink(host, name);
    await ipBatch(
      [`address add ${wireguardAddress(index)}/24 dev ${name}`, `link set ${name} mtu ${containerMtu} up`],
      host,
    );
    // WireGuard's configuration protocol, which `wg set` speaks too.
    const own = `private_key=${hex(keys[index]?.d)}\nlisten_port=51820`;
    const peer = `public_key=${hex(keys[other]?.x)}\nendpoint=${ground.places[other]?.address}:51820\nallowed_ip=0.0.0.0/0`;
    const answer = await text(connect(`/var/run/wireguard/${name}.sock`).end(`set=1\n${own}\n${peer}\n\n`));
    if (answer.trim() !== "errno=0") throw new Error(`wireguard-go refuses its settings: ${answer}`);
  }
  return processes;
}

export const nebula: Row = {
  name: "nebula",
  what: "Nebula with offloads, AES-256-GCM",
  async start(ground) {
    const programs = await builtBy("nebula.sh");
    const [program, certifier] = [`${programs}/nebula`, `${programs}/nebula-cert`];
    const { directory } = ground;
    const [authority, authorityKey] = [`${directory}/ca.crt`, `${directory}/ca.key`];
    await run(certifier, ["ca", "-name", "bench", "-out-crt", authority, "-out-key", authorityKey]);
    const processes: number[] = [];
    const link = (index: number) => `nebula${index + 1}`;
    for (const [index, { host }] of ground.hosts.entries()) {
      const own = `${directory}/nebula-${index + 1}`;
      const signed = ["-name", `h${index + 1}`, "-networks", `10.203.0.${index + 1}/24`];
      const routed = ["-unsafe-networks", `10.202.${index + 1}.0/24`];
      const files = ["-out-crt", `${own}.crt`, "-out-key", `${own}.key`];
      await run(certifier, ["sign", "-ca-crt", authority, "-ca-key", authorityKey, ...signed, ...routed, ...files]);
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
