/**
 * podman's plugin, called as netavark calls it: the real executable, a real router and real namespaces.
 * podman.test.ts has podman 5 itself.
 */
import { expect, test } from "vitest";
import { type ScratchNamespace, scratchNamespace } from "../../host/scratch-namespace.ts";
import { meshLab, until } from "./mesh-lab.ts";
import { container, netavarkCaller, network } from "./netavark-calls.ts";

const lab = meshLab({ hosts: 1 });
const plugin = netavarkCaller(lab);
/** A folder that has the endpoint table, and no socket. */
const withoutRouter = ["WEAVE_RUN_DIR=/run/weave/stopped"];

const hasInterface = async (pod: ScratchNamespace) => (await pod.run("ip", "-o", "link")).stdout.includes("eth0");
/** Those with an address. A stopped container keeps its names without one. */
async function namesOf(digit: string): Promise<readonly string[]> {
  const { names } = await lab.client("h1").call("GET /v1/names");
  return names
    .filter(({ owner, addresses }) => owner === digit.repeat(64) && addresses.length > 0)
    .map(({ name }) => name);
}

test("info and create", async () => {
  expect(await plugin(["info"], {})).toMatchObject({ api_version: "1.0.0" });
  const create = (subnet: string) => plugin(["create"], { ...network, subnets: [{ subnet }] });
  expect(await create("10.35.0.0/16")).toMatchObject({
    ...network,
    options: { network: "mesh", subnet: "10.35.0.0/16" },
  });
  expect((await create("10.32.0.0/11"))?.error).toContain("the mesh's range 10.32.0.0/12");
});

test("setup gives addresses, a default route and names, and teardown takes them away", async () => {
  await using pod = await scratchNamespace("pod");
  const web = container("a", { static_ips: ["10.32.7.7"], static_mac: "02:00:00:00:07:07" });
  const status = await plugin(["setup", pod.path], web);
  expect(status).toMatchObject({
    interfaces: { eth0: { mac_address: "02:00:00:00:07:07", subnets: [{ ipnet: "10.32.7.7/12" }] } },
    dns_search_domains: ["weave.internal"],
  });
  const gateway = status?.interfaces?.eth0.subnets[0]?.gateway;
  expect((await pod.run("ip", "route")).stdout).toContain(`default via ${gateway} `);
  await pod.run("ping", "-c1", "-w30", lab.address("h1c1"));
  const server = status?.dns_server_ips?.[0] ?? "";
  const lookUp = () => pod.run("sh", "-c", `busybox nslookup -type=a www.weave.internal ${server} || true`);
  await until(async () => (await lookUp()).stdout.includes("10.32.7.7"), { what: "the alias to resolve" });
  expect(await namesOf("a")).toEqual(["aaaaaaaaaaaa.weave.internal", "web.weave.internal", "www.weave.internal"]);

  for (const _repeat of [1, 2]) expect(await plugin(["teardown", pod.path], web)).toBeUndefined();
  expect([await hasInterface(pod), await namesOf("a")]).toEqual([false, []]);
});

test("only an internal network accepts published ports, and a refused container gets nothing", async () => {
  await using pod = await scratchNamespace("pod");
  const setUp = (input: object) => plugin(["setup", pod.path], input);
  const ports = { port_mappings: [{ container_port: 80, host_ip: "", host_port: 8080, protocol: "tcp", range: 1 }] };
  expect((await setUp(container("b", {}, ports)))?.error).toContain("--internal");
  expect((await setUp(container("b", { static_ips: ["fd00::7"] })))?.error).toContain("--ip6");
  expect((await setUp(container("b", { static_ips: ["192.0.2.7"] })))?.error).toContain("10.32.0.0/12");
  expect(await hasInterface(pod)).toBe(false);

  const internal = { ...ports, network: { ...network, internal: true, dns_enabled: false } };
  expect(Object.keys((await setUp(container("b", {}, internal))) ?? {})).toEqual(["interfaces"]);
  expect((await pod.run("ip", "route")).stdout).not.toContain("default");
  expect(await namesOf("b")).toEqual([]);
});

test("a container ends without a router, and only then its address is free for the next", async () => {
  await using first = await scratchNamespace("pod");
  await using second = await scratchNamespace("pod");
  await lab.ok("h1", "sh", "-c", "mkdir /run/weave/stopped && ln -s ../endpoints /run/weave/stopped");
  const fixed = { static_ips: ["10.32.8.8"] };
  await plugin(["setup", first.path], container("c", fixed));
  const next = (environment?: readonly string[]) => plugin(["setup", second.path], container("d", fixed), environment);
  expect((await next())?.error).toContain("10.32.8.8");
  expect((await next(withoutRouter))?.error).toMatch(/no router answers.*weave launch/);
  expect((await next(["_CONTAINERS_ROOTLESS_UID=1000"]))?.error).toContain("rootless");

  expect(await plugin(["teardown", first.path], container("c", fixed), withoutRouter)).toBeUndefined();
  expect(await hasInterface(first)).toBe(false);
  expect((await next())?.interfaces?.eth0.subnets[0]?.ipnet).toBe("10.32.8.8/12");
});
