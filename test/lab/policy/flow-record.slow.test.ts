/** The week's record with real packets: its ends, what it leaves out, its readers and its file. Each test builds on the ones before it. */
import { beforeAll, expect, test } from "vitest";
import type { FlowEndView, FlowRecordView } from "../../../api/mesh-map.ts";
import { run } from "../../../host/run.ts";
import { containerLab, soon } from "../support/container-lab.ts";
import { machine, siteAddressOf, siteOf } from "../support/topologies/site.ts";

const lab = containerLab({ hosts: 2, containers: 1 });
const { sh } = lab;
const site = siteOf(lab);

const recordsAt = async (host: string, hosts: "self" | "all" = "self") =>
  (await lab.client(host).call("GET /v1/flows/week", { hosts })).hosts;
const endText = ({ type, name, address }: FlowEndView) => `${type} ${name?.replace(/.*(h\dc\d)$/, "$1") ?? address}`;
const rowsOf = (record: FlowRecordView | undefined) =>
  (record?.flows ?? [])
    .map(({ from, to, protocol, port, answered }) =>
      [endText(from), "->", endText(to), `${protocol}/${port}`, answered ? "answered" : "tried"].join(" "),
    )
    .toSorted();
const rowsAt = async (host: string, text = "") =>
  rowsOf((await recordsAt(host))[0]).filter((row) => row.includes(text));
const fileOf = async (host: string) =>
  `${(await lab.client(host).call("GET /v1/status")).router.stateDirectory}/flows.jsonl`;
const resolvedWeb = "container h1c1 -> name web dns/null answered";
const runWeb = () => sh("h1", "docker run -d --name web --network weave --label app=web -p 8000:80 nginx");

beforeAll(async () => {
  await Promise.all([lab.startDocker("h1", { nameServer: siteAddressOf("h1") }), site.connect("h1")]);
  await runWeb();
  await sh("h1", `ip route add 198.18.0.0/15 via ${machine}`);
  await run("ip", ["route", "add", "local", "198.18.0.0/15", "dev", "lo"], { netns: site.netns() });
});

test("doctor, trace and the packets of DNS queries are not flows on either host, but a container that imitates a probe is", async () => {
  await lab.start("h2c1", "sh", "-c", "echo listening; exec busybox httpd -f -p 80").printed("listening");
  const [client, server] = [lab.address("h1c1"), lab.address("h2c1")];
  await soon(() => lab.says("h1", `weave trace ${client} ${server}`)).toMatch(/: reachable/);
  // Until its router notices this, h2 counts each packet on the bridge and again in the hooks of IP.
  await sh("h2", "sysctl -w net.bridge.bridge-nf-call-iptables=1");
  await soon(() => lab.says("h1", `weave trace ${client} ${server}:80`)).toMatch(/: reachable/);
  await lab.says("h1", `weave trace ${client} ${server}:81; true`);
  expect(await lab.says("h1", "weave doctor --json")).toContain("firewall-forward");
  await sh("h1c1", "busybox nslookup -type=a web.weave.internal 169.254.67.83");
  await lab.attempt("h1c1", `busybox nc -w1 -p 61000 ${server} 9`);
  expect((await recordsAt("h1", "all")).flatMap(rowsOf).join()).not.toContain("tcp/80");
  await sh("h1", `weave trace ${client} ${server}:80`);
  await sh("h1c1", `echo request | busybox nc ${server} 80`);
  const real = ["container h1c1 -> container h2c1 tcp/80 answered", "container h1c1 -> container h2c1 tcp/9 tried"];
  expect((await recordsAt("h1", "all")).map(rowsOf)).toEqual([[...real, resolvedWeb], real]);
});

test("only an admin gets another host's record", async () => {
  expect(await recordsAt("h2", "all")).toMatchObject([{ state: "answered" }, { state: "refused", flows: [] }]);
  expect(await sh("h1", "weave flows --all-hosts h1c1")).toMatch(
    /h1c1 \(h1\) +\S*h2c1 \(h2\) +tcp\/80 +yes .*recorded flows for \d/s,
  );
  expect(await sh("h2", "weave flows --all-hosts || echo $?")).toMatch(/h1 rejected the request.*\n6$/);
});

test("--since chooses between the live table and the record, and is at most a week", async () => {
  const fieldsOf = async (...flags: string[]) => Object.keys(await lab.json<object>("h1", "flows", ...flags));
  expect(await fieldsOf("--since=30m")).toContain("countedMs");
  expect(await fieldsOf("--since=2h")).toEqual(["hosts"]);
  expect(await sh("h1", "weave flows --since 1s")).not.toContain("recorded flows for");
  // The router is younger than this period.
  expect(await sh("h1", "weave flows --since 59m")).toMatch(/ANSWERED.*h1c1/s);
  for (const flags of [["--since=8d"], ["--since=2h", "--follow"]])
    expect((await lab.exec("h1", "weave", "flows", ...flags)).status).toBe(2);
});

test("the visitors of a published port are one row, and 20,000 of them hide no other connection", async () => {
  await soon(() => sh("h1", "weave publish add web 8001:80")).toBeDefined();
  const visit = (port: number, count: number) => {
    const program = `import socket
for at in range(${count}):
  with socket.socket() as visitor:
    visitor.bind((f"198.18.{at // 250}.{at % 250 + 1}", 0))
    visitor.setblocking(at < 5)
    visitor.connect_ex(("${siteAddressOf("h1")}", ${port}))`;
    return run("python3", ["-c", program], { netns: site.netns(), timeoutMs: 120_000 });
  };
  await soon(() => site.seenAs("site", `${siteAddressOf("h1")}:8000`)).toBeDefined();
  await visit(8_001, 200);
  await visit(8_000, 20_000);
  await sh("h1", `docker exec web wget -qO- ${machine}:6783`);
  expect(await rowsAt("h1", "web")).toEqual([
    resolvedWeb,
    `container web -> route ${machine} tcp/6783 answered`,
    // Docker's port leads to another address of the container than weave's, and policies may judge the two differently.
    "internet null -> container web tcp/80 answered",
    "internet null -> container web tcp/80 answered",
  ]);
  expect((await sh("h1", "weave flows --since 7d web")).match(/^\(external\) +web +tcp\/80 /gm)).toHaveLength(1);
  expect((await recordsAt("h1"))[0]?.incomplete).toEqual([]);
  await soon(async () => (await sh("h1", "weave flows web")).match(/^\(external\) +web +tcp\/80 /gm)).toHaveLength(1);
});

test("the changing addresses of a name are one row", async () => {
  for (const address of ["198.18.0.1", "198.18.0.2"]) {
    const server = await lab.startNameServer("h1", siteAddressOf("h1"), address);
    await sh("h1", "docker exec web wget -qO- api.example.com.");
    await server.stop();
  }
  const { flows = [] } = (await recordsAt("h1"))[0] ?? {};
  expect(flows.filter(({ to }) => to.address?.startsWith("198.18."))).toMatchObject([
    {
      from: { namespace: "default", labels: { app: "web", "weave.host": "h1" } },
      to: { type: "name", name: "api.example.com", address: "198.18.0.2" },
    },
  ]);
});

test("two names of one address are both recorded, and the queries of Docker's resolver are not", async () => {
  const server = await lab.startNameServer("h1", siteAddressOf("h1"), "198.18.0.3");
  await sh("h1", "docker exec web sh -c 'wget -qO- a.example.org. && wget -qO- b.example.org.'");
  await server.stop();
  expect(await rowsAt("h1", "example.org")).toEqual(
    ["a", "b"].flatMap((name) =>
      ["dns/null", "tcp/80"].map((service) => `container web -> name ${name}.example.org ${service} answered`),
    ),
  );
  expect(await rowsAt("h1", "/53 ")).toEqual([]);
});

test("a restart and a re-created container keep the rows, and the pause is not watched", async () => {
  const file = await fileOf("h1");
  const [before] = await recordsAt("h1");
  const since = performance.now();
  await sh("h1", `docker exec web wget -qO- ${machine}; weave stop`);
  const pauseMs = 2_000;
  await sh("h1", `sleep ${pauseMs / 1_000}; weave launch; docker rm -f web`);
  await runWeb();
  await sh("h1", `docker exec web wget -qO- ${machine}:6783`);
  const [after] = await recordsAt("h1");
  expect(rowsOf(after)).toEqual([...rowsOf(before), `container web -> route ${machine} tcp/80 answered`].toSorted());
  const watchedMs = after!.watchedMs - before!.watchedMs;
  expect([watchedMs > 0, watchedMs < performance.now() - since - pauseMs]).toEqual([true, true]);
  expect(await sh("h1", `stat -c %a ${file}`)).toBe("600");
});

test("--no-flows and weave reset delete the record, and others hear why a host has none", async () => {
  const [ofFirst, ofSecond] = [await fileOf("h1"), await fileOf("h2")];
  await sh("h2", `weave stop; test -s ${ofSecond}`);
  expect((await recordsAt("h1", "all"))[1]?.state).toBe("silent");
  await sh("h2", `weave launch --no-flows; test ! -e ${ofSecond}`);
  await soon(async () => (await recordsAt("h1", "all"))[1]?.state).toBe("off");
  await sh("h1", `docker rm -f web; test -s ${ofFirst}; weave reset --force; test ! -e ${ofFirst}`);
});
