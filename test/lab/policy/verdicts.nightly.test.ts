/** `weave policy explain`, `weave trace` and `weave flows` agree with the kernel and with each other, on one Docker host. */
import { beforeAll, expect, test } from "vitest";
import type { OutcomeView } from "../../../api/decision.ts";
import type { FlowsView } from "../../../api/mesh-map.ts";
import type { TraceResult } from "../../../weave-cli/trace/trace.ts";
import { containerLab, networkPolicy, selecting, soon } from "../support/container-lab.ts";
import { lockTables } from "../support/host/locked-tables.ts";
import { machine, siteAddressOf, siteOf } from "../support/topologies/site.ts";

const lab = containerLab({ hosts: 1, containers: 0 });
const { sh, says } = lab;
const visitor = "203.0.113.9";
const site = siteOf(lab, [visitor]);
const host = siteAddressOf("h1");
const addresses: Record<string, string> = {};

beforeAll(async () => {
  await site.connect("h1");
  await sh("h1", `ip route add default via ${machine}`);
  await lab.startDocker("h1", { nameServer: machine });
  await sh("h1", "docker network create -d weave --ipam-driver weave back");
  const flags = { web: "", db: "-p 8081:80", api: "", free: "", job: "-l weave.egress=example.com", apart: "" };
  for (const [name, more] of Object.entries(flags)) {
    const network = name === "apart" ? "back" : "weave";
    const labels = `-l weave.namespace=shop -l app=${name}`;
    await sh(
      "h1",
      `docker run -d --name ${name} --network ${network} ${labels} ${more} busybox nc -ll -p 80 -e echo hi`,
    );
    addresses[name] = await sh("h1", `docker inspect -f {{.NetworkSettings.Networks.${network}.IPAddress}} ${name}`);
  }
  addresses["h1"] = await lab.hostAddress("h1");
  await sh("h1", "weave hide; weave publish add db 8080:80; weave publish add api 8082:80 --masquerade");
  await lab.apply(
    networkPolicy("shop/db", { ...selecting("db"), ingress: [{ from: [{ podSelector: {} }] }] }),
    networkPolicy("shop/web", { ...selecting("web"), policyTypes: ["Egress"], egress: [{ to: [selecting("api")] }] }),
  );
  await lab.settled();
});

async function connects(from: string, address: string, port: number): Promise<boolean> {
  const netns = from === visitor ? site.netns() : `/proc/$(docker inspect -f {{.State.Pid}} ${from})/ns/net`;
  const source = from === visitor ? `, (\\"${visitor}\\", 0)` : "";
  const script = `import socket; socket.create_connection((\\"${address}\\", ${port}), 2${source})`;
  return (await lab.attempt("h1", `nsenter --net=${netns} python3 -c "${script}"`)).status === 0;
}

const codeOf = ({ verdict, reason }: { readonly verdict: string; readonly reason?: string | null | undefined }) =>
  reason ?? verdict;

test.each([
  ["a visitor of Docker's -p, whom a policy refuses", visitor, host, 8081, "policy_ingress", 80],
  ["the same through weave publish", visitor, host, 8080, "policy_ingress", 80],
  ["a container that a policy lets use a published port", "web", host, 8082, "allowed", 80],
  ["a host that is not exposed", "free", "h1", 22, "not_exposed", 22],
  ["a separate network", "free", "apart", 80, "isolated", 80],
  ["a destination that weave.egress lacks", "job", visitor, 80, "egress_label", 80],
])("%s", async (_, from, target, port, expected, serverPort) => {
  const to = addresses[target] ?? target;
  const status = expected === "allowed" ? 0 : 1;
  expect(await connects(from, to, port)).toBe(expected === "allowed");

  const explained = await lab.exec("h1", "weave", "policy", "explain", "--json", from, `${to}:${port}`);
  const { outcome } = JSON.parse(explained.stdout) as { readonly outcome: OutcomeView };
  expect([explained.status, codeOf(outcome), outcome.server.port]).toEqual([status, expected, serverPort]);

  const traced = await lab.exec("h1", "weave", "trace", "--json", from, `${to}:${port}`);
  const [result] = JSON.parse(traced.stdout) as [TraceResult];
  expect([traced.status, result.reason ?? "allowed", result.contradiction]).toEqual([status, expected, undefined]);

  const verdicts = async () =>
    (await lab.json<FlowsView>("h1", "flows")).flows
      .filter(
        (flow) => flow.to.address === outcome.server.address && flow.from.name === (from === visitor ? null : from),
      )
      .map(codeOf);
  // Nothing answers the client's ARP request for an address on a separate network, so it sends no packet to count.
  if (expected === "isolated")
    expect(
      await sh("h1", `nsenter --net=/proc/$(docker inspect -f {{.State.Pid}} ${from})/ns/net ip neigh show ${to}`),
    ).toMatch(/FAILED|INCOMPLETE/);
  await soon(verdicts).toEqual(expected === "isolated" ? [] : [expected]);
});

test("explain shows the destination before and after NAT, and the open ports", async () => {
  expect(await sh("h1", `weave policy explain web ${host}:8082`)).toContain(
    `weave publish translates ${host}:8082 to ${addresses["api"]}:80 (api)`,
  );
  expect(await sh("h1", `weave policy explain web ${host}`)).toMatch(/these ports only\n +TCP 8082 +forwarded to /);
  expect(await says("h1", "weave policy explain free h1:22")).toContain("denied on h1 (not_exposed)");
});

test("a dropped flow stays denied after the host is exposed", async () => {
  expect(await connects("free", addresses["h1"] ?? "", 23)).toBe(false);
  await sh("h1", "weave expose");
  await lab.settled();
  expect(await sh("h1", "weave flows free")).toMatch(/tcp\/23 .* denied \(not_exposed\)/);
});

test("a policy that the kernel refuses is not reported as a denial", async () => {
  const lock = await lockTables(lab, "h1", ["inet weave_policy"]);
  await lab.apply(networkPolicy("shop/free", selecting("free"))).catch(() => {});
  const { status, stdout } = await lab.exec("h1", "weave", "policy", "explain", "db", "free:80");
  expect(await connects("db", addresses["free"] ?? "", 80)).toBe(true);
  expect([status, stdout]).toEqual([10, expect.stringMatching(/^it is unknown .*\n +unknown \(enforcement\)/)]);
  await lock.stop();
  await soon(() => says("h1", "weave policy explain db free:80")).toContain("may not connect");
});

test("trace says so if a packet passes that should be denied", async () => {
  // The client's own NAT sends the connection elsewhere, which the router cannot know.
  const netns = `/proc/$(docker inspect -f {{.State.Pid}} db)/ns/net`;
  const redirect = `ip daddr ${addresses["free"]} tcp dport 80 redirect`;
  await sh(
    "h1",
    `nsenter --net=${netns} nft 'table ip t { chain c { type nat hook output priority -100; ${redirect}; }; }'`,
  );
  expect(await sh("h1", "weave trace db free:80")).toMatch(
    /: reachable\n.*\n +! the test result contradicts .*policy_ingress/,
  );
});
