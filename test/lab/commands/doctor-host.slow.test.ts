/**
 * `weave doctor` on a host without a router: every possible obstacle to a launch is created at once, found by its code,
 * and removed. The lab (4 hosts) has two hosts behind NATs, which is not a fault although no host can dial
 * them. Then firewalls and a VPN get in the way of packets, and the remedies that doctor prints are run.
 */
import { join } from "node:path";
import { expect, test } from "vitest";
import { scratchNamespace } from "../../../host/testing/scratch-namespace.ts";
import { hostNamed, readLab } from "../../../weave-cli/lab/state.ts";
import { cure, expectHealth, problemCodesAt, problemsAt, runRemedy } from "../support/doctor-ground.ts";
import { filterBridges } from "../support/host/bridged-filtering.ts";
import { placeUfw } from "../support/host/firewall-hosts.ts";
import { meshLab, until } from "../support/mesh-lab.ts";

const lab = meshLab({
  hosts: 4,
  ipv6: true,
  containers: 2,
  words: ["--nat=h1=port-restricted,h2=symmetric-sequential"],
});

test("a mesh is healthy, NATs or not", async () => {
  // h3 is the first host without a NAT, and so the founder.
  await lab.ok("h3", "rm", "/var/lib/weave/recovery-phrase");
  await expectHealth(lab);
});

test("each thing that is in a router's way is found, and gone when it is mended", async () => {
  const shell = (script: string) => lab.ok("h4", "sh", "-ec", script);
  await lab.client("h4").call("POST /v1/gateway");
  await shell("sysctl -w net.ipv4.conf.weave.forwarding=0");
  const isRestored = async () =>
    (await lab.ok("h4", "weave", "logs")).includes("setting=net.ipv4.conf.weave.forwarding found=0");
  await until(isRestored, { what: "the router to set it again and log that", everyMs: 300 });
  expect((await shell("sysctl -n net.ipv4.conf.weave.forwarding")).trim()).toBe("1");
  await lab.lab("kill", "h4");
  expect(await problemCodesAt(lab, "h4")).toEqual(["fail router"]);
  await shell("weave stop; echo port = banana > /etc/weave/weave.conf");
  expect((await problemCodesAt(lab, "h4")).toSorted()).toEqual(["fail configuration", "fail router"]);
  await shell("echo peers = 10.99.0.3 > /etc/weave/weave.conf");
  expect(await problemCodesAt(lab, "h4")).toEqual(["fail router"]);

  const original = join(hostNamed(await readLab(lab.name), "h3").directory, "state/identity.json");
  await shell(`
    # A copied identity and a damaged store, on a disk that is full.
    mount -t tmpfs -o size=1m none /var/lib/weave
    cp -p ${original} /var/lib/weave
    yes | dd of=/var/lib/weave/weave.db bs=4k 2>/dev/null || true
    mount --make-private /dev
    mount -t tmpfs none /dev/net
    ip link add site type bridge
    ip address add 10.36.0.1/16 dev site
    ip link set site up
    ip link set eth0 mtu 1400`);
  const listen = `require("node:net").createServer().listen(6783, () => console.log("taken"))`;
  const taker = lab.start("h4", process.execPath, "-e", listen);
  await taker.printed("taken");
  expect(await problemCodesAt(lab, "h4")).toEqual([
    "fail control-port",
    "fail disk",
    "fail identity",
    "fail range",
    "fail router",
    "fail state-files",
    "fail tun",
    "warn firewall",
    "warn underlay-mtu",
  ]);

  await taker.stop();
  await shell(`
    mount -o remount,size=1g /var/lib/weave
    rm /var/lib/weave/*
    umount /dev/net
    ip link del site
    ip link set eth0 mtu 1500`);
  expect(await problemCodesAt(lab, "h4")).toEqual([]);

  const alone = await lab.exec("h4", "weave", "doctor");
  expect([alone.status, alone.stdout]).toEqual([
    7,
    expect.stringContaining("NOT CHECKED  router  the router is not running"),
  ]);
  expect(alone.stdout).toMatch(/^0 failures, 0 warnings, \d not checked$/m);

  // Hosts of a lab have one clock, so the command's process gets another. It starts in 1970, as on a machine without a battery.
  const in1970 = "--import=data:text/javascript,Date.now=()=>Math.round(performance.now())";
  const { status, stdout } = await lab.exec("h4", "env", `NODE_OPTIONS=${in1970}`, "weave", "doctor");
  expect([status, stdout]).toEqual([1, expect.stringContaining("WARN  clock  this host's clock shows the year 1970")]);
  await shell("umount /var/lib/weave");
});

test("who cannot be dialled since it is behind a NAT is healthy, also when all know that", async () => {
  await lab.lab("start", "h4");
  const isKnown = async (host: string) => {
    const { connections } = await lab.client(host).call("GET /v1/status");
    return connections.some(({ state, oneWay }) => state === "established" && oneWay);
  };
  for (const host of ["h1", "h2"]) await until(() => isKnown(host), { what: `${host} to know`, everyMs: 500 });
  await expectHealth(lab);
});

const shellOf = (host: string) => (script: string) => lab.ok(host, "sh", "-ec", script);
const findsName = async (container: string) =>
  (await lab.exec(container, "dig", "+time=1", "+tries=1", "@169.254.67.83", "none.weave.internal")).status === 0;
/** The container refuses the connection, so TCP passes both ways. ufw lets pings pass in any case. */
const connects = async (container: string, address: string) =>
  (await lab.exec(container, "timeout", "1", "bash", "-c", `: </dev/tcp/${address}/9`)).stderr.includes("refused");

test("with ufw a public host needs only its port, and a host behind a NAT nothing", async () => {
  for (const host of ["h1", "h3"]) {
    await placeUfw(lab, host);
    await filterBridges(lab, host);
    await shellOf(host)("iptables -t nat -A POSTROUTING -s 172.17.0.0/16 ! -o docker0 -j MASQUERADE; ufw enable");
  }
  expect(await cure(lab, "h3", "firewall-tcp-input", /policy of ip6? filter INPUT \(ufw\)/)).toBe("ufw allow 6783");
  await lab.ok("h3", "ufw", "reload");
  const works = async () =>
    (await findsName("h3c1")) && (await connects("h1c1", lab.address("h3c1"))) && connects("h1c1", lab.ipv6("h3c1"));
  await until(works, { what: "the router's exceptions", timeoutMs: 12_000 });
  expect(await problemsAt(lab, "h1")).toEqual([]);

  await shellOf("h3")("ufw deny 6783; ufw deny 293");
  expect(await findsName("h3c1")).toBe(false);
  await cure(lab, "h3", "firewall-tcp-input", /rule \d+ of ip6? filter ufw6?-user-input/);
  await cure(lab, "h3", "firewall-dns", /ufw-user-input/);
  expect(await problemsAt(lab, "h3")).toEqual([]);
  expect(await findsName("h3c1")).toBe(true);
});

test("each obstacle to packets is named in the order of causes, and its remedy works", async () => {
  await filterBridges(lab, "h4");
  const [near, beside] = [lab.ipv6("h4c1"), lab.ipv6("h4c2")];
  await shellOf("h4")(`
    ip tuntap add vpn0 mode tun; ip link set vpn0 up
    ip route add 10.32.0.0/11 dev vpn0 table 52; ip rule add priority 5270 to 10.0.0.0/8 lookup 52
    iptables -A OUTPUT -p tcp --dport 6783 --syn -j REJECT
    iptables-legacy -P FORWARD DROP
    nft 'table inet site { chain passing { type filter hook forward priority 0; ip6 saddr ${near} ip6 daddr ${beside} drop; }; }'
    nft 'table inet site { chain out { type filter hook output priority 0; udp sport 293 drop; }; }'`);
  const reached = () =>
    Promise.all([findsName("h4c1"), connects("h4c1", beside), connects("h4c1", lab.address("h2c1"))]);
  expect(await reached()).toEqual([false, false, false]);
  await cure(lab, "h4", "routing", /rule 5270, .* vpn0 \(table 52\)/);
  const problems = await problemsAt(lab, "h4");
  expect(problems.slice(0, 4).map(({ what }) => what)).toEqual([
    expect.stringMatching(/^TCP 6783 to .* rule \d+ of ip filter OUTPUT/),
    expect.stringMatching(/^IPv4 .* other hosts .* iptables-legacy/),
    expect.stringMatching(/^IPv6 from .*h4c1 to .*h4c2 .* inet site passing/),
    expect.stringMatching(/^the DNS response .* inet site out/),
  ]);
  for (const problem of problems.slice(0, 4)) await runRemedy(lab, "h4", problem);
  expect(await reached()).toEqual([true, true, true]);

  const [port, other] = (await lab.ok("h4", "ip", "link")).match(/vethwepl\w+/g) ?? [];
  await shellOf("h4")(`ip link add alien type bridge; ip link set ${port} master alien; ip link set ${other} mtu 1400`);
  const { failed } = await lab.client("h4").call("GET /v1/settled", {});
  expect(failed).toMatchObject([{ reason: expect.stringContaining(`Run ip link set ${port} nomaster`) }]);
  expect(await problemCodesAt(lab, "h4")).toEqual(["fail container-mtu", "fail container-port", "warn router"]);
  expect(await shellOf("h4")("nft list tables; ip link; bridge fdb")).not.toMatch(/probe|00:00:67:83/);
});

test("a first host learns of its closed port before another host tries to join, and a policy is not a fault", async () => {
  const shell = shellOf("h3");
  await shell("weave reset --force");
  expect(await shell("iptables -S; ip6tables -S")).not.toMatch(/WEAVE|(FORWARD|ufw6?-after).*(weave|169.254)/);
  await shell("ufw --force reset; ufw enable; weave launch --port 7000; rm /var/lib/weave/recovery-phrase");
  expect(await cure(lab, "h3", "firewall-tcp-input", /from other hosts/)).toBe("ufw allow 7000");
  await using isolated = await scratchNamespace("isolated");
  const policy =
    "{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: none}, spec: {podSelector: {}}}";
  await shell(`weave attach --namespace default --label app=db ${isolated.path}
    echo '${policy}' > /etc/weave/none.yaml; weave apply -f /etc/weave/none.yaml`);
  expect(await problemsAt(lab, "h3")).toEqual([]);
});
