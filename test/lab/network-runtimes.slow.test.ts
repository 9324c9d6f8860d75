/** Separate networks as CNI runtimes, netavark and DNS clients use them. docker.test.ts and compose.test.ts have Docker. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import type { ContainerView } from "../../api/containers.ts";
import { numberOf } from "../../features/networks/network.ts";
import { linkLocalAddress } from "../../host/bridge.ts";
import { bridgeOf } from "../../host/network-devices.ts";
import type { ScratchNamespace } from "../../host/scratch-namespace.ts";
import { blocksOf } from "../markdown.ts";
import { cniGround, network as defaultConfig } from "./cni-ground.ts";
import { meshLab, until } from "./mesh-lab.ts";
import { container, netavarkCaller, network as podmanNetwork } from "./netavark-calls.ts";

const lab = meshLab({ hosts: 2 });
const { call, newPod, ids } = cniGround(lab);
const netavark = netavarkCaller(lab);

const succeeds = (pod: ScratchNamespace, script: string) =>
  pod.run("sh", "-c", `${script} >/dev/null 2>&1; echo $?`).then(({ stdout }) => stdout === "0\n");
const reaches = (pod: ScratchNamespace, address: string) => succeeds(pod, `ping -c1 -w30 ${address}`);
const misses = async (pod: ScratchNamespace, address: string) => !(await succeeds(pod, `ping -c1 -W1 ${address}`));
const dig = async (pod: ScratchNamespace, ...words: string[]) =>
  (await pod.run("dig", "+short", "+time=10", `@${linkLocalAddress}`, ...words)).stdout.trim();
const lookUp = (pod: ScratchNamespace, name: string) => dig(pod, `${name}.weave.internal`);

/** Returns the address when both hosts know the name. */
async function attach(host: string, pod: ScratchNamespace, network: string, name: string, ...words: string[]) {
  await lab.ok(host, "weave", "network", "create", network);
  const address = (
    await lab.ok(host, "weave", "attach", "--network", network, "--name", name, ...words, pod.path)
  ).trim();
  for (const one of ["h1", "h2"]) {
    const isKnown = async () =>
      (await lab.client(one).call("GET /v1/names")).names.some(({ addresses }) => addresses.includes(address));
    await until(isKnown, { what: `${one} to know ${name}` });
  }
  return address;
}

test("a container finds the names of its networks, with the addresses on them", async () => {
  const [red, blue, both, client] = [await newPod(), await newPod(), await newPod(), await newPod()];
  const [redDb, blueDb] = [await attach("h2", red, "red", "db"), await attach("h2", blue, "blue", "db")];
  await attach("h1", client, "red", "client");
  const bothRed = await attach("h1", both, "red", "api");
  const bothBlue = await attach("h1", both, "blue", "api", "--interface", "ethwe1");

  expect([await lookUp(client, "db"), await dig(client, "+tcp", "db"), await lookUp(blue, "db")]).toEqual([
    redDb,
    redDb,
    blueDb,
  ]);
  expect([await lookUp(red, "api"), await lookUp(blue, "api")]).toEqual([bothRed, bothBlue]);
  expect([await lookUp(blue, "client"), await lookUp(client, "h2c1")]).toEqual(["", ""]);
  expect(await dig(client, "-x", redDb)).toBe("db.weave.internal.");
  const fromDefault = (name: string) =>
    lab.ok("h1c1", "dig", "+short", `@${linkLocalAddress}`, `${name}.weave.internal`);
  expect([await fromDefault("db"), await fromDefault("h2c1")]).toEqual(["", `${lab.address("h2c1")}\n`]);

  // It asks from its interface on red, but blue is first in the alphabet.
  await lab.ok("h2", "weave", "dns-add", blue.path, "--name", "cache");
  await until(async () => (await lookUp(both, "cache")) === blueDb, { what: "the added name" });
  expect([await lookUp(both, "db"), await lookUp(both, "client")]).toEqual([blueDb, await lookUp(client, "client")]);
  expect(await lookUp(client, "cache")).toBe("");
  expect(await lab.ok("h1", "weave", "dns-lookup", "db", "--network", "blue")).toMatch(new RegExp(`^${blueDb}\n$`));
  expect(await lab.ok("h1", "weave", "status", "dns")).toMatch(new RegExp(`^db +blue +${blueDb} `, "m"));
});

test("a container of a separate network reaches nothing of its host but DNS", async () => {
  const pod = await newPod();
  await attach("h1", pod, "red", "curious");
  const hostAddress = "10.99.0.1";
  await pod.run("ip", "route", "add", "default", "via", linkLocalAddress);
  expect(await lookUp(pod, "curious")).not.toBe("");
  expect(await lab.ok("h1", "ip", "address")).toContain(`inet ${hostAddress}/`);
  expect(await Promise.all([misses(pod, linkLocalAddress), misses(pod, hostAddress)])).toEqual([true, true]);
});

test("a container on Docker's bridge cannot make the DNS server send into a network", async () => {
  const [victim, forger] = [await newPod(), await newPod()];
  const address = await attach("h1", victim, "red", "victim");
  const outside = `ip link add docker9 type veth peer name eth0 netns ${forger.path}
    ip address add 172.31.0.1/24 dev docker9; ip link set docker9 up; sysctl -w net.ipv4.conf.docker9.rp_filter=2`;
  const inside = `ip address add 172.31.0.2/24 dev eth0; ip address add ${address}/32 dev eth0
    ip link set eth0 up; ip route add default via 172.31.0.1`;
  await lab.ok("h1", "sh", "-ec", outside);
  await forger.run("sh", "-ec", inside);
  const far = lab.address("h2c1");
  expect(await lookUp(forger, "h2c1")).toBe(far);
  await dig(forger, "-b", address, "+time=1", "+tries=1", "victim.weave.internal");
  // These answers come later by the same ways.
  expect([await lookUp(forger, "h2c1"), await lookUp(victim, "victim")]).toEqual([far, address]);
  expect((await victim.run("nstat", "-asz", "UdpNoPorts")).stdout).toMatch(/UdpNoPorts +0 /);
  await lab.ok("h1", "ip", "link", "del", "docker9");
});

test("a bridge that another program took down does not affect the default network", async () => {
  await lab.ok("h1", "ip", "link", "set", bridgeOf(numberOf("blue")), "down");
  // This makes the router add the routes of its DNS server again.
  await lab.ok("h1", "weave", "hide");
  const pod = await newPod();
  await lab.ok("h1", "weave", "attach", pod.path);
  expect(await lookUp(pod, "h2c1")).toBe(lab.address("h2c1"));
  await lab.ok("h1", "weave", "detach", pod.path);
});

test("CNI: the guide's network is a second interface without a default route; CHECK, DEL and GC", async () => {
  const guide = blocksOf(readFileSync(new URL("../../docs/reference/cni.md", import.meta.url), "utf8"));
  const config = {
    ...JSON.parse(guide.find(({ text }) => text.includes('"network"'))?.text ?? ""),
    cniVersion: "1.1.0",
  };
  const [pod, far] = [await newPod(), await newPod()];
  const first = { container: "pod", netns: pod.path, config: defaultConfig({ isDefaultGateway: true }) };
  const second = { ...first, interface: "net1", config };
  await call({ ...first, command: "ADD" });
  const { output: prevResult } = await call({ ...second, command: "ADD" });
  expect(prevResult?.interfaces?.[0]?.name).toBe(bridgeOf(numberOf("cameras")));
  expect((await pod.run("ip", "route", "show", "default")).stdout).toMatch(/^default via \S+ dev eth0 [^\n]*\n$/);

  const camera = await attach("h2", far, "cameras", "camera");
  expect([await reaches(pod, camera), await reaches(pod, lab.address("h2c1"))]).toEqual([true, true]);
  expect([await lookUp(pod, "camera"), await lookUp(pod, "h2c1")]).toEqual([camera, lab.address("h2c1")]);
  expect((await lab.exec("h1c1", "ping", "-c1", "-W1", camera)).status).toBe(1);

  const check = (more: object) => call({ ...second, command: "CHECK", config: { ...config, prevResult, ...more } });
  expect((await check({})).status).toBe(0);
  expect((await check({ network: "other" })).output?.msg).toContain("not on the network other");
  const add = (more: object) => call({ ...second, command: "ADD", interface: "net2", config: { ...config, ...more } });
  expect((await add({ network: "a b" })).output).toMatchObject({ code: 7 });
  expect((await add({ ipam: { subnet: "10.47.255.0/24" } })).output?.msg).toContain("it exists with the subnet");

  const interfaces = async () =>
    (await lab.json<ContainerView[]>("h1", "ps")).filter(({ id }) => id === "pod").map((one) => one.interface);
  await add({});
  await call({ ...second, command: "DEL" });
  expect(await interfaces()).toEqual(["eth0", "net2"]);
  await call({ command: "GC", config: { ...config, "cni.dev/valid-attachments": [] } });
  expect(await interfaces()).toEqual(["eth0"]);
  expect(await lab.ok("h1", "ip", "link")).not.toContain(bridgeOf(numberOf("cameras")));
  await call({ ...first, command: "DEL" });
  expect(await ids()).not.toContain("pod");
});

test("podman: a network's name is a separate network, whose gateway does not lead to the default one", async () => {
  const [pod, far] = [await newPod(), await newPod()];
  const network = await netavark(["create"], { ...podmanNetwork, name: "shop" });
  const db = await attach("h2", far, "shop", "db");
  const status = await netavark(["setup", pod.path], container("a", {}, { network }));
  expect(await lookUp(pod, "db")).toBe(db);
  const { ipnet, gateway = "" } = status?.interfaces?.eth0.subnets[0] ?? { ipnet: "" };
  await until(async () => (await lookUp(far, "www")) === ipnet.split("/")[0], { what: "the alias" });
  expect([await reaches(pod, db), await reaches(pod, gateway), await reaches(pod, "10.99.0.2")]).toEqual([
    true,
    true,
    true,
  ]);
  // The CNI test made this host a gateway of the default network too.
  expect(await misses(pod, lab.address("h1c1"))).toBe(true);

  await netavark(["teardown", pod.path], container("a", {}, { network }));
  const alias = await netavark(["create"], {
    ...podmanNetwork,
    name: "inner",
    internal: true,
    options: { network: "shop" },
  });
  await netavark(["setup", pod.path], container("b", {}, { network: alias }));
  expect([await lookUp(pod, "db"), await reaches(pod, db)]).toEqual([db, true]);
});
