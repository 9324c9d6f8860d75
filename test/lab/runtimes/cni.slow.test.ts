/**
 * The CNI specification through the real executable and a real router: each command, error and version, the standard plugins beside
 * ours, and faults. Runtimes' behaviour beyond it (a second DEL without namespace, another list's result) is from their logs.
 */
import { existsSync } from "node:fs";
import { chmod, mkdir, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, test } from "vitest";
import { ipOf } from "../../../base/ip.ts";
import { supportedVersions } from "../../../cni/version.ts";
import { labKill, labStart } from "../../../weave-cli/lab/power.ts";
import { containerLab, isFull, networkPolicy, selecting, soon } from "../support/container-lab.ts";
import { type CniRequest, network, standardPlugins } from "../support/runtimes/cni-calls.ts";

const lab = containerLab({ hosts: 2, ipv6: true, containers: 1 });
const { sh, reaches, directory } = lab;
const call = (request: CniRequest) => lab.cni("h1", request);
const done = { status: 0, output: undefined };
const failed = (code: number, msg: RegExp) => ({ status: 1, output: { code, msg: expect.stringMatching(msg) } });
/** Debian's plugins speak no newer version. */
const older = (more: object) => network({ cniVersion: "1.0.0", ...more });
/** The holders of addresses, except the host itself, gateways and the lab's containers. */
const ids = async () =>
  (await lab.client("h1").call("GET /v1/containers"))
    .flatMap(({ id }) => (/^(weave:|wl-|cni:\w+$)/.test(id) ? [] : id))
    .toSorted();

/** Adds a container, in a new namespace unless `more` has one. `again` repeats the request with the result as `prevResult`. */
async function add(container: string, config: object, more: Partial<CniRequest> = {}) {
  const pod = await lab.newPod();
  const request = { command: "ADD", container, netns: pod.path, config, ...more };
  const { status, output } = await call(request);
  const again = (command: string) => call({ ...request, command, config: { ...config, prevResult: output } });
  const remove = async () => expect(await again("DEL")).toEqual(done);
  return { pod, status, output, again, remove, address: ipOf(output?.ips?.[0]?.address ?? "") };
}

describe("errors have the specification's numbers, and name what is wrong", () => {
  const add = { command: "ADD", container: "c", netns: "/run/netns/none" };
  const environment = { WEAVE_RUN_DIR: "/none" };
  const masqueradedElsewhere = network({ ipMasq: true, ipam: { gateway: "10.32.0.9" } });
  const table: readonly [string, CniRequest, number, RegExp][] = [
    ["no command", { command: "", config: {} }, 4, /CNI_COMMAND/],
    ["an unknown command", { command: "MOVE", config: network() }, 4, /unknown CNI_COMMAND "MOVE"/],
    ["ADD with nothing", { command: "ADD", config: network() }, 4, /CNI_CONTAINERID, CNI_NETNS, CNI_IFNAME/],
    ["DEL without interface", { command: "DEL", container: "c", interface: "", config: network() }, 4, /CNI_IFNAME/],
    ["an id that is none", { ...add, container: "a b", config: network() }, 4, /invalid CNI_CONTAINERID "a b"/],
    ["an interface's name that is none", { ...add, interface: "a/b", config: network() }, 4, /CNI_IFNAME/],
    ["one that is too long", { ...add, interface: "a234567890123456", config: network() }, 4, /CNI_IFNAME/],
    ["the host's own namespace", { ...add, netns: "/proc/self/ns/net", config: network() }, 4, /CNI_NETNS/],
    ["unknown arguments", { ...add, environment: { CNI_ARGS: "SIZE=3" }, config: network() }, 4, /SIZE/],
    ["a namespace that is gone", { ...add, config: network() }, 3, /\/run\/netns\/none/],
    ["no JSON", { ...add, config: "{" }, 6, /not JSON/],
    ["no object", { ...add, config: "[]" }, 6, /object/],
    ["an old version", { ...add, config: network({ cniVersion: "0.2.0" }) }, 1, /0\.2\.0.*1\.1\.0/],
    ["a version to come", { ...add, config: network({ cniVersion: "2.0.0" }) }, 1, /2\.0\.0/],
    ["no version", { ...add, config: { name: "weave" } }, 1, /0\.1\.0/],
    ["CHECK before 0.4.0", { ...add, command: "CHECK", config: network({ cniVersion: "0.3.1" }) }, 1, /CHECK/],
    ["STATUS before 1.1.0", { command: "STATUS", config: network({ cniVersion: "1.0.0" }) }, 1, /STATUS/],
    ["GC before 1.1.0", { command: "GC", config: network({ cniVersion: "1.0.0" }) }, 1, /GC/],
    ["a network without name", { ...add, config: { cniVersion: "1.0.0" } }, 7, /name/],
    ["a value of the wrong type", { ...add, config: network({ mtu: "big" }) }, 7, /mtu.*"big"/],
    ["an unknown family", { ...add, config: network({ ipFamily: "ipv6" }) }, 7, /ipFamily.*"ipv6"/],
    ["a subnet that is none", { ...add, config: network({ ipam: { subnet: "10.32.0.1/8" } }) }, 7, /ipam\.subnet/],
    ["a key that means nothing here", { ...add, config: network({ vlan: 7 }) }, 2, /vlan.*7/],
    ["a translation by another plugin's gateway", { ...add, config: masqueradedElsewhere }, 2, /ipMasq/],
    ["CHECK without a result", { ...add, command: "CHECK", config: network() }, 7, /prevResult/],
    ["no router", { ...add, environment, config: network() }, 11, /cannot connect to the router/],
    ["STATUS without a router", { command: "STATUS", environment, config: network() }, 50, /router/],
  ];
  test.each(table)("%s", async (_, request, code, text) => {
    expect(await call(request)).toMatchObject(failed(code, text));
  });
});

describe("what a runtime asks for", () => {
  test("VERSION tells what the router speaks, without one too", async () => {
    const { output } = await call({
      command: "VERSION",
      environment: { WEAVE_RUN_DIR: "/none" },
      config: { cniVersion: "0.4.0" },
    });
    expect(output).toEqual({ cniVersion: "0.4.0", supportedVersions });
  });

  test.each(supportedVersions)("%s: ADD, CHECK, DEL and DEL again", async (cniVersion) => {
    const dns = { nameservers: ["10.0.0.9"] };
    const config = network({ cniVersion, isDefaultGateway: true, ipMasq: true, dns });
    const { pod, output, again, remove } = await add("versioned", config);
    expect(output).toMatchObject({
      cniVersion,
      dns,
      interfaces: [{ name: "weave" }, {}, { name: "eth0", sandbox: pod.path }],
    });
    expect(output?.interfaces?.[0]?.mtu).toBe(cniVersion === "1.1.0" ? 1376 : undefined);
    expect(output?.ips?.map(({ version }) => version)).toEqual(
      cniVersion < "1.0.0" ? ["4", "6"] : [undefined, undefined],
    );
    expect(output?.routes).toContainEqual({ dst: "0.0.0.0/0", gw: output?.ips?.[0]?.gateway });
    // The underlay's other host is beyond the mesh, and has a return route only to this host.
    for (const address of ["10.99.0.2", lab.address("h2c1")]) await reaches(pod, address);
    if (cniVersion >= "0.4.0") expect(await again("CHECK")).toEqual(done);
    await remove();
    expect(await sh(pod, "ip link")).not.toContain("eth0");
    expect([await call({ command: "DEL", container: "versioned", config }), await ids()]).toEqual([done, []]);
  });

  test("cni install names the versions that every plugin of the chain speaks, and files that come first", async () => {
    await chmod(await lab.file("old/portmap", `#!/bin/sh\necho '{"supportedVersions":["0.3.1","0.4.0"]}'\n`), 0o755);
    const earlier = await lab.file("old.d/10-containerd-net.conflist", "{}");
    expect(await sh("h1", `weave cni install --bin-dir ${directory}/old --conf-dir ${directory}/old.d 2>&1`)).toContain(
      `use ${earlier} instead`,
    );
    expect(JSON.parse(await readFile(`${directory}/old.d/10-weave.conflist`, "utf8"))).toMatchObject({
      cniVersions: ["0.4.0"],
    });
  });

  const mac = "02:11:22:33:44:55";
  test.each([
    ["capability", { runtimeConfig: { ips: ["10.36.0.7/13"], mac } }, ""],
    ["convention", { args: { cni: { ips: ["10.36.0.7"], mac } } }, ""],
    ["CNI_ARGS", {}, `IgnoreUnknown=1;IP=10.36.0.7;MAC=${mac};K8S_POD_NAME=p`],
  ])("an address and a MAC, by %s", async (_, keys, CNI_ARGS) => {
    const wanted = (container: string) => add(container, network(keys), { environment: { CNI_ARGS } });
    const { address, output, remove } = await wanted("first");
    expect([address, output?.interfaces?.at(-1)?.mac]).toEqual(["10.36.0.7", mac]);
    expect((await wanted("second")).output).toMatchObject({ code: 100, details: "IPAM_ADDRESS_IN_USE" });
    await remove();
  });

  test("labels choose policies. A known name gets its last address again, unless its labels differ or it is a pod", async () => {
    await lab.apply(networkPolicy("default/closed", selecting("b")));
    let count = 0;
    const addressOf = async (args: string, value: string) => {
      const config = network({ args: { cni: { labels: [{ key: "app", value }] } } });
      const { address, remove } = await add(`again${count++}`, config, {
        environment: { CNI_ARGS: `IgnoreUnknown=1;${args}` },
      });
      expect((await lab.client("h1").call("GET /v1/policy")).policies[0]?.pods).toHaveLength(Number(value === "b"));
      return remove().then(() => address);
    };
    const first = await addressOf("K8S_POD_NAME=again", "a");
    expect(await addressOf("K8S_POD_NAME=again", "b")).not.toBe(first);
    expect(await addressOf("K8S_POD_NAME=again", "a")).toBe(first);
    const pod = "K8S_POD_NAME=db-0;K8S_POD_NAMESPACE=shop";
    expect(await addressOf(pod, "a")).not.toBe(await addressOf(pod, "a"));
    const { path } = await lab.newPod();
    const attached = (app: string) =>
      sh("h1", `weave attach --label app=${app} ${path}; weave detach ${path} >/dev/null`);
    const own = await attached("a");
    expect([await attached("a"), await attached("b")].map((one) => one === own)).toEqual([true, false]);
    await lab
      .client("h1")
      .call("DELETE /v1/policy/objects/{namespace}/{name}", { namespace: "default", name: "closed" });
  });

  test("two interfaces of one container are two attachments; routes, MTU and hairpin follow the keys", async () => {
    const ipam = { type: "weave-ipam", routes: [{ dst: "192.0.2.0/24" }] };
    const first = await add("double", network({ isGateway: true, ipam }));
    const keys = {
      name: "second",
      mtu: 1300,
      hairpinMode: false,
      routes: [{ dst: "198.51.100.0/24", gw: "10.32.0.77" }],
    };
    const second = await add("double", network(keys), { netns: first.pod.path, interface: "eth1" });
    expect(second.output?.interfaces?.at(-1)).toMatchObject({ name: "eth1", mtu: 1300 });
    const routes = await sh(first.pod, "ip route");
    expect(routes).toMatch(/192\.0\.2\.0\/24 via \S+ dev eth0.*198\.51\.100\.0\/24 via 10\.32\.0\.77 dev eth1/s);
    expect(routes).not.toContain("default");
    const ports = [first, second].map(({ output }) => `bridge -d link show dev ${output?.interfaces?.[1]?.name}`);
    expect(await sh("h1", ports.join(";"))).toMatch(/hairpin on.*hairpin off/s);
    await second.remove();
    expect(await lab.json("h1", "ps", "double")).toMatchObject([{ interface: "eth0" }]);
    await first.remove();
  });

  test("a plugin behind another adds to its result", async () => {
    const prevResult = {
      cniVersion: "1.0.0",
      interfaces: [{ name: "lo" }],
      ips: [{ address: "127.0.0.1/8", interface: 0 }],
    };
    const { output, remove } = await add("chained", network({ prevResult }));
    expect(output?.interfaces?.map(({ name }) => name)).toEqual(["lo", "weave", expect.any(String), "eth0"]);
    expect(output?.ips).toMatchObject([prevResult.ips[0]!, { interface: 3 }, { interface: 3 }]);
    await remove();
  });

  test("ipFamily gives addresses and a default route in that family only, and IPv6 needs a host that forwards", async () => {
    const of = (ipFamily: string) => add(ipFamily, network({ ipFamily, isDefaultGateway: true, ipMasq: true }));
    await sh("h1", "sysctl -w net.ipv6.conf.all.forwarding=0");
    expect((await of("IPv6")).output?.msg).toContain("net.ipv6.conf.all.forwarding=1");
    await sh("h1", "sysctl -w net.ipv6.conf.all.forwarding=1");
    const cases = {
      IPv4: ["0.0.0.0/0", "10.99.0.2", lab.address("h2c1")],
      IPv6: ["::/0", "fd99::2", lab.ipv6("h2c1")],
    };
    for (const [family, [dst, ...targets]] of Object.entries(cases)) {
      const { pod, output, again, remove } = await of(family);
      const inside = (await sh(pod, "ip address show eth0 scope global")).match(/(?<=inet6? )\S+/g);
      expect(output).toMatchObject({ ips: inside?.map((address) => ({ address })), routes: [{ dst }] });
      for (const address of targets) await reaches(pod, address);
      expect(await again("CHECK")).toEqual(done);
      await remove();
    }
    expect(await lab.says("h1", "weave detach weave:gateway")).toContain("weave hide");
  });

  test("a pod hands its address and MAC to a virtual machine, as KubeVirt does, also over a restart of the router", async () => {
    const { pod, address, output, remove } = await add("launcher", network({ isDefaultGateway: true, ipMasq: true }));
    const vm = await lab.newPod();
    const binding = `ip link set eth0 down; ip address flush eth0; ip link set eth0 address 02:00:00:00:00:99 addrgenmode none
      ip link add k6t up type bridge mcast_snooping 0; ip link add tap0 up master k6t type veth peer name eth0 netns ${vm.name}
      ip link set eth0 master k6t up; ip link set eth0 type bridge_slave learning off`;
    await sh(pod, binding);
    await sh(
      vm,
      `ip link set eth0 address ${output?.interfaces?.at(-1)?.mac} up; ip address add ${address}/13 dev eth0`,
    );
    await sh(vm, `ip route add default via ${output?.ips?.[0]?.gateway} dev eth0 onlink`);
    await reaches("h2c1", address);
    const before = await lab.json("h1", "ps");
    await sh("h1", "weave stop");
    await labStart(lab.name, "h1", { connected: true });
    await sh(vm, "ip neighbour flush all");
    for (const target of [lab.address("h1c1"), lab.address("h2c1"), "10.99.0.2"]) await reaches(vm, target);
    expect(await lab.json("h1", "ps")).toEqual(before);
    await remove();
  });
});

const hostLocal = (subnet: string) => ({ type: "host-local", ranges: [[{ subnet }]], dataDir: `${directory}/leases` });
const leases = async () => (await readdir(`${directory}/leases/weave`)).filter((name) => name.startsWith("10."));

describe("other plugins", () => {
  test("host-local gives addresses and the gateway, and gets them back, also when ADD fails after it", async () => {
    const config = older({ ipMasq: true, routes: [{ dst: "10.99.0.0/24" }], ipam: hostLocal("10.9.0.0/24") });
    const { pod, output, again, remove } = await add("local", config);
    expect(output?.ips).toEqual([{ address: "10.9.0.2/24", gateway: "10.9.0.1", interface: 2 }]);
    await reaches(pod, "10.99.0.2");
    expect(await again("CHECK")).toEqual(done);
    expect(await add("late", config, { interface: "lo" })).toMatchObject(failed(4, /lo/));
    expect(await leases()).toEqual(["10.9.0.2"]);
    await remove();
    expect(await leases()).toEqual([]);
  });

  test("a gateway in the host's own network is refused, and so is a plugin that is missing", async () => {
    const ipam = { type: "static", addresses: [{ address: "10.99.0.77/24", gateway: "10.99.0.78" }] };
    expect(await add("in-the-way", older({ isGateway: true, ipam }))).toMatchObject(
      failed(7, /10\.99\.0\.78.*10\.99\.0\.0\/16/),
    );
    expect(await sh("h1", "ip address show weave")).not.toContain("10.99.0.");
    expect(await add("lost", network({ ipam: { type: "no-such" } }))).toMatchObject(failed(7, /no-such.*CNI_PATH/));
  });

  test("dhcp asks a server on the mesh", async () => {
    // A reserved address, since the server looks for seconds whether a free one is really free.
    const [mac, ip, socket] = ["02:00:00:00:00:0d", "10.39.200.5", `${directory}/dhcp.sock`];
    const server = `start ${ip}\nend ${ip}\nstatic_lease ${mac} ${ip}\ninterface ethwe\noption subnet 255.248.0.0\nlease_file /dev/null\n`;
    // Else the others do not hear its answers.
    await sh("h1", `weave attach --allow-address 0.0.0.0/0 ${lab.pathOf("h1c1")}`);
    lab.start("h1c1", "busybox", "udhcpd", "-f", await lab.file("udhcpd.conf", server));
    lab.start("h1", `${standardPlugins}/dhcp`, "daemon", "-socketpath", socket);
    await soon(() => existsSync(socket)).toBe(true);
    const { address, remove } = await add(
      "leased",
      older({ runtimeConfig: { mac }, ipam: { type: "dhcp", daemonSocketPath: socket } }),
    );
    expect(address).toBe(ip);
    await remove();
  });

  test("a MAC that tuning gave it is its own, and one that the container took is not", async () => {
    const container = `tuned-${process.pid}`;
    const { pod, output: prevResult, remove } = await add(container, older({ name: "tuned" }));
    const tuning = older({ name: "tuned", type: "tuning", mac: "02:11:22:33:44:55", prevResult });
    const { output: result } = await add(container, tuning, { plugin: "tuning", netns: pod.path });
    expect(await lab.pings(pod, lab.address("h1c1"))).toBe(false);
    // As libcni stores it when the chain has ended.
    const stored = `/var/lib/cni/results/tuned-${container}-eth0`;
    await mkdir("/var/lib/cni/results", { recursive: true });
    await writeFile(stored, JSON.stringify({ kind: "cniCacheV1", result }));
    try {
      await reaches(pod, lab.address("h1c1"));
    } finally {
      await rm(stored);
    }
    const config = older({ name: "tuned", prevResult: result });
    expect(await call({ command: "CHECK", container, netns: pod.path, config })).toEqual(done);
    await sh(pod, "ip link set eth0 address 02:11:22:33:44:66");
    expect(await lab.pings(pod, lab.address("h1c1"))).toBe(false);
    await remove();
  });

  test("the standard bridge takes addresses from weave-ipam, which enter the mesh only with the user's permission", async () => {
    const keys = { name: "local", type: "bridge", bridge: "br9", isDefaultGateway: true };
    const config = older({ ...keys, ipam: { type: "weave-ipam", subnet: "10.37.0.0/16" } });
    const { pod, address, remove } = await add("bridged", config, { plugin: "bridge" });
    expect([address, await ids()]).toEqual([
      expect.stringMatching(/^10\.37\./),
      expect.arrayContaining(["cni:local/bridged"]),
    ]);
    await sh("h1c1", `ip route add 10.37.0.0/16 via ${await sh("h1", "weave expose")}`);
    expect(await lab.pings(pod, lab.address("h1c1"))).toBe(false);
    // As wg-quick does with UDP.
    await sh(
      "h1",
      "nft 'table ip vpn { chain c { type filter hook prerouting priority -150; iifname br9 meta mark set 0; }; }'",
    );
    await sh("h1", "weave expose --from br9");
    await reaches(pod, lab.address("h1c1"));
    await remove();
    expect(await ids()).not.toContain("cni:local/bridged");
  });

  test("bandwidth behind ours holds a container to its rate, both ways", async () => {
    const [rate, burst] = [20_000_000, 1_000_000];
    const runtimeConfig = {
      bandwidth: { ingressRate: rate, ingressBurst: burst, egressRate: rate, egressBurst: burst },
    };
    const { pod, output: prevResult, remove } = await add("slow", older({ runtimeConfig }));
    const limit = await add("slow", older({ type: "bandwidth", runtimeConfig, prevResult }), {
      plugin: "bandwidth",
      netns: pod.path,
    });
    for (const flags of ["", "--reverse"]) {
      const server = lab.start("h1c1", "iperf3", "--server", "--one-off", "--forceflush");
      await server.printed("listening");
      const { end } = JSON.parse(await sh(pod, `iperf3 --json --time=2 --client=${lab.address("h1c1")} ${flags}`));
      expect(end.sum_received.bits_per_second).toSatisfy((speed: number) => speed > rate / 4 && speed < rate * 1.5);
      await server.stop();
    }
    for (const step of [limit.remove, remove]) await step();
  });
});

describe("faults", () => {
  /** The GC call of a runtime that knows these containers. */
  const collecting = (config: object, ...containers: readonly string[]) => ({
    command: "GC",
    config: {
      ...config,
      "cni.dev/valid-attachments": containers.map((containerID) => ({ containerID, ifname: "eth0" })),
    },
  });
  /** The holders of addresses, and the ports that the kernel or its anti-spoofing rules know. */
  const traces = async () => {
    const ports = await sh("h1", "ip -o link show type veth; nft list set bridge weave spoofing.macs");
    return [await ids(), new Set(ports.match(/vethwepl\w+/g))];
  };

  test.each(["DEL", "GC"])("a plugin that is killed at any moment leaves nothing after %s", async (command) => {
    const [before, config] = [await traces(), network({ isDefaultGateway: true })];
    for (const killAfterMs of [2, 5, 10, 15, 20, 30, 45, 70]) {
      const killed = await add(`killed${killAfterMs}`, config, { killAfterMs });
      if (command === "DEL") await call({ command, container: `killed${killAfterMs}`, netns: killed.pod.path, config });
    }
    // The router may still be undoing the work of the last one.
    await soon(() => (command === "GC" ? call(collecting(config)).then(traces) : traces())).toEqual(before);
  });

  test("a killed plugin takes nothing from the next one, which waits for the lock", async () => {
    for (let killAfterMs = 5; killAfterMs <= 50; killAfterMs += 9) {
      const pod = await lab.newPod();
      const request = { command: "ADD", container: `again${killAfterMs}`, netns: pod.path, config: network() };
      const [, next] = await Promise.all([call({ ...request, killAfterMs }), sleep(3).then(() => call(request))]);
      // By then the router has noticed that the plugin was killed.
      await sleep(300);
      expect([next.status, await sh(pod, "ip link")]).toEqual([0, expect.stringContaining("eth0")]);
      await call({ ...request, command: "DEL" });
    }
  });

  test.each(["DEL", "GC"])(
    "killed after another plugin's answer, its address comes back by %s alone",
    async (command) => {
      // Debian's version knows neither 1.1.0 nor GC; newer ones answer GC with nothing, and do nothing.
      const deadly = `#!/bin/sh\n[ "$CNI_COMMAND" = GC ] && exit\nsed s/1.1.0/1.0.0/ | ${standardPlugins}/host-local || exit
      [ "$CNI_COMMAND" != ADD ] || kill -KILL $PPID`;
      await chmod(await lab.file("deadly/host-local", deadly), 0o755);
      const [config, environment] = [network({ ipam: hostLocal("10.9.0.0/24") }), { CNI_PATH: `${directory}/deadly` }];
      await expect(add("late", config, { environment })).rejects.toThrow(/SIGKILL/);
      expect(await leases()).toHaveLength(1);
      expect(
        await call({
          ...(command === "DEL" ? { command, container: "late", config } : collecting(config)),
          environment,
        }),
      ).toEqual(done);
      expect([await leases(), await ids()]).toEqual([[], []]);
    },
  );

  test("GC removes what its network's runtime forgot, and leaves other networks alone", async () => {
    const staying = [await add("kept", network()), await add("others", network({ name: "weave2" }))];
    await add("kept2", network());
    await add("kept2", network(), { plugin: "weave-ipam" });
    expect(await call({ command: "GC", config: network() })).toEqual(done);
    expect(await ids()).toEqual(["cni:weave/kept2", "kept", "kept2", "others"]);
    for (const plugin of ["weave-net", "weave-ipam"])
      expect(await call({ plugin, ...collecting(network(), "kept") })).toEqual(done);
    expect(await ids()).toEqual(["kept", "others"]);
    for (const { remove } of staying) await remove();
  });

  test("CHECK says what is not as it was made", async () => {
    const { pod, again, remove } = await add("checked", network({ isDefaultGateway: true }));
    const damages = {
      "route del default": /route to 0\.0\.0\.0/,
      "-4 a flush eth0": /is missing address/,
      "link del eth0": /no longer exists/,
    };
    for (const [damage, message] of Object.entries(damages))
      expect(await sh(pod, `ip ${damage}`).then(() => again("CHECK"))).toMatchObject(failed(100, message));
    await remove();
  });

  test("a container ends while the router is away, and the host's own address survives that", async () => {
    const { pod, remove } = await add("unheard", network());
    const address = await sh("h1", "weave expose");
    await labKill(lab.name, "h1", "router");
    await remove();
    expect(await sh(pod, "ip link")).not.toContain("eth0");
    await sh("h1", "ip address flush weave");
    await labStart(lab.name, "h1", { connected: true });
    await reaches("h2c1", address);
    expect(await ids()).toEqual(["unheard"]);
    // The first sweep, a minute, and the next sweep take up to 100 s.
    if (isFull) await expect.poll(ids, { timeout: 110_000, interval: 2_000 }).toEqual([]);
  });

  test("STATUS is 51 while the TAP device is gone, and 50 while the host waits to join its mesh", async () => {
    const statuses = () =>
      Promise.all(["weave-net", "weave-ipam"].map((plugin) => call({ plugin, command: "STATUS", config: network() })));
    await soon(statuses).toEqual([done, done]);
    // The router brings an interface up again at once, but not one with another name.
    await sh("h1", "while ip link set weave-tap down; do ip link set weave-tap name away || true; done");
    await soon(statuses).toMatchObject([failed(51, /weave-tap is missing/), done]);
    await sh("h1", "ip link set away name weave-tap");
    await soon(statuses).toEqual([done, done]);
    await labKill(lab.name, "h2", "router");
    const { token } = await lab.json<{ token: string }>("h1", "invite", "--address=10.99.0.2");
    await sh("h1", "weave reset --force");
    lab.start("h1", "weave", "launch", "--foreground", `--join=${token}`);
    await soon(statuses).toMatchObject(Array(2).fill(failed(50, /has not joined its mesh/)));
  });
});
