/** Flows are counted packet by packet on the hosts of both ends, on every path. */
import { execPath } from "node:process";
import { fileURLToPath } from "node:url";
import { describe, expect, test } from "vitest";
import type { FlowsView, FlowView } from "../../../api/mesh-map.ts";
import { containerLab, soon } from "../support/container-lab.ts";
import { pathBecomes } from "../support/datapath/fast-path-lab.ts";
import { type MeshLab, meshLab, trustedUnderlay, until } from "../support/mesh-lab.ts";

const program = fileURLToPath(new URL("../support/traffic/program.ts", import.meta.url));
const datagrams = 300;
const bytes = 1_000;
/** With IP's and UDP's headers. */
const packetBytes = bytes + 28;

const idOf = async (lab: MeshLab, host: string) => (await lab.client(host).call("GET /v1/status")).router.id;
const flowsOf = async (lab: MeshLab, host: string, address: string) =>
  (await lab.client(host).call("GET /v1/flows", { ends: [address] })).flows;

/** The flow as a host reports it, once `isWhole` is true. */
function flowTo(lab: MeshLab, host: string, address: string, port: number, isWhole: (flow: FlowView) => boolean) {
  return until(
    async () => {
      const flows = await flowsOf(lab, host, address);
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
        verdict: "allowed",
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
      (await lab.ok("h1", "nft", "list chain bridge weave flows.counted")).includes("counted4");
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

  test("later fragments are not a flow of their own", async () => {
    await lab.ok("h1", "sysctl", "-w", "net.bridge.bridge-nf-call-iptables=0");
    const isSwitched = async () =>
      (await lab.ok("h1", "nft", "list chain bridge weave flows.counted")).includes("counted4");
    await until(isSwitched, { what: "the router to notice the setting" });
    const server = lab.address("h1c2");
    const pings = async () => (await flowsOf(lab, "h1", server)).filter(({ protocol }) => protocol === "icmp");
    await lab.ok("h1c1", "ping", "-c3", "-i0.1", "-s60000", server);
    await until(async () => (await pings()).some(({ bytesIn }) => bytesIn > 3_000), { what: "the large answers" });
    expect((await pings()).map(({ to }) => to.address)).toEqual([server]);

    const send = "import socket, sys; socket.socket(type=socket.SOCK_DGRAM).sendto(b'A' * 5000, (sys.argv[1], 7003))";
    await lab.ok("h1c1", "python3", "-c", send, server);
    await flowTo(lab, "h1", server, 7_003, () => true);
    expect((await flowsOf(lab, "h1", server)).map(({ port }) => port)).not.toContain(0x4141);
  });

  test("a list that has no room for a small flow says so, and a search finds the flow", async () => {
    const [busy, quiet] = [lab.address("h1c2"), lab.address("h2c2")];
    const script = `for port in {2001..3100}; do echo more >/dev/udp/${busy}/$port; done; echo >/dev/udp/${quiet}/9`;
    await lab.ok("h1c1", "bash", "-c", script);
    await flowTo(lab, "h1", quiet, 9, () => true);
    expect(await lab.ok("h1", "weave", "flows")).toMatch(/^1\d\d more connections with less traffic are not shown/m);
    expect(await lab.ok("h1", "weave", "flows", "nobody")).toContain('no connections that match "nobody"');
  });
});

describe("under a flood", () => {
  const lab = containerLab({ hosts: 2, containers: 2 });

  test("packets are estimated from those of a part of the time, but each connection is recorded", async () => {
    const address = lab.address("h1c2");
    const server = lab.start("h1c2", "iperf3", "--server", "--one-off", "--forceflush");
    await server.printed("listening");
    const rare = [21, 22, 23, 24, 25];
    const connecting = lab.sh(
      "h1c1",
      `sleep 5; for port in ${rare.join(" ")}; do busybox nc ${address} $port || sleep 0.3; done`,
    );
    const flood = ["--udp", "--bitrate=0", "--length=64", "--time=10", "--json"];
    const { end } = JSON.parse(await lab.ok("h1c1", "iperf3", `--client=${address}`, ...flood)) as {
      readonly end: { readonly sum: { readonly packets: number } };
    };
    const isOver = ({ protocol, lastMs }: FlowView) => protocol === "udp" && lastMs > 3_000;
    const { packetsOut } = await flowTo(lab, "h1", address, 5_201, isOver);
    // Four samples of a sender that others disturb: to be wrong by the sampling itself would be by a factor of ten.
    expect(packetsOut / end.sum.packets).toBeGreaterThan(0.4);
    expect(packetsOut / end.sum.packets).toBeLessThan(2.5);
    await connecting;
    const { hosts } = await lab.client("h1").call("GET /v1/flows/week", {});
    expect(hosts[0]?.flows.map(({ port }) => port)).toEqual(expect.arrayContaining(rare));
  });

  test("the drops of the gate's programs and of a full TAP queue are counted", async () => {
    const address = lab.address("h2c1");
    await lab.reaches("h1c1", address);
    const drops = async () => (await lab.client("h1").call("GET /v1/status")).datapath.drops;
    await lab.signal("h1", "SIGSTOP", "datapath");
    const burst = `bash -c 'exec 3>/dev/udp/${address}/9; for _ in {1..2000}; do echo >&3; done'`;
    try {
      await lab.attempt("h1c1", burst);
    } finally {
      await lab.signal("h1", "SIGCONT", "datapath");
    }
    await lab.attempt(
      "h1c1",
      `ip neighbour replace ${address} lladdr 01:80:c2:00:00:0e dev ethwe; ping -c3 -i0.01 -W1 ${address}`,
    );
    await soon(async () => (await drops())["local_only"]).toBe(3);
    expect((await drops())["tap_queue"]).toBeGreaterThan(400);
  });
});
