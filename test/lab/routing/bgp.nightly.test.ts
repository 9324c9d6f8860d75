/** The two setups of docs/guides/bgp.md, with its files and a real bird on the hosts and on the upstream router. */
import { spawn } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { formatIpv4, parseIpv4 } from "../../../base/address.ts";
import { linkLocalAddress } from "../../../host/devices/bridge.ts";
import { netnsOfName } from "../../../host/netns.ts";
import { run } from "../../../host/run.ts";
import { type ScratchNamespace, scratchNamespace } from "../../../host/testing/scratch-namespace.ts";
import { ipBatch } from "../../../weave-cli/lab/ip-batch.ts";
import { labKill } from "../../../weave-cli/lab/power.ts";
import { blocksOf } from "../../markdown.ts";
import { approveRoute } from "../support/admin.ts";
import { addressOf, netnsOf } from "../support/datapath/fast-path-lab.ts";
import { type LabProgram, type MeshLab, meshLab, programOf, trustedUnderlay, until } from "../support/mesh-lab.ts";
import { addressServer, machine, siteAddressOf, siteOf } from "../support/topologies/site.ts";
import { unpacked } from "../support/unpacked.ts";

const bird = join(unpacked, "usr/sbin/bird");
const birdc = join(unpacked, "usr/sbin/birdc");
const guide = readFileSync(new URL("../../../docs/guides/bgp.md", import.meta.url), "utf8");
const network = "192.168.9.0/24";
const client = "192.168.9.7";

/** The guide's first block of code with this text. */
function block(text: string): string {
  const found = blocksOf(guide).find((one) => one.text.includes(text))?.text;
  if (found === undefined) throw new Error(`docs/guides/bgp.md has no block with ${text}`);
  return found;
}

/** The site's machine is the upstream router, and a client is behind it. `hosts` follow the guide. */
function upstreamOf(lab: MeshLab, hosts: readonly string[]) {
  const site = siteOf(lab);
  const birds: LabProgram[] = [];
  let directory = "";
  let behind: ScratchNamespace;

  const socketOf = (name: string) => join(directory, name, "socket");
  const moved = (text: string, name: string) =>
    text.replaceAll("/etc/bird", join(directory, name)).replace("birdc", `${birdc} -s ${socketOf(name)}`);
  const runScript = (host: string) => lab.exec(host, "sh", "-c", moved(block("#!/bin/sh"), host));

  async function startBird(name: string, netns: string, configuration: string): Promise<void> {
    const file = join(directory, name, "bird.conf");
    await writeFile(file, moved(configuration, name));
    await run(bird, ["-p", "-c", file]);
    birds.push(programOf(spawn("nsenter", [`--net=${netns}`, bird, "-f", "-c", file, "-s", socketOf(name)]), "bird"));
    await until(async () => existsSync(socketOf(name)), { what: `bird on ${name}` });
  }

  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), "weave-bgp-"));
    for (const name of ["upstream", ...hosts]) await mkdir(join(directory, name));
    behind = await scratchNamespace("behind");
    const link = `link add behind type veth peer name eth0 netns ${behind.name}`;
    await ipBatch([link, "address add 192.168.9.1/24 dev behind", "link set dev behind up"], site.netns());
    const way = "route add default via 192.168.9.1";
    await ipBatch([`address add ${client}/24 dev eth0`, "link set dev eth0 up", way], behind.path);
    const settings = ["net.ipv4.ip_forward=1", "net.ipv4.conf.all.rp_filter=2"];
    await run("sysctl", ["-q", "-w", ...settings], { netns: site.netns() });
    await startBird("upstream", site.netns(), block("protocol bgp hosts"));
    // Before the first route. A router would add its exceptions to a later firewall only within 20 seconds.
    for (const host of hosts) await site.addDockersFirewall(host);
    for (const host of hosts) {
      await site.connect(host);
      await lab.ok(host, "ip", "route", "add", network, "via", machine);
      await lab.ok(host, "sh", "-c", block("weave route add"));
      await approveRoute(lab, host, network);
      await runScript(host);
      await startBird(
        host,
        netnsOf(lab, host),
        block("protocol bgp upstream").replace("192.168.5.2", siteAddressOf(host)),
      );
    }
  });
  afterAll(async () => {
    await Promise.all(birds.map((one) => one.stop("SIGKILL")));
    await behind[Symbol.asyncDispose]();
    await rm(directory, { recursive: true, force: true });
  });

  const seenAs = async (target: string) =>
    (await behind.run("curl", "-s", "--noproxy", "*", "--connect-timeout", "0.5", "-m", "5", `http://${target}/`))
      .stdout;

  return {
    site,
    runScript,
    seenAs,
    birdc: (host: string, ...words: string[]) => run(birdc, ["-s", socketOf(host), ...words]),
    /** Without a goodbye to its neighbour. */
    killBird: (host: string) => birds[1 + hosts.indexOf(host)]?.stop("SIGKILL"),
    /** Waits until the container answers the client, and sees its own address. */
    reaches: (target: string) =>
      until(async () => (await seenAs(target)) === client, { what: `${target} to answer the client` }),
    /** Waits until the upstream router's kernel sends packets for `target` to exactly these hosts. */
    routesVia: (target: string, ...wanted: string[]) =>
      until(
        async () => {
          const asked = ["route", "get", "fibmatch", target];
          const { stdout } = await run("ip", asked, { netns: site.netns(), acceptStatus: [0, 2] });
          const hops = Array.from(stdout.matchAll(/via (\S+)/g), ([, hop = ""]) => hop);
          return hops.toSorted().join() === wanted.map(siteAddressOf).join();
        },
        { what: `a route to ${target} via ${wanted.join(" and ")}` },
      ),
  };
}

/** `sender` pings the container through the gateway's underlay interface, with an address of the two-way network. */
async function expectForgeryDropped(lab: MeshLab, sender: string, gateway: string, container: string): Promise<void> {
  const forged = "192.168.9.66";
  const target = lab.address(container);
  const received = async () =>
    Number(/IcmpInEchos +(\d+)/.exec(await lab.ok(container, "nstat", "-asz", "IcmpInEchos"))?.[1]);
  const before = await received();
  await lab.ok(gateway, "sysctl", "-w", "net.ipv4.conf.all.rp_filter=2");
  await lab.ok(
    sender,
    "sh",
    "-c",
    `ip address add ${forged}/32 dev lo && ip rule add pref 1 from ${forged} lookup 9 && ip route add ${target} via ${addressOf(lab, gateway)} table 9`,
  );
  await lab.exec(sender, "ping", "-c", "2", "-i", "0.1", "-W", "0.5", "-I", forged, target);
  expect(await received()).toBe(before);
}

/** Attaches the host's container as in the guide, and starts a server in it. */
async function serve(lab: MeshLab, host: string, ...addresses: string[]): Promise<void> {
  const { name = "", netns = "" } = lab.containers().find((one) => one.name === `${host}c1`) ?? {};
  await lab.ok(
    host,
    "sh",
    "-c",
    block("weave attach").replace(" web", ` ${addresses.join(" ")} ${netnsOfName(netns)}`),
  );
  if (addresses.length === 0) await lab.start(name, process.execPath, "-e", addressServer, "80").printed("listening");
}

describe("a bridged mesh behind two hosts", () => {
  const lab = meshLab({ hosts: 3 });
  const upstream = upstreamOf(lab, ["h2", "h3"]);

  test("lets a machine behind the router reach a container, on asymmetric paths, and after a host died", async () => {
    const container = lab.address("h1c1");
    await serve(lab, "h1");
    await upstream.routesVia(container, "h2", "h3");
    await upstream.reaches(container);
    await expectForgeryDropped(lab, "h3", "h2", "h1c1");

    // Requests arrive through the standby, and replies leave through the gateway.
    const [gateway = "", standby = ""] = await until(
      async () => {
        const { routes } = await lab.client("h1").call("GET /v1/routes");
        return routes.map(({ state }) => state).join() === "active,standby" && routes.map(({ host }) => host.name);
      },
      { what: "a gateway and a standby" },
    );
    await upstream.birdc(gateway, "disable", "upstream");
    await upstream.routesVia(container, standby);
    await upstream.reaches(container);
    await upstream.birdc(gateway, "enable", "upstream");
    await upstream.routesVia(container, "h2", "h3");

    const died = performance.now();
    await lab.ok(gateway, "ip", "link", "set", "dev", "site", "down");
    await Promise.all([upstream.killBird(gateway), labKill(lab.name, gateway, "host")]);
    const since = () => Math.round(performance.now() - died);
    const killed = since();
    await upstream.routesVia(container, standby);
    const rerouted = since();
    await upstream.reaches(container);
    console.log(`host dead after ${killed} ms, BGP route changed after ${rerouted} ms, answer after ${since()} ms`);
  });
});

describe("each host of a routed mesh with its own blocks", () => {
  const lab = meshLab({ hosts: 2, words: ["--flag=--mode=routed", trustedUnderlay] });
  const upstream = upstreamOf(lab, ["h1", "h2"]);

  test("sends packets directly to each container's host, also after an address moved", async () => {
    for (const host of ["h1", "h2"]) {
      await serve(lab, host);
      await upstream.runScript(host);
      await upstream.routesVia(lab.address(`${host}c1`), host);
      await upstream.reaches(lab.address(`${host}c1`));
    }

    await expectForgeryDropped(lab, "h2", "h1", "h1c1");

    const moved = formatIpv4((parseIpv4(lab.address("h1c1")) ?? 0) + 1_000);
    await upstream.routesVia(moved, "h1");
    await serve(lab, "h2", `${moved}/13`);
    for (const host of ["h1", "h2"]) await upstream.runScript(host);
    await upstream.routesVia(moved, "h2");
    await upstream.reaches(moved);
  });

  test("lets containers out to an announced network with their own address, but not to control ports", async () => {
    await lab.client("h1").call("PUT /v1/routes", { network: `${machine}/32`, twoWay: true });
    await lab.ok("h1c1", "ip", "route", "add", machine, "via", linkLocalAddress);
    await upstream.site.becomes("h1c1", machine, lab.address("h1c1"));
    expect(await upstream.site.seenAs("h1c1", `${machine}:6783`)).toBeUndefined();
    await lab.client("h1").call("DELETE /v1/routes", { network: `${machine}/32` });
  });

  test("refuses a masqueraded route, and closes the mesh when the route is removed", async () => {
    await expect(lab.client("h1").call("PUT /v1/routes", { network: "default" })).rejects.toThrow("--two-way");
    await lab.ok("h1", "weave", "route", "rm", network);
    expect(await upstream.seenAs(lab.address("h1c1"))).toBe("");
    await upstream.runScript("h1");
    await upstream.routesVia(lab.address("h1c1"));
  });
});
