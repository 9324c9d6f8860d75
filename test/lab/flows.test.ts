/** Flows are counted packet by packet on the hosts of both ends, on every path, with the policies' verdict. */
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execPath } from "node:process";
import { fileURLToPath } from "node:url";
import { afterAll, describe, expect, test } from "vitest";
import type { FlowsView, FlowView } from "../../api/mesh-map.ts";
import type { PeerView } from "../../api/status.ts";
import { type ScratchNamespace, scratchNamespace } from "../../host/scratch-namespace.ts";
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
    const ping = async ({ namespace }: typeof db) =>
      (await namespace.run("ping", "-c1", "-W1", db.address)).status === 0;
    await until(async () => (await ping(web)) && !(await ping(other)), { what: "the policy to hold" });
    for (const host of ["h1", "h2"]) {
      const { flows } = await lab.json<FlowsView>(host, "flows");
      const verdicts = flows
        .filter(({ protocol, to }) => protocol === "icmp" && to.address === db.address)
        .map(({ from, verdict }) => [from.address, verdict]);
      expect(new Map(verdicts as [string, string][])).toEqual(
        new Map([
          [web.address, "allowed"],
          [other.address, "denied"],
        ]),
      );
    }
    expect(await lab.ok("h1", "weave", "flows")).toMatch(/FROM .* POLICY\n[\s\S]*denied/);

    const ofWeb = async () =>
      (await lab.json<FlowsView>("h2", "flows")).flows.find(({ from }) => from.address === web.address);
    const name = (await ofWeb())?.from.name;
    await lab.ok("h1", "weave", "detach", web.namespace.path);
    await until(async () => (await ofWeb())?.from.ended === true, { what: "h2 to learn that the client has ended" });
    expect(await ofWeb()).toMatchObject({ from: { name: name ?? "a name" }, verdict: "allowed" });
  });
});
