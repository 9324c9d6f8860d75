/** Flows are counted packet by packet on the hosts of both ends, on every path, with the policies' verdict. */

import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execPath } from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { afterAll, describe, expect, test } from "vitest";
import type { FlowsView, FlowView } from "../../api/mesh-map.ts";
import type { DatapathView, PeerView } from "../../api/status.ts";
import { type ScratchNamespace, scratchNamespace } from "../../host/scratch-namespace.ts";
import { processesOf } from "../../weave-cli/lab/host-process.ts";
import { hostNamed, readLab } from "../../weave-cli/lab/state.ts";
import { pathBecomes } from "./fast-path-lab.ts";
import { type MeshLab, meshLab, trustedUnderlay, until } from "./mesh-lab.ts";

const program = fileURLToPath(new URL("program.ts", import.meta.url));
const datagrams = 300;
const bytes = 1_000;
/** With IP's and UDP's headers. */
const packetBytes = bytes + 28;

const idOf = async (lab: MeshLab, host: string) =>
  (await lab.json<readonly PeerView[]>(host, "status", "peers")).find(({ self }) => self)?.id;

/** The flow as a host reports it, once `isWhole` is true. */
function flowTo(lab: MeshLab, host: string, address: string, port: number, isWhole: (flow: FlowView) => boolean) {
  return until(
    async () => {
      const { flows } = await lab.json<FlowsView>(host, "flows", address);
      const flow = flows.find((one) => one.to.address === address && one.port === port);
      return flow !== undefined && isWhole(flow) && flow;
    },
    { what: `${host} to tell of a flow to ${address}:${port}`, everyMs: 500 },
  );
}

const ways = [
  { path: "sleeve", words: [] },
  { path: "fast", words: [trustedUnderlay] },
  { path: "fast", words: ["--flag=--mode=routed", trustedUnderlay] },
] as const;

describe.each(ways)("by the path $path, launched with $words", ({ path, words }) => {
  const lab = meshLab({ hosts: 2, containers: 2, words });

  test.each([
    ["another host", "h2c1", ["h1", "h2"]],
    ["the same host", "h1c2", ["h1"]],
  ] as const)("each packet to a container of %s is counted once by each host that sees it", async (_, to, hosts) => {
    const address = lab.address(to);
    const port = to === "h2c1" ? 7_001 : 7_002;
    const isThere = async () => (await lab.exec("h1c1", "ping", "-c1", "-W1", address)).status === 0;
    await until(isThere, { what: `${to} to answer` });
    await pathBecomes(lab, path, ["h1", "h2"], ["h2", "h1"]);
    await lab.ok("h1c1", execPath, program, "send", address, `${port}`, `${datagrams}`, `${bytes}`);
    for (const host of hosts) {
      const flow = await flowTo(lab, host, address, port, ({ bytesOut }) => bytesOut >= datagrams * bytes);
      // The sleeve may hand over several datagrams in one piece, which then have one header.
      const isJoined = path === "sleeve" && host === "h2";
      expect(flow.packetsOut).toBeLessThanOrEqual(datagrams);
      if (!isJoined) expect([flow.packetsOut, flow.bytesOut]).toEqual([datagrams, datagrams * packetBytes]);
      expect(flow).toMatchObject({
        from: { address: lab.address("h1c1"), name: expect.stringContaining("h1c1"), host: await idOf(lab, "h1") },
        to: { name: expect.stringContaining(to), host: await idOf(lab, to.slice(0, 2)) },
        protocol: "udp",
        bytesIn: 0,
        verdict: "unjudged",
      });
    }
  });

  if (path !== "sleeve") return;
  test.each([0, 1])("a translated connection is one flow, to the real server; br_netfilter: %i", async (filters) => {
    // By its ports alone, the server would seem to be the client.
    const [server, port] = [lab.address("h2c1"), 50_000 + filters];
    const [front] = /[\d.]+/.exec(await lab.ok("h1", "weave", "expose")) ?? [];
    const nat = `table ip front {
      chain in { type nat hook prerouting priority -100; ip daddr ${front} tcp dport ${80 + filters} dnat to ${server}:${port}; }
      chain out { type nat hook postrouting priority 100; tcp dport ${port} masquerade to :2000-3000; }
    }`;
    await lab.ok("h1", "nft", nat);
    await lab.ok("h1", "sysctl", "-w", "net.ipv4.ip_forward=1", `net.bridge.bridge-nf-call-iptables=${filters}`);
    const isSwitched = async () =>
      (await lab.ok("h1", "nft", "list chain bridge weave_flows counted")).includes("counted4");
    await until(async () => (await isSwitched()) === (filters === 0), { what: "the router to notice the setting" });
    const listener = lab.start("h2c1", "sh", "-c", `echo listening; echo hello | exec busybox nc -l -p ${port}`);
    await listener.printed("listening");
    const connect = () => lab.exec("h1c1", "timeout", "3", "bash", "-c", `head -1 </dev/tcp/${front}/${80 + filters}`);
    await until(async () => (await connect()).stdout === "hello\n", { what: "an answer" });
    await flowTo(lab, "h1", server, port, ({ packetsIn }) => packetsIn > 1);
    const { flows } = await lab.json<FlowsView>("h1", "flows");
    const others = flows.filter(
      ({ protocol, port: other }) => protocol === "tcp" && (filters === 0 || other !== 50_000),
    );
    expect(others).toMatchObject([{ from: { name: expect.stringContaining("h1c1") }, to: { address: server }, port }]);
    expect(others[0]?.packetsOut).toBeGreaterThan(1);
  });

  test("the fragments of an answer are not a flow of their own", async () => {
    await lab.ok("h1", "sysctl", "-w", "net.bridge.bridge-nf-call-iptables=0");
    const isSwitched = async () =>
      (await lab.ok("h1", "nft", "list chain bridge weave_flows counted")).includes("counted4");
    await until(isSwitched, { what: "the router to notice the setting" });
    const server = lab.address("h1c2");
    const pings = async () =>
      (await lab.json<FlowsView>("h1", "flows", server)).flows.filter(({ protocol }) => protocol === "icmp");
    await lab.ok("h1c1", "ping", "-c3", "-i0.1", "-s60000", server);
    await until(async () => (await pings()).some(({ bytesIn }) => bytesIn > 3_000), { what: "the large answers" });
    expect((await pings()).map(({ to }) => to.address)).toEqual([server]);
  });
});

describe("more packets than are all counted", () => {
  const lab = meshLab({ hosts: 1, containers: 2 });

  test("are estimated from those of a part of the time", async () => {
    const address = lab.address("h1c2");
    const server = lab.start("h1c2", "iperf3", "--server", "--one-off", "--forceflush");
    await server.printed("listening");
    const flood = ["--udp", "--bitrate=0", "--length=64", "--time=10", "--json"];
    const { end } = JSON.parse(await lab.ok("h1c1", "iperf3", `--client=${address}`, ...flood)) as {
      readonly end: { readonly sum: { readonly packets: number } };
    };
    const isOver = ({ protocol, lastMs }: FlowView) => protocol === "udp" && lastMs > 3_000;
    const { packetsOut } = await flowTo(lab, "h1", address, 5_201, isOver);
    // Four samples of a sender that others disturb: to be wrong by the sampling itself would be by a factor of ten.
    expect(packetsOut / end.sum.packets).toBeGreaterThan(0.4);
    expect(packetsOut / end.sum.packets).toBeLessThan(2.5);
  });
});

describe("with policies", () => {
  const lab = meshLab({ hosts: 2, containers: 0 });
  const made: ScratchNamespace[] = [];
  let folder = "";
  afterAll(async () => {
    for (const namespace of made) await namespace[Symbol.asyncDispose]();
    await rm(folder, { recursive: true, force: true });
  });

  const attach = async (host: string, app: string) => {
    const namespace = await scratchNamespace(app);
    made.push(namespace);
    return {
      namespace,
      address: (
        await lab.ok(host, "weave", "attach", "--label", `app=${app}`, "--namespace", "default", namespace.path)
      ).trim(),
    };
  };

  test("what was tried in vain is there, and says so", async () => {
    const [db, web, other] = [await attach("h2", "db"), await attach("h1", "web"), await attach("h1", "other")];
    folder = await mkdtemp(join(tmpdir(), "weave-flows-"));
    const policy = {
      apiVersion: "networking.k8s.io/v1",
      kind: "NetworkPolicy",
      metadata: { name: "db", namespace: "default" },
      spec: {
        podSelector: { matchLabels: { app: "db" } },
        ingress: [{ from: [{ podSelector: { matchLabels: { app: "web" } } }] }],
      },
    };
    await writeFile(join(folder, "db.yaml"), JSON.stringify(policy));
    await lab.ok("h1", "weave", "policy", "apply", folder);
    const hasPolicy = async () => (await lab.ok("h2", "weave", "policy", "ls")).includes("db");
    await until(hasPolicy, { what: "h2 to get the policy" });
    const ping = async ({ namespace }: typeof db) =>
      (await namespace.run("ping", "-c1", "-W1", db.address)).status === 0;
    await until(async () => !(await ping(other)) && (await ping(web)), { what: "the policy to hold" });
    for (const host of ["h1", "h2"]) {
      const { flows } = await lab.json<FlowsView>(host, "flows");
      const verdicts = flows
        .filter(({ protocol, to }) => protocol === "icmp" && to.address === db.address)
        .map(({ from, verdict, policies }) => [from.address, verdict, ...policies].join(" "));
      const expected = [`${web.address} allowed default/db`, `${other.address} denied default/db`];
      expect(verdicts).toEqual(expect.arrayContaining(expected));
    }
    expect(await lab.ok("h1", "weave", "flows")).toMatch(/FROM .* POLICY\n[\s\S]*denied by default\/db/);

    // The count outlasts the rules, which go with the last policy.
    const dropped = async () => (await lab.json<DatapathView>("h2", "status", "datapath")).drops["policy_ingress"];
    const before = await until(dropped, { what: "the drop to be counted" });
    await lab.ok("h1", "weave", "policy", "rm", "default/db");
    await until(() => ping(other), { what: "the policy to end" });
    await sleep(1_100);
    expect(await dropped()).toBeGreaterThanOrEqual(before);
    expect(await lab.ok("h2", "weave", "status", "datapath")).toMatch(/^\d+ +policy_ingress +a policy/m);
    expect(await lab.ok("h2", "weave", "flows")).toContain("denied by default/db");
  });

  test("the drops of the gate's programs and of a full TAP queue are counted", async () => {
    const [sender, receiver] = [await attach("h1", "sender"), await attach("h2", "receiver")];
    const ping = (...words: string[]) => sender.namespace.run("ping", "-q", "-W1", ...words, receiver.address);
    await until(async () => (await ping("-c1")).status === 0, { what: "an answer" });
    const drops = async () => (await lab.json<DatapathView>("h1", "status", "datapath")).drops;
    const [datapath] = await processesOf(hostNamed(await readLab(lab.name), "h1"), "datapath");
    const burst = `exec 3>/dev/udp/${receiver.address}/9; for _ in {1..2000}; do echo >&3; done`;
    process.kill(datapath!.pid, "SIGSTOP");
    await sender.namespace.run("bash", "-c", burst).finally(() => process.kill(datapath!.pid, "SIGCONT"));
    await sender.namespace.run(
      "ip",
      "neighbour",
      "replace",
      receiver.address,
      "lladdr",
      "01:80:c2:00:00:0e",
      "dev",
      "ethwe",
    );
    await ping("-c3", "-i0.01");
    await expect.poll(async () => (await drops())["local_only"], { timeout: 10_000 }).toBe(3);
    expect((await drops())["tap_queue"]).toBeGreaterThan(400);
  });
});
