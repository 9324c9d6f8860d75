/** Real VPNs take the default route of `home`. Their servers run on `provider`, which is not in the mesh. Needs Go, for Tailscale. */
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { run } from "../../../host/run.ts";
import { nameServer } from "../first-day/internet.ts";
import { describeNeighbour, type Neighbour, twoHosts } from "./neighbour.ts";
import { bothHosts } from "./two-hosts.ts";

const mesh = twoHosts();
const provider = "203.0.113.30";
/** An address of the provider to which only the VPNs lead. */
const behindVpn = "198.51.100.30";
const onProvider = (script: string) => mesh.world.computer("provider").ok(`set -e; ${script}`);
const write = (path: string, ...lines: readonly string[]) => `echo '${lines.join("\n")}' >${path}`;

beforeAll(async () => {
  await mesh.world.add("provider");
  await onProvider(`ufw disable; iptables -P FORWARD ACCEPT; iptables -t nat -A POSTROUTING -o eth0 -j MASQUERADE
    sysctl -w net.ipv4.ip_forward=1; ip address add ${behindVpn} dev lo`);
});

async function prepareWireGuard(): Promise<void> {
  const newKeys = async () => (await onProvider("wg genkey >key; cat key; wg pubkey <key")).split("\n");
  const [server, client] = [await newKeys(), await newKeys()];
  const config = (number: number, own: string[], peer: string[], ...rest: string[]) =>
    write(
      "/etc/wireguard/wg0.conf",
      `[Interface]\nPrivateKey=${own[0]}\nListenPort=51820\nAddress=172.27.0.${number}/24,fd27::${number}/64`,
      `[Peer]\nPublicKey=${peer[1]}`,
      ...rest,
    );
  await onProvider(`${config(1, server, client, "AllowedIPs=172.27.0.2")}; systemctl start wg-quick@wg0`);
  await mesh.on("home", config(2, client, server, "AllowedIPs=0.0.0.0/0,::/0", `Endpoint=${provider}:51820`));
}

async function prepareOpenVpn(): Promise<void> {
  const newKey = `cd /etc/openvpn; openssl req -x509 -newkey ed25519 -nodes -subj /CN=vpn -keyout key -out cert
    openssl x509 -in cert -noout -fingerprint -sha256 | cut -d= -f2`;
  const [server, client] = [await onProvider(newKey), await mesh.on("home", newKey)];
  const config = (side: string, peer: string, ...rest: string[]) =>
    write(
      `/etc/openvpn/${side}/vpn.conf`,
      "dev tun\ndisable-dco\nkey ../key\ncert ../cert",
      `peer-fingerprint ${peer}`,
      ...rest,
    );
  await onProvider(
    config("server", client, "dh none", "server 172.28.0.0 255.255.255.0", 'push "redirect-gateway def1"'),
  );
  await onProvider("systemctl start openvpn-server@vpn");
  await mesh.on("home", config("client", server, "client", "nobind", `remote ${provider}`));
}

const tailscaleUp = `systemctl enable --now tailscaled; tailscale up --reset --timeout 60s --login-server http://${nameServer}:9911`;

async function prepareTailscale(): Promise<void> {
  const built = await run("sh", [join(import.meta.dirname, "../../bench/tailscale.sh")]);
  const directory = built.stdout.trim();
  mesh.world.internet.serve("internet", `${directory}/tailscale-control ${nameServer}`);
  mesh.world.internet.serve("internet", `busybox httpd -f -p 8080 -h ${directory}`);
  const unit = write(
    "/etc/systemd/system/tailscaled.service",
    "[Service]\nType=notify\nExecStart=/usr/bin/tailscaled --port 41641",
    "[Install]\nWantedBy=multi-user.target",
  );
  const download = `curl -fsS --retry 5 --retry-connrefused --remote-name-all 'http://${nameServer}:8080/{tailscale,tailscaled}'`;
  for (const computer of mesh.world.computers)
    await computer.ok(`set -e; cd /usr/bin; ${download}; chmod +x tailscale tailscaled; ${unit}`);
  // An exit node does not forward to its own LAN unless it offers that, and here the internet is its LAN.
  await onProvider(`${tailscaleUp} --advertise-exit-node --advertise-routes 203.0.113.0/24`);
  await mesh.on("home", tailscaleUp);
}

/** The test control server numbers the nodes as they register. */
const useExitNode = (node: number) =>
  `systemctl enable --now tailscaled; timeout 60 sh -c 'until tailscale set --exit-node 100.64.0.${node}; do sleep 1; done'`;
const common = { hosts: ["home"], check: `busybox ping -c1 -W2 ${behindVpn}` } as const;
const service = (unit: string) => ({
  start: `systemctl enable --now ${unit}`,
  restarts: [`systemctl restart ${unit}`],
  stop: `systemctl disable --now ${unit}`,
});

const vpns: readonly Neighbour[] = [
  {
    name: "Tailscale",
    ...common,
    prepare: prepareTailscale,
    ...service("tailscaled"),
    start: useExitNode(1),
  },
  { name: "OpenVPN", ...common, prepare: prepareOpenVpn, ...service("openvpn-client@vpn") },
  { name: "wg-quick", ...common, prepare: prepareWireGuard, ...service("wg-quick@wg0") },
];

for (const vpn of vpns)
  describeNeighbour(mesh, vpn, () => {
    test("full-size packets pass, and the host reaches containers in both families", async () => {
      await mesh.eventually("home", "docker exec friend ping -4 -c1 -W2 -s 3000 web-vps").toContain(" 0% packet loss");
      // Only a host that forwards IPv6 gets such an address.
      await mesh.on("home", "sysctl -w net.ipv6.conf.all.forwarding=1; weave expose");
      const addresses = await mesh.on("vps", "docker exec friend ip -o address show eth0 scope global");
      const found = addresses.match(/[\da-f.:]+(?=\/)/g) ?? [];
      expect(found).toHaveLength(2);
      for (const address of found) await mesh.eventually("home", `busybox ping -c1 -W2 ${address}`).toBeDefined();
      await mesh.on("home", "weave hide");
    });
  });

test("Tailscale does not tunnel through the mesh to an exit node that is a member", async ({ onTestFinished }) => {
  onTestFinished(() => mesh.onEach(["vps", "home"], service("tailscaled").stop));
  const counting = (name: string, priority: number) =>
    `chain ${name} { type filter hook output priority ${priority}; oifname weave udp sport 41641 counter; }`;
  // The two counters enclose all of weave's chains at this hook.
  await mesh.on("home", `nft 'table inet watch { ${counting("tried", -1_000)}; ${counting("sent", 100)}; }'`);
  await mesh.on("vps", `${tailscaleUp} --advertise-exit-node`);
  await mesh.on("home", useExitNode(3));
  await mesh.eventually("home", "tailscale ping 100.64.0.3; nft list chain inet watch tried").toMatch(/packets [1-9]/);
  await mesh.expectWorking();
  expect(await mesh.on("home", "nft list chain inet watch sent")).toContain("packets 0 ");
});

test("doctor's remedies for wg-quick's MTU and kill switch work", async ({ onTestFinished }) => {
  const { start, stop } = service("wg-quick@wg0");
  onTestFinished(() => mesh.onEach(["home"], `iptables -F OUTPUT; ${stop}`));
  const doctor = "weave doctor --verbose || :";
  await mesh.on("home", start);
  await mesh.onEach(bothHosts, `${/weave set --mtu \d+/.exec(await mesh.on("home", doctor))?.[0]}`);
  expect(await mesh.on("home", doctor)).toContain("larger MTU than the mesh: crawler, friend, stranger, web-home");
  await mesh.onEach(bothHosts, "docker restart $(docker ps -q)");
  await mesh.eventually("home", "docker exec friend ping -4 -c1 -W2 -s 1340 web-vps").toBeDefined();

  const outsideVpn = "! -o wg0 -m mark ! --mark $(wg show wg0 fwmark) -m addrtype ! --dst-type LOCAL";
  await mesh.on("home", `iptables -I OUTPUT ${outsideVpn} -j REJECT`);
  await mesh.cure("home", /DNS response/);
  await mesh.eventually("home", "busybox ping -4 -c1 -W2 friend").toBeDefined();
  await mesh.expectWorking();
});

describe("a routed mesh", () => {
  beforeAll(async () => {
    const routed = "--mode routed --ipalloc-range 10.32.0.0/13";
    await mesh.removeMesh();
    const token = /weave join (\S+)/.exec(await mesh.on("vps", `weave launch ${routed} >&2; weave invite`))?.[1];
    await mesh.on("home", `weave launch ${routed} --join ${token}`);
    await mesh.onEach(
      ["vps", "home"],
      "docker run -d --network none --name box-$HOSTNAME busybox sleep 1d; weave attach box-$HOSTNAME",
    );
    await mesh.on("home", "docker exec box-home sh -c 'echo nameserver 169.254.67.83 >/etc/resolv.conf'");
  });

  test.for(vpns)("works beside $name", async ({ start, restarts, check, stop }, { onTestFinished }) => {
    onTestFinished(() => mesh.onEach(["home"], stop));
    for (const script of [start, ...restarts]) {
      await mesh.on("home", script);
      await mesh.eventually("home", `${check}; docker exec box-home ping -4 -c1 -W2 -s 3000 box-vps`).toBeDefined();
    }
  });
});
