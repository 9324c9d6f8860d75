/**
 * Hosts behind NATs form a mesh over Tailscale or WireGuard, as in docs/guides/vpn.md. No member can dial another
 * outside the VPN, unless a test says so. Each test builds on the ones before it.
 */
import { beforeAll, describe, expect, test } from "vitest";
import { labCut, labHeal } from "../../../weave-cli/lab/link.ts";
import { labKill } from "../../../weave-cli/lab/power.ts";
import { hostNamed, readLab } from "../../../weave-cli/lab/state.ts";
import { powerOn } from "../../../weave-cli/lab/virtual-host.ts";
import { type Box, type ContainerLab, containerLab, soon } from "../support/container-lab.ts";
import { expectShown } from "../support/shown-output.ts";
import { startTailnet, startWireGuard } from "../support/topologies/vpns.ts";

const fileBytes = 2_000_000;
/** The lab's hosts have no name server, so this address only fills their resolv.conf. */
const noNameServer = "192.0.2.53";
/** Matches the warnings of all commands. Those of `weave status` begin with an exclamation mark. */
const complaint = /warning|WARN|NOT CHECKED|^ +! |only through/m;

/** Runs a command of weave, which must succeed without a warning. Returns its output. */
async function quietly(lab: ContainerLab, host: string, words: string): Promise<string> {
  const output = await lab.sh(host, `weave ${words} 2>&1`);
  expect(output).not.toMatch(complaint);
  return output;
}

async function expectHealthy(lab: ContainerLab, ...hosts: string[]): Promise<void> {
  await lab.settled(...hosts);
  for (const host of hosts) {
    await soon(() => quietly(lab, host, "status")).toContain("is ready");
    // After an outage, the traffic may stay on a relay until the direct path has been measured again.
    await soon(() => lab.says(host, "weave doctor")).toContain("no problems found");
  }
}

/** Founds the mesh on h2, whose firewall admits only the VPN. Deletes the recovery phrase, as `weave launch` says. */
async function found(lab: ContainerLab, flags = ""): Promise<void> {
  const closed =
    "type filter hook input priority 0; iifname eth0 ct state new meta l4proto { tcp, udp } th dport 6783 drop";
  await lab.sh("h2", `nft 'table inet firewall { chain input { ${closed}; }; }'`);
  await quietly(lab, "h2", `launch ${flags}`);
  await lab.sh("h2", "rm /var/lib/weave/recovery-phrase");
  expect.soft(await lab.says("h2", "weave doctor")).toMatch(/can still join through the VPN.*no problems found/s);
}

/** Invites `host` on h2, and joins it. Returns the output of `weave invite`. */
async function enrol(lab: ContainerLab, host: string, flags = ""): Promise<string> {
  const invited = await quietly(lab, "h2", "invite");
  const token = /weave join (\S+)/.exec(invited)?.[1] ?? expect.fail(invited);
  await quietly(lab, host, `join ${token} ${flags}`);
  return invited;
}

/** Attaches a container that serves `fileBytes` at /big. */
async function serve(lab: ContainerLab, host: string, name: string): Promise<Box> {
  const box = await lab.attach(host, `--name ${name}`);
  await lab.file("www/big", "x".repeat(fileBytes));
  lab.start(box, "busybox", "httpd", "-f", "-h", `${lab.directory}/www`);
  return box;
}

/** The underlay address and the interface of the path that the host's packets to `to` take. */
async function pathOf(lab: ContainerLab, host: string, to: string): Promise<string> {
  const { candidates } = await lab.client(host).call("GET /v1/trace", { to });
  const inUse = candidates.find(({ state }) => state === "in-use");
  return `${inUse?.path} ${inUse?.endpoint} ${inUse?.interface}`;
}

describe("over Tailscale", () => {
  // h2 is at home. h3 and h4 share the LAN of an office. Tailscale needs its relay between the two sites.
  const lab = containerLab({
    hosts: 4,
    bare: { nats: { h2: "symmetric" }, layouts: { h3: "vagrant", h4: "vagrant" } },
  });
  let tailnet: Awaited<ReturnType<typeof startTailnet>>;

  const inClient = (script: string) => lab.says("h3", `docker exec client sh -c '${script}'`);
  const expectDownload = (name: string) =>
    soon(() => inClient(`timeout 20 wget -qO- ${name}/big | wc -c`)).toBe(`${fileBytes}\n`);

  beforeAll(async () => {
    tailnet = await startTailnet(lab);
    await lab.startDocker("h3", { nameServer: noNameServer });
    for (const host of ["h1", "h2", "h4"]) await lab.useNameServer(host, noNameServer);
    // The control server numbers the nodes as they register, so host N gets 100.64.0.N.
    for (const host of ["h1", "h2", "h3", "h4"]) await tailnet.start(host);
  }, 300_000);

  test("launch, invite and join need no flags, and containers find each other by name", async () => {
    await found(lab);
    expect(await enrol(lab, "h3")).toContain("the new host can join through the VPN on tailscale0");
    await serve(lab, "h2", "web");
    await soon(() => lab.hasDockerNetwork("h3")).toBe(true);
    await lab.sh("h3", "docker run -d --network weave --name client busybox");
    await expectDownload("web");
    expect(await pathOf(lab, "h3", "h2")).toMatch(/^sleeve .* tailscale0$/);
    await expectHealthy(lab, "h2", "h3");
  });

  test("packets of the containers' full MTU pass unfragmented", async () => {
    const [from, to] = [await lab.attach("h3"), await lab.known("h3", "web")];
    await lab.reaches(from, to);
    expect(await lab.sh(from, `ping -c3 -i0.2 -M do -s 1348 ${to}`)).toContain(" 0% packet loss");
  });

  test("containers resolve the names of MagicDNS", async () => {
    expect(await lab.sh("h3", "cat /etc/resolv.conf")).toContain("nameserver 100.100.100.100");
    expect(await inClient("ping -4 -c1 -W5 h1.bench.ts.net")).toContain("bytes from 100.64.0.1");
  });

  test("Tailscale tries the hosts' addresses in the mesh, and does not get through", async () => {
    const counting = (name: string, priority: number) =>
      `chain ${name} { type filter hook output priority ${priority}; oifname weave udp sport 41641 counter; }`;
    // The two counters enclose all of weave's chains at this hook.
    await lab.sh("h3", `nft 'table inet watch { ${counting("tried", -1_000)}; ${counting("sent", 100)}; }'`);
    const ping = () => tailnet.tailscale("h3", "ping -c 1 --until-direct=false 100.64.0.2");
    await soon(() => ping().then(() => lab.sh("h3", "nft list chain inet watch tried"))).toMatch(/packets [1-9]/);
    expect(await lab.sh("h3", "nft list chain inet watch sent")).toContain("packets 0 ");
    expect(await ping()).toContain("via DERP");
  });

  test("a third host learns the second by gossip, and their traffic prefers the LAN", async () => {
    const lan = { lab: lab.name, from: "h4", to: "private", oneWay: false };
    await labCut(lan);
    await enrol(lab, "h4");
    await serve(lab, "h4", "files");
    await expectDownload("files");
    await expectHealthy(lab, "h2", "h3", "h4");
    expect(await pathOf(lab, "h3", "h4")).toMatch(/^sleeve .* tailscale0$/);
    await labHeal(lan);
    // The exchange of addresses has backed off meanwhile.
    await expect
      .poll(() => inClient("ping -c1 -W1 files").then(() => pathOf(lab, "h3", "h4")), { timeout: 280_000 })
      .toBe("sleeve 192.168.56.4:6783 eth1");
  }, 480_000);

  test("the mesh returns after tailscaled restarts on each side", async () => {
    for (const host of ["h2", "h3"]) {
      await tailnet.stop(host);
      // Without its VPN, h3 still reaches h2 through h4 on its LAN.
      await soon(() => lab.says(host, "weave status")).toMatch(/no response from|relayed via h4/);
      await tailnet.start(host);
      await expectDownload("web");
    }
    await expectHealthy(lab, "h2", "h3", "h4");
  }, 480_000);

  test("the mesh returns after a reboot in which the router starts before tailscaled", async () => {
    await labKill(lab.name, "h2", "host");
    const state = await readLab(lab.name);
    await powerOn(state, hostNamed(state, "h2"));
    await lab.useNameServer("h2", noNameServer);
    await lab.sh("h2", "weave launch");
    await soon(() => lab.says("h2", "weave status")).toContain("no response from");
    await tailnet.start("h2");
    await serve(lab, "h2", "rebooted");
    await expectDownload("rebooted");
    await expectHealthy(lab, "h2", "h3", "h4");
  }, 480_000);

  test("the mesh keeps working when a host takes an exit node", async () => {
    await tailnet.tailscale("h1", "set --advertise-exit-node");
    await soon(() => tailnet.tailscale("h3", "set --exit-node=100.64.0.1")).toBeDefined();
    await soon(() => lab.sh("h3", "ip route get 192.0.2.1")).toContain("dev tailscale0");
    for (const name of ["rebooted", "files"]) await expectDownload(name);
    await expectHealthy(lab, "h2", "h3", "h4");
  }, 480_000);
});

describe("the commands over WireGuard", () => {
  const lab = containerLab({ hosts: 3, bare: { nats: { h2: "port-restricted", h3: "port-restricted" }, layouts: {} } });

  test("print what the guide shows", async () => {
    await startWireGuard(lab, ["h2", "h3"], { network: "10.8.0.0/24", mtu: 1_420 });
    await lab.sh("h2", "weave launch");
    const invited = await lab.sh("h2", "weave invite 2>&1");
    await expectShown("vpn", "h2# weave invite", async () => invited);
    await expectShown("vpn", "h3# weave join", () => lab.sh("h3", `${/weave join \S+/.exec(invited)?.[0]} 2>&1`));
    await lab.reaches(await lab.attach("h3"), (await lab.attach("h2")).address);
    await expectShown("vpn", "h3# weave status", () => lab.sh("h3", "weave status"));
  });
});

describe.each([
  { network: "10.8.0.0/24", mtu: 1_420 },
  { network: "fd27::/64", mtu: 1_280 },
])("over WireGuard in $network with MTU $mtu", (options) => {
  const lab = containerLab({ hosts: 3, bare: { nats: { h2: "port-restricted", h3: "port-restricted" }, layouts: {} } });
  let vpn: Awaited<ReturnType<typeof startWireGuard>>;
  let web: Box;
  let client: Box;

  async function expectDownload(): Promise<void> {
    await soon(() => lab.sh(client, "dig +short +time=1 @169.254.67.83 web.weave.internal")).toBe(web.address);
    for (const host of [web.address, `[${web.ipv6}]`])
      await soon(() => lab.sh(client, `curl -s --noproxy '*' -m 20 http://${host}/big | wc -c`)).toBe(`${fileBytes}`);
  }

  beforeAll(async () => {
    vpn = await startWireGuard(lab, ["h2", "h3"], options);
  });

  test("the mesh needs only its port, and carries full-size packets of both families", async () => {
    await found(lab, "--ipv6");
    await enrol(lab, "h3", "--ipv6");
    [web, client] = [await serve(lab, "h2", "web"), await lab.attach("h3")];
    await expectDownload();
    expect(await lab.sh(client, `ping -c3 -i0.2 -M do -s 1328 ${web.ipv6}`)).toContain(" 0% packet loss");
    expect(await pathOf(lab, "h3", "h2")).toMatch(/^sleeve .* wg0$/);
    await expectHealthy(lab, "h2", "h3");
  });

  test("the mesh returns after the interface is created again", async () => {
    // After an outage, doctor measures the present loss with pings.
    await lab.sh("h1", "nft insert rule inet hub forward meta l4proto '{ icmp, ipv6-icmp }' accept");
    await vpn.wgQuick("h3", "down");
    await soon(() => lab.says("h3", "weave status")).toContain("no response from");
    await vpn.wgQuick("h3", "up");
    await expectDownload();
    await expectHealthy(lab, "h2", "h3");
  });

  test("once the hub is a member, the homes traverse their NATs and leave the VPN", async () => {
    await enrol(lab, "h1");
    const pathInUse = (from: string, to: string) => lab.pings(client, web.address).then(() => pathOf(lab, from, to));
    const longWait = { timeout: 280_000, interval: 500 };
    await expect.poll(() => pathInUse("h3", "h2"), longWait).toBe("sleeve 198.51.100.2:6783 eth0");
    await expect.poll(() => pathInUse("h2", "h3"), longWait).toBe("sleeve 198.51.100.3:6783 eth0");
    await expectDownload();
    await expectHealthy(lab, "h1", "h2", "h3");
  }, 600_000);
});
