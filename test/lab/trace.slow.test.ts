/** `weave trace` against `curl` from the same source. h1 is the admin, and h2 the gateway to a site. Each test builds on those before it. */
import { beforeAll, expect, test } from "vitest";
import { linkLocalAddress } from "../../host/bridge.ts";
import { netnsOfName } from "../../host/netns.ts";
import { scratchNamespace } from "../../host/scratch-namespace.ts";
import type { TraceResult } from "../../weave-cli/trace/trace.ts";
import { meshLab, until } from "./mesh-lab.ts";
import { addressServer, machine, siteAddressOf, siteNetwork, siteOf } from "./site.ts";

const lab = meshLab({ hosts: 2, ipv6: true, containers: 2 });
const site = siteOf(lab);
const netnsOf = (container: string) =>
  netnsOfName(lab.containers().find(({ name }) => name === container)?.netns ?? "");
const traceText = async (...words: string[]) => (await lab.exec("h1", "weave", "trace", ...words)).stdout;
const known = (name: string) =>
  until(
    async () => (await lab.client("h1").call("GET /v1/names")).names.find((one) => one.name.startsWith(`${name}.`)),
    { what: `h1 to know ${name}` },
  );

/** Traces on h1, and checks address, verdict and exit status against `dig` and `curl`. Returns the cause; null: reachable. */
async function causeOf(from: string, target: string): Promise<TraceResult["cause"]> {
  const [name = "", port] = target.split(":");
  const real = async () => {
    const asked = ["dig", "+short", `@${linkLocalAddress}`, `${name}.weave.internal`];
    const address = /^\d/.test(name) ? name : (await lab.ok(from, ...asked)).trim() || undefined;
    const curl = ["curl", "--noproxy", "*", "--connect-timeout", "3", `http://${address}:${port}`];
    return { address, connects: address !== undefined && (await lab.exec(from, ...curl)).status === 0 };
  };
  const [traced, { address, connects }] = await Promise.all([
    lab.exec("h1", "weave", "trace", "--json", from, target),
    real(),
  ]);
  expect(traced.stderr).toBe("");
  const [result] = JSON.parse(traced.stdout) as [TraceResult];
  const expected = connects ? [address, "reachable", 0] : [address, "not reachable", 1];
  expect([result.address, result.verdict, traced.status], traced.stdout).toEqual(expected);
  return result.cause;
}

/** By `FROM TO:PORT`. All run at once, because each failure takes seconds. */
async function expectCauses(expected: Readonly<Record<string, TraceResult["cause"]>>): Promise<void> {
  const found = Object.keys(expected).map(async (ends) => [
    ends,
    await causeOf(...(ends.split(" ") as [string, string])),
  ]);
  expect(Object.fromEntries(await Promise.all(found))).toEqual(expected);
}

beforeAll(async () => {
  await site.connect("h2");
  const servers = ["h2", "h2c1", "h2c2"].map((member) =>
    lab.start(member, process.execPath, "-e", addressServer, "80", "81"),
  );
  await Promise.all(servers.map((server) => server.printed("listening")));
});

test("names separate networks, a hidden host and an unapproved route, and resolves names as the source does", async () => {
  const [h1, h2] = [lab.client("h1"), lab.client("h2")];
  await using shop = await scratchNamespace("shop");
  await h2.call("PUT /v1/routes", { network: siteNetwork });
  await h1.call("POST /v1/names", { name: "printer", addresses: [machine] });
  await h2.call("POST /v1/networks", { name: "shop" });
  await lab.ok("h2", "weave", "attach", "--network=shop", "--name=h2c1", "--name=db", shop.path);
  const [db] = (await known("db")).addresses;
  const host = await lab.hostAddress("h2");
  await expectCauses({
    "h1 h2c1:80": null,
    "h1c1 h2c1:82": "port-closed",
    "h1c1 db:80": "separate-networks",
    [`h1 ${db}:80`]: "separate-networks",
    "h1c1 h2:80": "not-exposed",
    [`h1 ${host}:80`]: "not-exposed",
    "h1c1 printer:80": "route-unusable",
  });
});

test("follows a route, and names a missing one, a policy and a firewall", async () => {
  await lab.client("h1").call("PUT /v1/routes/approvals", { network: siteNetwork, host: "h2" });
  const spec = { podSelector: { matchLabels: { app: "web" } }, ingress: [{ ports: [{ port: 80 }] }] };
  const policy = JSON.stringify({
    apiVersion: "networking.k8s.io/v1",
    kind: "NetworkPolicy",
    metadata: { name: "web" },
    spec,
  });
  const firewall = (hook: string, port: number) =>
    `add table inet own; add chain inet own rules { type filter hook ${hook} priority 0; }; add rule inet own rules tcp dport ${port} drop`;
  await Promise.all([
    lab.ok("h1", "sh", "-c", `echo '${policy}' > /run/weave/web.json && weave policy apply /run/weave/web.json`),
    lab.ok("h2", "weave", "attach", "--label=app=web", "--name=web", netnsOf("h2c2")),
    lab.ok("h1", "weave", "attach", "--route", siteNetwork, "--name=h1c1", netnsOf("h1c1")),
    lab.ok("h2", "weave", "expose"),
    lab.ok("h1", "nft", firewall("output", 82)),
    lab.ok("h2c1", "nft", firewall("input", 81)),
  ]);
  await Promise.all([known("web"), known("h2"), site.becomes("h1c1", machine, siteAddressOf("h2"))]);
  await until(async () => (await site.seenAs("h1c1", `${lab.address("h2c2")}:81`)) === undefined, {
    what: "the policy",
  });
  await expectCauses({
    "h1c1 printer:80": null,
    "h1c2 printer:80": "no-route",
    "h1c1 h2:80": null,
    "h1 web:81": "policy",
    "h1 h2c1:82": "rule",
    "h1c1 h2c1:81": "no-answer",
  });
});

test("without a port it pings, or tries a port that policies allow; it does not guess for another host's container", async () => {
  const [pinged, limited, foreign, unknown] = await Promise.all([
    lab.ok("h1", "weave", "ping", "h1c1", lab.ipv6("h2c1")),
    traceText("h1c1", "web"),
    lab.exec("h1", "weave", "trace", "h2c1", "h1c1:80"),
    lab.exec("h1", "weave", "trace", "nothing"),
  ]);
  expect(pinged).toMatch(/^h1c1 -> \S+ \(on h2\): reachable\n\S+ answered a ping\npackets to h2 go directly.*\n$/);
  expect(limited).toContain(": reachable where policies allow it\nweb answered on TCP port 80\n");
  expect(foreign).toMatchObject({ status: 1, stdout: expect.stringMatching(/: unknown\n.* is on h2/) });
  expect(unknown.status).toBe(4);
});

test("tries each family of a name, but none that the source lacks", async () => {
  const server = `require("net").createServer().listen(83, "0.0.0.0", () => console.log("listening"))`;
  await lab.start("h2c1", process.execPath, "-e", server).printed("listening");
  const outcomes = async (from: string) => {
    const { status, stdout } = await lab.exec("h1", "weave", "trace", "--json", from, "h2c1:83");
    return [status, ...(JSON.parse(stdout) as TraceResult[]).map(({ address, cause }) => [address, cause])];
  };
  const byIpv4 = [lab.address("h2c1"), null];
  expect(await outcomes("h1c2")).toEqual([1, byIpv4, [lab.ipv6("h2c1"), "port-closed"]]);
  expect(await outcomes("h1")).toEqual([0, byIpv4]);
});

test("names another host's port that is closed until its labels are known", async () => {
  // The row of a container that Docker had not yet described when the router ended.
  const containers = await lab.client("h2").call("GET /v1/containers");
  const port =
    containers.find(({ addresses }) => addresses[0]?.startsWith(`${lab.address("h2c1")}/`))?.hostInterface ?? "";
  await lab.lab("kill", "h2");
  await lab.ok("h2", "sed", "-i", 's/}$/,"isPending":true}/', `/run/weave/endpoints/${port}`);
  // The router starts, and then refuses to attach the container again.
  await expect(lab.lab("start", "h2")).rejects.toThrow("not known yet");
  const isReported = async () =>
    (await lab.client("h1").call("GET /v1/map")).hosts.some((host) => host.cutOff.length > 0);
  await until(isReported, { what: "h2 to report the closed port" });
  await expectCauses({ [`h1c1 ${lab.address("h2c1")}:80`]: "cut-off" });
});
