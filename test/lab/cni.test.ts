/**
 * The CNI specification, as a table: each command, each error, each version, through the real executable and a real router.
 * Runtimes' behaviour beyond it (a second DEL without namespace, another list's result) is from logs of containerd and podman.
 */
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { describe, expect, test } from "vitest";
import type { ContainerView } from "../../api/containers.ts";
import type { PolicyStatusView } from "../../api/policy.ts";
import { supportedVersions } from "../../cni/version.ts";
import { labKill, labStart } from "../../weave-cli/lab/power.ts";
import type { CniOutput, CniRequest } from "./cni-calls.ts";
import { cniGround, network } from "./cni-ground.ts";
import { meshLab, until } from "./mesh-lab.ts";

const lab = meshLab({ hosts: 2, ipv6: true, containers: 1 });
const { call, folder, ids, newPod } = cniGround(lab);

describe("errors have the specification's numbers, and name what is wrong", () => {
  const add = { command: "ADD", container: "c", netns: "/run/netns/none" };
  const masqueradedElsewhere = network({ ipMasq: true, ipam: { gateway: "10.32.0.9" } });
  const table: readonly [string, CniRequest, number, RegExp][] = [
    ["no command", { command: "", config: {} }, 4, /CNI_COMMAND/],
    ["an unknown command", { command: "MOVE", config: network() }, 4, /CNI_COMMAND is "MOVE"/],
    ["ADD with nothing", { command: "ADD", config: network() }, 4, /CNI_CONTAINERID, CNI_NETNS, CNI_IFNAME/],
    ["DEL without interface", { command: "DEL", container: "c", interface: "", config: network() }, 4, /CNI_IFNAME/],
    ["an id that is none", { ...add, container: "a b", config: network() }, 4, /CNI_CONTAINERID is "a b"/],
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
    ["an IPAM plugin that is not there", { ...add, netns: "", config: network() }, 4, /CNI_NETNS/],
    ["a key that means nothing here", { ...add, config: network({ vlan: 7 }) }, 2, /vlan.*7/],
    ["a translation by another plugin's gateway", { ...add, config: masqueradedElsewhere }, 2, /ipMasq/],
    ["CHECK without a result", { ...add, command: "CHECK", config: network() }, 7, /prevResult/],
    ["no router", { ...add, environment: { WEAVE_RUN_DIR: "/none" }, config: network() }, 11, /no router/],
    [
      "STATUS without a router",
      { command: "STATUS", environment: { WEAVE_RUN_DIR: "/none" }, config: network() },
      50,
      /router/,
    ],
  ];
  test.each(table)("%s", async (_, request, code, text) => {
    const { status, output } = await call(request);
    expect(output).toMatchObject({ code, msg: expect.stringMatching(text), cniVersion: expect.any(String) });
    expect(status).toBe(1);
  });
});

describe("every version", () => {
  test("VERSION tells what the router speaks, without one too", async () => {
    const environment = { WEAVE_RUN_DIR: "/none" };
    const { output } = await call({ command: "VERSION", environment, config: { cniVersion: "0.4.0" } });
    expect(output).toEqual({ cniVersion: "0.4.0", supportedVersions: supportedVersions });
  });

  test.each(supportedVersions)("%s: ADD, CHECK, DEL and DEL again", async (cniVersion) => {
    const pod = await newPod();
    const config = network({ cniVersion, isDefaultGateway: true, ipMasq: true, dns: { nameservers: ["10.0.0.9"] } });
    const of = { container: `v${cniVersion}`, netns: pod.path };
    const { output } = await call({ command: "ADD", ...of, config });
    const result = output as CniOutput;
    expect(result).toMatchObject({ cniVersion, dns: { nameservers: ["10.0.0.9"] } });
    expect(result.interfaces?.at(-1)).toMatchObject({ name: "eth0", sandbox: pod.path, mac: expect.any(String) });
    expect(result.interfaces?.[0]).toMatchObject({ name: "weave" });
    expect(result.interfaces?.[0]?.mtu).toBe(cniVersion === "1.1.0" ? 1376 : undefined);
    const families = cniVersion < "1.0.0" ? ["4", "6"] : [undefined, undefined];
    expect(result.ips?.map(({ version }) => version)).toEqual(families);
    const { gateway = "" } = result.ips?.[0] ?? {};
    expect(result.routes).toContainEqual({ dst: "0.0.0.0/0", gw: gateway });
    // The underlay's other host is beyond the mesh, and knows no way back but to this host.
    expect((await pod.run("ping", "-c1", "-W5", "10.99.0.2")).status).toBe(0);
    expect((await pod.run("ping", "-c1", "-W5", lab.address("h2c1"))).status).toBe(0);
    if (cniVersion >= "0.4.0") {
      expect(await call({ command: "CHECK", ...of, config: { ...config, prevResult: result } })).toEqual({
        status: 0,
      });
    }
    const done = { status: 0, output: undefined };
    expect(await call({ command: "DEL", ...of, config: { ...config, prevResult: result } })).toEqual(done);
    expect((await pod.run("ip", "link", "show", "eth0")).status).toBe(1);
    expect(await call({ command: "DEL", container: of.container, config })).toEqual(done);
    expect(await ids()).toEqual([]);
  });
});

test("a network names the versions that every plugin of its chain speaks; setup-cni names files that come first", async () => {
  const [old, networks] = [join(folder(), "old"), join(folder(), "old.d")];
  await mkdir(old);
  await writeFile(join(old, "portmap"), `#!/bin/sh\necho '{"supportedVersions":["0.3.1","0.4.0"]}'\n`, { mode: 0o755 });
  await mkdir(networks);
  const earlier = join(networks, "10-containerd-net.conflist");
  await writeFile(earlier, "{}");
  const { status, stderr } = await lab.exec("h1", "weave", "setup-cni", "--bin-dir", old, "--conf-dir", networks);
  expect(status).toBe(0);
  expect(stderr).toContain(`runtimes use ${earlier} instead of`);
  const network = JSON.parse(await readFile(join(networks, "10-weave.conflist"), "utf8"));
  expect(network).toMatchObject({ cniVersion: "0.4.0", cniVersions: ["0.4.0"] });
});

describe("what a runtime asks for", () => {
  test("addresses and MAC come by capability, by convention or in CNI_ARGS", async () => {
    const mac = "02:11:22:33:44:55";
    const ways = [
      { config: network({ runtimeConfig: { ips: ["10.40.0.7/12"], mac } }) },
      { config: network({ args: { cni: { ips: ["10.40.0.7"], mac } } }) },
      { config: network(), environment: { CNI_ARGS: `IgnoreUnknown=1;IP=10.40.0.7;MAC=${mac};K8S_POD_NAME=p` } },
    ];
    for (const way of ways) {
      const of = { container: "wanted", netns: (await newPod()).path, ...way };
      const { output } = await call({ command: "ADD", ...of });
      expect(output?.ips?.[0]).toMatchObject({ address: "10.40.0.7/12" });
      expect(output?.interfaces?.at(-1)).toMatchObject({ mac });
      const taken = await call({ command: "ADD", ...of, container: "second", netns: (await newPod()).path });
      expect(taken.output).toMatchObject({ code: 100, details: "IPAM_ADDRESS_IN_USE" });
      await call({ command: "DEL", ...of });
    }
  });

  test("a container with a known name gets its last address again, unless its labels differ or it is a pod", async () => {
    const { path: netns } = await newPod();
    let count = 0;
    const addressOf = async (args: string, value: string) => {
      const config = network({ args: { cni: { labels: [{ key: "app", value }] } } });
      const of = { container: `again-${count++}`, netns, config, environment: { CNI_ARGS: `IgnoreUnknown=1;${args}` } };
      const { output } = await call({ command: "ADD", ...of });
      await call({ command: "DEL", ...of });
      return output?.ips?.[0]?.address;
    };
    const first = await addressOf("K8S_POD_NAME=again", "a");
    expect(await addressOf("K8S_POD_NAME=again", "b")).not.toBe(first);
    expect(await addressOf("K8S_POD_NAME=again", "a")).toBe(first);
    const pod = "K8S_POD_NAME=db-0;K8S_POD_NAMESPACE=shop";
    expect(await addressOf(pod, "a")).not.toBe(await addressOf(pod, "a"));

    const attached = async (label: string) => {
      const address = await lab.ok("h1", "weave", "attach", "--label", label, netns);
      await lab.ok("h1", "weave", "detach", netns);
      return address;
    };
    const own = await attached("app=a");
    expect([await attached("app=a"), await attached("app=b")].map((one) => one === own)).toEqual([true, false]);
  });

  test("labels for policies come by convention", async () => {
    const labels = [{ key: "app", value: "web" }];
    const of = { container: "labelled", netns: (await newPod()).path };
    expect((await call({ command: "ADD", ...of, config: network({ args: { cni: { labels } } }) })).status).toBe(0);
    await lab.ok("h1", "weave", "policy", "apply", fileURLToPath(new URL("../policy/deny-web.yaml", import.meta.url)));
    const { policies } = await lab.json<PolicyStatusView>("h1", "policy", "list");
    expect(policies).toMatchObject([{ name: "deny-web", pods: ["default/labelled"] }]);
    await lab.ok("h1", "weave", "policy", "delete", "deny-web");
    await call({ command: "DEL", ...of, config: network() });
  });

  test("two interfaces of one container are two attachments; routes, MTU and hairpin follow the keys", async () => {
    const pod = await newPod();
    const of = { container: "double", netns: pod.path };
    const routes = [{ dst: "192.0.2.0/24" }, { dst: "198.51.100.0/24", gw: "10.32.0.77" }];
    const second = network({ name: "second", mtu: 1300, hairpinMode: false, routes });
    const first = await call({ command: "ADD", ...of, config: network({ isDefaultGateway: true }) });
    const other = await call({ command: "ADD", ...of, interface: "eth1", config: second });
    expect(other.output?.interfaces?.at(-1)).toMatchObject({ name: "eth1", mtu: 1300 });
    expect(first.output?.ips?.[0]?.address).not.toBe(other.output?.ips?.[0]?.address);
    const { stdout } = await pod.run("ip", "route");
    expect(stdout).toMatch(/192\.0\.2\.0\/24 via [\d.]+ dev eth1/);
    expect(stdout).toContain("198.51.100.0/24 via 10.32.0.77 dev eth1");
    const port = other.output?.interfaces?.[1]?.name ?? "";
    expect(await lab.ok("h1", "bridge", "-d", "link", "show", "dev", port)).toContain("hairpin off");
    await call({ command: "DEL", ...of, interface: "eth1", config: second });
    expect(
      (await lab.json<ContainerView[]>("h1", "ps")).filter(({ id }) => id === "double").map((one) => one.interface),
    ).toEqual(["eth0"]);
    await call({ command: "DEL", ...of, config: network() });
  });

  test("routes in ipam are the only ones; no address is the host's or that of the pod before, and a restart takes none", async () => {
    const ipam = { type: "weave-ipam", routes: [{ dst: "192.0.2.0/24" }] };
    const given: (string | undefined)[] = [];
    for (const hairpinMode of [true, false, undefined]) {
      const pod = await newPod();
      const of = { container: `hairpin-${hairpinMode}`, netns: pod.path };
      const config = network({ isGateway: true, hairpinMode, ipam });
      const { output } = await call({ command: "ADD", ...of, config });
      given.push(output?.ips?.[0]?.address.split("/")[0]);
      if (hairpinMode === true) given.push(output?.ips?.[0]?.gateway);
      const port = output?.interfaces?.[1]?.name ?? "";
      const hairpin = hairpinMode === false ? "hairpin off" : "hairpin on";
      expect(await lab.ok("h1", "bridge", "-d", "link", "show", "dev", port)).toContain(hairpin);
      expect((await pod.run("ip", "route", "get", "192.0.2.1")).stdout).toContain("dev eth0");
      expect((await pod.run("ping", "-c1", "-W1", "10.99.0.2")).status).toBe(2);
      if (hairpinMode !== undefined) await call({ command: "DEL", ...of, config });
    }
    expect(new Set(given).size).toBe(4);
    const before = await lab.json<ContainerView[]>("h1", "ps");
    await lab.ok("h1", "weave", "stop");
    await labStart(lab.name, "h1", { connected: true });
    expect(await lab.json<ContainerView[]>("h1", "ps")).toEqual(before);
    await call({ command: "DEL", container: "hairpin-undefined", config: network() });
  });

  test("a plugin behind another adds to its result", async () => {
    const prevResult = {
      cniVersion: "1.0.0",
      interfaces: [{ name: "lo", sandbox: "/x" }],
      ips: [{ address: "127.0.0.1/8", interface: 0 }],
    };
    const of = { container: "chained", netns: (await newPod()).path, config: network({ prevResult }) };
    const { output } = await call({ command: "ADD", ...of });
    expect(output?.interfaces?.map(({ name }) => name)).toEqual(["lo", "weave", expect.any(String), "eth0"]);
    expect(output?.ips?.[0]).toEqual({ address: "127.0.0.1/8", interface: 0 });
    expect(output?.ips?.[1]?.interface).toBe(3);
    // DEL works with another list's result, too.
    expect((await call({ command: "DEL", ...of })).status).toBe(0);
  });
});

test("the host's own address reaches containers of all hosts, and survives a restart", async () => {
  const address = (await lab.ok("h1", "weave", "expose")).trim();
  const [, mac] = /link\/ether (\S+)/.exec(await lab.ok("h1", "ip", "link", "show", "weave")) ?? [];
  expect(await lab.ok("h1", "weave", "ps")).toMatch(new RegExp(`^weave:expose +weave +weave +${address}/`, "m"));
  expect(await lab.json("h1", "ps", "weave:expose")).toMatchObject([{ mac }]);
  const answers = async () => {
    expect(await lab.ok("h1", "ping", "-c1", "-W5", lab.address("h2c1"))).toContain(" 0% packet loss");
    expect(await lab.ok("h2c1", "ping", "-c1", "-W5", address)).toContain(" 0% packet loss");
  };
  await answers();
  await labKill(lab.name, "h1", "router");
  await lab.ok("h1", "ip", "address", "flush", "dev", "weave");
  await labStart(lab.name, "h1", { connected: true });
  await answers();
  expect((await lab.ok("h1", "weave", "hide")).trim()).toBe(address);
  expect((await lab.exec("h2c1", "ping", "-c1", "-W1", address)).status).toBe(1);
});

test("the host's gateways are no containers to detach, and get an IPv6 address when the host begins to forward", async () => {
  const config = network({ isDefaultGateway: true });
  const of = { container: "dual", netns: (await newPod()).path, config };
  await call({ command: "ADD", ...of });
  await call({ command: "DEL", ...of });
  await expect(lab.ok("h1", "weave", "detach", "weave:gateway")).rejects.toThrow(/weave hide/);
  await lab.ok("h1", "sysctl", "-w", "net.ipv6.conf.all.forwarding=1");
  const { output } = await call({ command: "ADD", ...of });
  const gateway = output?.routes?.find(({ dst }) => dst === "::/0")?.gw;
  expect(gateway).toBeDefined();
  expect(await lab.ok("h1", "ip", "-6", "address", "show", "dev", "weave")).toContain(`${gateway}/`);
  await call({ command: "DEL", ...of });
});

test("ipFamily gives a container addresses and a default route in that family only", async () => {
  const forward = (value: number) => lab.ok("h1", "sysctl", "-qw", `net.ipv6.conf.all.forwarding=${value}`);
  const configOf = (ipFamily: string) => network({ ipFamily, isDefaultGateway: true, ipMasq: true });
  await forward(0);
  const refused = { container: "refused", netns: (await newPod()).path, config: configOf("IPv6") };
  expect((await call({ command: "ADD", ...refused })).output?.msg).toContain("net.ipv6.conf.all.forwarding=1");
  await forward(1);
  for (const [family, dst, reached] of [
    ["IPv4", "0.0.0.0/0", ["10.99.0.2", lab.address("h2c1")]],
    ["IPv6", "::/0", ["fd99::2", lab.ipv6("h2c1")]],
  ] as const) {
    const pod = await newPod();
    const of = { container: family, netns: pod.path, config: configOf(family) };
    const { output } = await call({ command: "ADD", ...of });
    const inside = (await pod.run("ip", "-o", "address", "show", "eth0", "scope", "global")).stdout;
    expect(output?.ips?.map(({ address }) => address)).toEqual(inside.match(/(?<=inet6? )\S+/g));
    expect(output).toMatchObject({ ips: [{ gateway: output?.routes?.[0]?.gw }], routes: [{ dst }] });
    for (const address of reached) expect((await pod.run("ping", "-c1", "-W5", address)).status, address).toBe(0);
    expect((await call({ command: "CHECK", ...of, config: { ...of.config, prevResult: output } })).status).toBe(0);
    await call({ command: "DEL", ...of });
  }
  expect(await ids()).toEqual([]);
});

describe("STATUS", () => {
  const status = (plugin = "weave-net") => call({ plugin, command: "STATUS", config: network() });
  const good = { status: 0, output: undefined };
  const failed = (code: number, msg: RegExp) => ({ status: 1, output: { code, msg: expect.stringMatching(msg) } });

  test("is good where containers can come, and 51 while the TAP device is gone, which is nothing to addresses", async () => {
    expect([await status(), await status("weave-ipam")]).toEqual([good, good]);
    // The router brings an interface up again at once, but not one with another name.
    const rename = (from: string, to: string) =>
      lab.ok("h1", "sh", "-c", `while ip link set ${from} down; do ip link set ${from} name ${to}; done; true`);
    await rename("weave-tap", "away");
    await until(async () => (await status()).status === 1, { what: "the router to notice" });
    expect(await status()).toMatchObject(failed(51, /weave-tap is gone/));
    expect(await status("weave-ipam")).toEqual(good);
    await rename("away", "weave-tap");
    await until(async () => (await status()).status === 0, { what: "the router to notice" });
  });

  // The last one: h1 has left the mesh then.
  test("is 50 while the host waits to join its mesh", async () => {
    await labKill(lab.name, "h2", "router");
    const { token } = await lab.json<{ token: string }>("h1", "invite", "--address=10.99.0.2");
    await lab.ok("h1", "weave", "reset", "--force");
    lab.start("h1", "weave", "launch", "--foreground", `--join=${token}`);
    for (const plugin of ["weave-net", "weave-ipam"])
      await expect.poll(() => status(plugin), { timeout: 60_000 }).toMatchObject(failed(50, /has not joined its mesh/));
  });
});
