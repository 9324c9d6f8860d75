/** `weave trace` against `curl` from the same source. h1 is the admin, and h2 the gateway to a site. Each test builds on those before it. */
import { beforeAll, expect, test } from "vitest";
import { linkLocalAddress } from "../../../host/devices/bridge.ts";
import type { TraceResult } from "../../../weave-cli/trace/trace.ts";
import { containerLab, networkPolicy, selecting, soon } from "../support/container-lab.ts";
import { addressServer, machine, siteAddressOf, siteNetwork, siteOf } from "../support/topologies/site.ts";

const lab = containerLab({ hosts: 2, ipv6: true, containers: 2 });
const { sh } = lab;
const site = siteOf(lab);

/** Traces on h1, and checks address, verdict and exit status against `dig` and `curl`. Returns the reason; null: reachable. */
async function causeOf(from: string, target: string): Promise<TraceResult["reason"]> {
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
  expect(result.contradiction).toBeUndefined();
  return result.reason;
}

/** By `FROM TO:PORT`. All run at once, because each failure takes seconds. */
async function expectCauses(expected: Readonly<Record<string, TraceResult["reason"]>>): Promise<void> {
  const causes = await Promise.all(
    Object.keys(expected).map((ends) => causeOf(...(ends.split(" ") as [string, string]))),
  );
  expect(causes).toEqual(Object.values(expected));
}

beforeAll(async () => {
  await site.connect("h2");
  for (const member of ["h2", "h2c1", "h2c2"])
    await lab.start(member, process.execPath, "-e", addressServer, "80", "81").printed("listening");
});

test("names separate networks, a hidden host and an unapproved route, and resolves names as the source does", async () => {
  await sh("h2", `weave route add ${siteNetwork}; weave network add shop`);
  await sh("h1", `weave dns add printer ${machine}`);
  const db = await lab.attach("h2", "--network=shop --name=h2c1 --name=db");
  await lab.settled();
  expect(await lab.known("h1", "db")).not.toBe("");
  await expectCauses({
    "h1 h2c1:80": null,
    "h1c1 h2c1:82": "port_closed",
    "h1c1 db:80": "isolated",
    [`h1 ${db.address}:80`]: "no_route",
    "h1c1 h2:80": "not_exposed",
    "h1c1 printer:80": "no_gateway",
  });
});

test("follows a route, and names a missing one, a policy and a firewall", async () => {
  await lab.apply(networkPolicy("default/web", { ...selecting("web"), ingress: [{ ports: [{ port: 80 }] }] }));
  const firewall = (hook: string, port: number) =>
    `nft 'table inet own { chain c { type filter hook ${hook} priority 0; tcp dport ${port} drop; }; }'`;
  await Promise.all([
    sh(
      "h1",
      `weave route approve h2 ${siteNetwork}; weave attach --route ${siteNetwork} --name=h1c1 ${lab.pathOf("h1c1")}`,
    ),
    sh("h2", `weave attach --label=app=web --name=web ${lab.pathOf("h2c2")}; weave expose`),
    sh("h1", firewall("output", 82)),
    sh("h2c1", firewall("input", 81)),
  ]);
  await lab.settled();
  for (const name of ["web", "h2"]) expect(await lab.known("h1", name), name).not.toBe("");
  await site.becomes("h1c1", machine, siteAddressOf("h2"));
  expect(await site.seenAs("h1c1", `${lab.address("h2c2")}:81`)).toBeUndefined();
  await expectCauses({ "h1c1 printer:80": null, "h1c2 printer:80": "no_route", "h1c1 h2:80": null });
  await expectCauses({ "h1 web:81": "policy_ingress", "h1 h2c1:82": "rule", "h1c1 h2c1:81": "no_answer" });
});

test("without a port it pings, or tries a port that policies allow; it does not guess for another host's container", async () => {
  expect(await sh("h1", `weave ping h1c1 ${lab.ipv6("h2c1")}`)).toMatch(
    /reachable\n\S+ responded to ping\npackets to h2 go directly/,
  );
  expect(await sh("h1", "weave trace h1c1 web")).toContain(
    ": reachable where policies allow it\nweb responded on TCP port 80",
  );
  await expect(sh("h1", "weave trace h2c1 h1c1:80")).rejects.toThrow(/exit status 1: .*: unknown\n.* is on h2/);
  await expect(sh("h1", "weave trace nothing")).rejects.toThrow("exit status 4");
  const metrics = () => sh("h1", "curl -s --noproxy '*' 127.0.0.1:6782/metrics");
  await soon(metrics).toMatch(/weave_peer_bytes_total\{[^}]*name="h2",direction="out"\} [1-9]/);
});

test("tries each family of a name, but none that the source lacks", async () => {
  const server = `require("net").createServer().listen(83, "0.0.0.0", () => console.log("listening"))`;
  await lab.start("h2c1", process.execPath, "-e", server).printed("listening");
  const outcomes = async (from: string) => {
    const { status, stdout } = await lab.exec("h1", "weave", "trace", "--json", from, "h2c1:83");
    return [status, ...(JSON.parse(stdout) as TraceResult[]).map(({ address, reason }) => [address, reason])];
  };
  const byIpv4 = [lab.address("h2c1"), null];
  expect(await outcomes("h1c2")).toEqual([1, byIpv4, [lab.ipv6("h2c1"), "port_closed"]]);
  expect(await outcomes("h1")).toEqual([0, byIpv4]);
});

test("names another host's port that is closed until its labels are known", async () => {
  // The row of a container that Docker had not yet described when the router ended.
  const containers = await lab.client("h2").call("GET /v1/containers");
  const port =
    containers.find(({ addresses }) => addresses[0]?.startsWith(`${lab.address("h2c1")}/`))?.hostInterface ?? "";
  await lab.lab("kill", "h2");
  await lab.ok(
    "h2",
    "sed",
    "-i",
    's/}$/,"phase":"plugged","runtime":{"kind":"docker","endpoint":"e"}}/',
    `/run/weave/endpoints/${port}`,
  );
  // The router starts, and then refuses to attach the container again.
  await expect(lab.lab("start", "h2")).rejects.toThrow("not known yet");
  await soon(async () =>
    (await lab.client("h1").call("GET /v1/map")).hosts.some((host) => host.cutOff.length > 0),
  ).toBe(true);
  await expectCauses({ [`h1c1 ${lab.address("h2c1")}:80`]: "labels_unknown" });
});
