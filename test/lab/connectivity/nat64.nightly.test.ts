/**
 * An IPv6-only host in a mesh whose other hosts have only IPv4. Its gateway runs TAYGA as the NAT64, and Unbound as the
 * DNS64 server. Each test builds on the ones before it.
 */
import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { netnsOfName } from "../../../host/netns.ts";
import { run } from "../../../host/run.ts";
import { hostNamed, labDirectory, readLab } from "../../../weave-cli/lab/state.ts";
import { counting, type LabProgram, meshLab } from "../support/mesh-lab.ts";
import { scratchPods } from "../support/runtimes/scratch-pods.ts";
import { eventually, stepsOn } from "../support/steps.ts";

const lab = meshLab({ hosts: 6, bare: {} });
const { weave, tries, sh, invite, statusOf, connectionOf } = stepsOn(lab);
const newPod = scratchPods();
/** `gateway` and `homeRouter` run no weave. */
const [server, six, second, gateway, home, homeRouter] = ["h1", "h2", "h3", "h4", "h5", "h6"] as const;
const publicOf = (host: string) => `198.51.100.${host.slice(1)}`;
/** With this length, an IPv4 address lies on both sides of the reserved byte (RFC 6052, 2.2). */
const prefix = "2001:db8:64::/48";
/** Lab hosts share /etc and /run with the machine, so the test writes its files here. */
const files = labDirectory(lab.name);
const addresses = new Map<string, string>();
let programs: string;
let nameServer: LabProgram | undefined;
let sixPod: Awaited<ReturnType<typeof newPod>>;

async function startNameServer(modules: string): Promise<void> {
  await nameServer?.stop();
  // Unbound synthesizes only for zones that it resolves, so the zone is an upstream and not local data.
  const configuration = `server:
    interface: 2001:db8:1::1\naccess-control: ::/0 allow\nusername: ""\nchroot: ""\npidfile: ""\ndirectory: ${files}
    use-syslog: no\nverbosity: 1\nmodule-config: "${modules}"\ndns64-prefix: ${prefix}
    auth-zone:\nname: .\nzonefile: ${files}/root.zone\nfor-downstream: no\nfor-upstream: yes`;
  const zone = ". 1 SOA a. b. 1 1 1 1 1\n. 1 NS a.\nipv4only.arpa. 1 A 192.0.0.170\nipv4only.arpa. 1 A 192.0.0.171";
  await sh(gateway, `echo '${configuration}' >${files}/unbound.conf; echo '${zone}' >${files}/root.zone`);
  nameServer = lab.start(gateway, "sh", "-c", `exec ${programs}/unbound -dd -c ${files}/unbound.conf 2>&1`);
  await nameServer.printed("start of service");
}

async function attach(host: string) {
  const pod = await newPod();
  addresses.set(host, /[\d.]{7,}/.exec(await weave(host, "attach", pod.path))?.[0] ?? "");
  return pod;
}

/** Waits until full packets pass from the container of `six`, and returns the endpoint of the direct path in use. */
async function directEndpointOf(host: string): Promise<string | undefined> {
  const { status } = await sixPod.run("ping", "-c3", "-i0.2", "-W1", "-Mdo", "-s1348", addresses.get(host) ?? "");
  const { candidates } = await lab.client(six).call("GET /v1/trace", { to: host });
  const direct = candidates.find(({ path, state, blocked }) => path === "sleeve" && state === "in-use" && !blocked);
  return status === 0 ? (direct?.endpoint ?? undefined) : undefined;
}
const isReachedDirectly = (host: string, address = publicOf(host)) =>
  eventually(() => directEndpointOf(host)).toBe(`${address}:6783`);

beforeAll(async () => {
  const script = join(import.meta.dirname, "../support/topologies/nat64-programs.sh");
  programs = (await run("sh", [script], { timeoutMs: 300_000 })).stdout.trim();
  const state = await readLab(lab.name);
  for (const [router, host] of [
    [gateway, six],
    [homeRouter, home],
  ] as const) {
    await sh(host, "ip link del eth0");
    const [outer, inner] = [hostNamed(state, router).netns, hostNamed(state, host).netns];
    await run("ip", ["link", "add", "lan", "up", "type", "veth", "peer", "eth0", "netns", inner], {
      netns: netnsOfName(outer),
    });
    await sh(
      router,
      `sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1
      nft 'table ip home { chain out { type nat hook postrouting priority 100; oifname eth0 masquerade; }
        chain in { type filter hook input priority 0; iifname eth0 ct state new drop; }; }'`,
    );
  }
  for (const host of [server, second, gateway, homeRouter])
    await sh(host, `ip address flush dev eth0; ip address add ${publicOf(host)}/24 dev eth0`);
  await sh(homeRouter, "ip address add 192.168.1.1/24 dev lan");
  await sh(home, "ip link set eth0 up; ip address add 192.168.1.2/24 dev eth0; ip route add default via 192.168.1.1");
  await sh(
    six,
    `ip link set eth0 up; ip address add 2001:db8:1::2/64 dev eth0 nodad; ip route add default via 2001:db8:1::1
    echo nameserver 2001:db8:1::1 >${files}/resolv.conf; mount --bind ${files}/resolv.conf /etc/resolv.conf`,
  );
  await sh(
    gateway,
    `ip address add 2001:db8:1::1/64 dev lan nodad
    printf 'tun-device nat64\\nipv4-addr 192.168.255.1\\nprefix ${prefix}\\nmap 192.168.255.2 2001:db8:1::2\\n' >${files}/tayga.conf
    ${programs}/tayga -c ${files}/tayga.conf --mktun; ip link set nat64 up
    ip route add 192.168.255.0/24 dev nat64; ip route add ${prefix} dev nat64`,
  );
  lab.start(gateway, `${programs}/tayga`, "-c", `${files}/tayga.conf`, "-d");
  await weave(server, "launch");
  for (const host of [second, home]) await weave(host, "join", await invite(server));
  for (const host of [server, second, home]) await attach(host);
}, 600_000);

test("without DNS64, join and doctor name a remedy, and it works", async () => {
  await startNameServer("iterator");
  const remedy =
    /IPv6-only and cannot reach 198.51.100.1, .* not advertise a NAT64 prefix[^"]*"64:ff9b::192.0.0.170 ipv4only.arpa"/;
  const joined = await tries(six, "join", await invite(server));
  expect(joined).toMatchObject({ status: 6, stderr: expect.stringMatching(remedy) });
  expect(joined.stderr).not.toContain("firewall");
  const { stdout } = await tries(six, "doctor");
  expect(stdout).toMatch(remedy);
  expect(stdout).not.toContain("connect the host to a network");

  await sh(six, `cp /etc/hosts ${files}/hosts.before; echo 2001:db8:64:c000:0:aa00:: ipv4only.arpa >>/etc/hosts`);
  await weave(six, "status", "--ready", "--wait", "60s");
  await sh(six, `weave reset --force; cat ${files}/hosts.before >/etc/hosts`);
  await weave(server, "host", "rm", six);
}, 300_000);

test("with DNS64 the plain token works, and the paths to all hosts are direct", async () => {
  await startNameServer("dns64 iterator");
  await weave(six, "join", await invite(server));
  sixPod = await attach(six);
  await isReachedDirectly(server);
  await isReachedDirectly(second);
  await isReachedDirectly(home, publicOf(homeRouter));
  expect(await weave(six, "status")).toContain(prefix);
  expect((await tries(six, "doctor")).stdout).not.toMatch(/^(FAIL|WARN|NOT CHECKED)/m);
}, 300_000);

test("it dials a host that it knows by gossip, and no host learns a translated address", async () => {
  await eventually(() => connectionOf(six, second)).toMatchObject({
    outbound: true,
    remote: `${publicOf(second)}:6783`,
  });
  for (const host of [server, second, home]) expect(JSON.stringify(await statusOf(host))).not.toContain("2001:db8:64:");
});

test("weave connect takes an IPv4 address", async () => {
  await sh(second, "ip address add 198.51.100.33/24 dev eth0");
  const arrived = await counting(lab, second, "dialled", "input priority 0", "ip daddr 198.51.100.33 tcp dport 6783");
  await weave(six, "connect", "198.51.100.33");
  await eventually(arrived).toBeGreaterThan(3);
  const target = async () => (await statusOf(six)).targets.find(({ target }) => target.startsWith("198.51.100.33"));
  // The hosts were connected before, and random nonces decide which of the two connections survives.
  await eventually(target).toMatchObject({ state: expect.stringMatching(/^(already connected|established)$/) });
});

test("a host that starts before its name server finds its peers when the name server answers", async () => {
  await nameServer?.stop();
  await sh(six, "weave stop; weave launch");
  // The host may find a peer even so, at the translated address from which that peer's probes arrive.
  expect(await weave(six, "status")).not.toContain(prefix);
  await startNameServer("dns64 iterator");
  await eventually(() => connectionOf(six, server)).toMatchObject({ remote: `${publicOf(server)}:6783` });
  await isReachedDirectly(server);
  await isReachedDirectly(home, publicOf(homeRouter));
}, 300_000);

test("a host that gets IPv4 stops using the NAT64", async () => {
  await sh(gateway, "ip address add 192.168.2.1/24 dev lan; ip link set nat64 down");
  await sh(six, "ip address add 192.168.2.2/24 dev eth0; ip route add default via 192.168.2.1");
  await eventually(() => weave(six, "status")).not.toContain(prefix);
  await isReachedDirectly(server);
}, 300_000);
