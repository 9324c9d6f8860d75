/**
 * Debian's Prometheus scrapes a mesh with the configuration of docs/guides/monitor.md. Each shipped alert fires for its fault, and no
 * other does. The test adds targets and shortens all times alike. Prometheus runs on h1 and reaches h3 through the mesh; h4 is ephemeral.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import { recoveryPhraseFile } from "../../../api/paths.ts";
import { version } from "../../../api/version.ts";
import { blocksOf } from "../../markdown.ts";
import { containerLab, networkPolicy, selecting, soon } from "../support/container-lab.ts";
import { lockTables } from "../support/host/locked-tables.ts";
import { blockSections } from "../support/host/shared-tables.ts";
import { until } from "../support/mesh-lab.ts";
import { slownessNow } from "../support/slowness.ts";
import { unpacked } from "../support/unpacked.ts";

const metricsFlag = "--metrics-address=0.0.0.0:6782";
const lab = containerLab({ hosts: 4, containers: 0, words: [`--flag=${metricsFlag}`, "--flag=--metrics-scope=mesh"] });
const directory = mkdtempSync(`${tmpdir()}/weave-alerts-`);
afterAll(() => rmSync(directory, { recursive: true, force: true }));

const read = (path: string) => readFileSync(new URL(`../../../${path}`, import.meta.url), "utf8");
const [page, rules] = [read("docs/guides/monitor.md"), read("deploy/monitoring/alerts.yaml")];
const defaultTimeoutMs = 240_000;
/** The hosts' names, by the addresses that Prometheus scrapes. */
const targets = new Map([
  ["127.0.0.1:6782", "h1"],
  ["10.99.0.2:6782", "h2"],
  ["10.99.0.4:6782", "h4"],
]);
/** The length of a minute of the configuration. */
let minuteMs = 0;
/** Alerts since this time have not been accounted for. */
let checkedAt = 0;

async function query(expression: string): Promise<readonly Record<string, string>[]> {
  const asked = ["--data-urlencode", `query=${expression}`, "http://127.0.0.1:9090/api/v1/query"];
  const { stdout } = await lab.exec("h1", "curl", "-sf", "--noproxy", "*", ...asked);
  const series: readonly { metric: Record<string, string> }[] = stdout === "" ? [] : JSON.parse(stdout).data.result;
  return series.map(({ metric }) => metric);
}

const untilSeries = (expression: string) =>
  until(async () => (await query(expression)).length > 0, {
    what: expression,
    timeoutMs: defaultTimeoutMs,
    everyMs: 500,
  });

/** All alerts that have fired since `checkedAt`, each with the hosts that it names. */
async function fired(): Promise<readonly string[]> {
  const alerts = await query(`last_over_time(ALERTS{alertstate="firing"}[${Date.now() - checkedAt}ms])`);
  // A busy machine holds routers up, and they rightly warn of that.
  const stalls = await query(`max_over_time(weave_router_longest_stall_seconds[1h]) >= 1`);
  const stalled = stalls.map(({ instance = "" }) => targets.get(instance));
  return alerts
    .filter(({ kind, host }) => kind !== "resources" || !stalled.includes(host))
    .map(({ alertname, instance = "", name, host }) =>
      [alertname, targets.get(instance), name, host].filter(Boolean).join(" "),
    )
    .toSorted();
}

/**
 * Waits for the alerts of a fault that has begun, repairs it, and checks that no other alert fired. After a failed
 * check, the next test still begins with a healthy mesh and without alerts.
 * @param ofRepair an alert that the repair itself may raise, because its real seconds count as minutes here
 */
async function expectAlerts(expected: readonly string[], repair: () => Promise<unknown>, ofRepair = ""): Promise<void> {
  try {
    await expect
      .poll(fired, { timeout: defaultTimeoutMs / 2, interval: 500 })
      .toEqual(expect.arrayContaining([...expected]));
    expect(await fired()).toEqual(expected);
  } finally {
    await repair();
    await untilSeries('absent(ALERTS{alertname!="WeaveWarning"})');
    const untilRepaired = (await fired()).filter((alert) => alert !== ofRepair);
    checkedAt = Date.now();
    expect.soft(untilRepaired, "by the end of the repair").toEqual(expected);
  }
}

const phraseFile = async (host = "h1") =>
  recoveryPhraseFile((await lab.client(host).call("GET /v1/status")).router.stateDirectory);

beforeAll(async () => {
  // The founder warns while the file exists.
  await lab.ok("h1", "rm", await phraseFile());
  await lab.ok("h4", "weave", "reset", "--force");
  await lab.ok("h1", "weave", "host", "rm", "h4");
  const { token } = await lab.json<{ token: string }>("h1", "invite", "--ephemeral=1h");
  await lab.ok("h4", "weave", "join", "--name=h4", metricsFlag, token);
  await lab.ok("h3", "weave", "expose");
  targets.set(`${await lab.hostAddress("h3")}:6782`, "h3");

  minuteMs = 2_000 * Math.ceil(Math.min(4, (await slownessNow()) / 4));
  const shortened = (text: string) =>
    text.replace(/\b(\d+)([sm])\b/g, (_all, count, unit) => `${(count * minuteMs) / (unit === "s" ? 60 : 1)}ms`);
  const documented = blocksOf(page).find(({ language }) => language === "yaml")?.text ?? "";
  const further = [...targets.keys()].slice(1).map((target) => `, "${target}"`);
  writeFileSync(
    `${directory}/prometheus.yml`,
    shortened(documented).replace(/(?<=targets: .*)]/, `${further.join("")}]`),
  );
  writeFileSync(`${directory}/weave-alerts.yaml`, shortened(rules));
  checkedAt = Date.now();
  const flags = [`--config.file=${directory}/prometheus.yml`, `--storage.tsdb.path=${directory}/data`];
  lab.start("h1", `${unpacked}/usr/bin/prometheus`, ...flags);
  await untilSeries("sum(weave_ready) == 4 and sum(weave_host_up) == 12");
}, defaultTimeoutMs);

test("the page and this test know all alerts", () => {
  const namesIn = (text: string) => [...new Set(text.match(/\bWeave[A-Z]\w+/g))].toSorted();
  for (const text of [page, read("test/lab/commands/alerts.slow.test.ts")])
    expect(namesIn(text)).toEqual(namesIn(rules));
});

/** Resets the connections too. A host is not ready until its dead ones time out, which outlasts the shortened two minutes. */
const blockMesh = (host: string) =>
  lab.ok(
    host,
    "nft",
    `table inet site {
      chain in { type filter hook input priority 0; iif lo accept; th dport 6783 drop; th sport 6783 drop; }
      chain out {
        type filter hook output priority 0; tcp flags & rst != 0 accept
        tcp dport 6783 reject with tcp reset; tcp sport 6783 reject with tcp reset
      }
    }`,
  );
/** An idle mesh needs 90 s to notice a failure. A question makes it check at once. */
const ask = (host: string) => lab.client(host).call("GET /v1/hosts/containers");

test("a dead host raises its alerts, and an ephemeral one none", { timeout: defaultTimeoutMs }, async () => {
  // h3 must give up h4 first. A starting router lists its last neighbours for 30 s, which is a quarter of an hour here.
  await lab.lab("kill", "h4", "--host");
  await Promise.all(["h1", "h2", "h3"].map(ask));
  await untilSeries(`max_over_time(weave_host_up{name="h4"}[${3 * minuteMs}ms]) == 0`);
  await untilSeries('weave_enforcement_hosts{state="offline"} == 1');
  // h3 delays the write of its shorter list of neighbours, so the power cut would bring h4 back. The barrier stores it.
  await lab.settled("h3");
  await lab.lab("kill", "h3", "--host");
  await Promise.all(["h1", "h2"].map(ask));
  await expectAlerts(["WeaveHostDown h3", "WeaveScrapeFails h3"], () => lab.lab("start", "h3"), "WeaveNotReady h3");
});

test("a host that has lost all others is the only one blamed", { timeout: defaultTimeoutMs }, async () => {
  await blockMesh("h2");
  await Promise.all(["h1", "h2"].map(ask));
  await expectAlerts(["WeaveHostAlone h2", "WeaveHostDown h2"], () => lab.ok("h2", "nft", "delete table inet site"));
});

test("a host whose kernel refuses a protection is not ready", { timeout: defaultTimeoutMs }, async () => {
  const owner = await blockSections(lab, "h2", ["host_ports.control_ports"]);
  await expectAlerts(["WeaveNotReady h2"], () => owner.stop());
});

test("both ends report a path that loses packets", { timeout: defaultTimeoutMs }, async () => {
  await lab.lab("loss", "h2", "h3", "15%");
  const stream = lab.start("h2", "ping", "-q", "-i0.1", await lab.hostAddress("h3"));
  await expectAlerts(["WeavePacketLoss h2 h3", "WeavePacketLoss h3 h2"], () => lab.lab("loss", "h2", "h3", "0%"));
  await stream.stop();
});

// On a busy machine a minute lasts up to 8 s, and the quiet time alone then takes half of `defaultTimeoutMs`.
test("a healthy mesh raises nothing, until a router has a warning or does not enforce a policy", {
  timeout: defaultTimeoutMs + 16 * 8_000,
}, async () => {
  await sleep(16 * minuteMs);
  expect(await fired()).toEqual([]);
  await lab.ok("h1", "touch", await phraseFile());
  const db = await lab.attach("h2", "--label app=db");
  const lock = await lockTables(lab, "h2", ["inet weave_policy"]);
  await lab.apply(networkPolicy("default/db", selecting("db")));
  await untilSeries('ALERTS{alertname="WeaveWarning",alertstate="firing",host="h1",kind="configuration"}');
  await untilSeries('ALERTS{alertname="WeaveNotEnforced",alertstate="firing",name="h2"}');
  await lock.stop();
  await soon(() => lab.attempt("h1", "weave policy rm db")).toMatchObject({ status: 0 });
  await untilSeries('absent(ALERTS{alertname="WeaveNotEnforced"})');
  await lab.ok("h2", "weave", "detach", db.path);
});

test("h1 reports another host's unhealthy container, dead port and warning", {
  timeout: defaultTimeoutMs,
}, async () => {
  const ofH1 = 'instance="127.0.0.1:6782"';
  await lab.startDocker("h2");
  const check = "--health-cmd='test -e /well' --health-interval=500ms --health-retries=1";
  await lab.sh("h2", `docker run -d --init --name web --network weave ${check} busybox sleep 1000`);
  await lab.sh("h1", "weave publish approve h3 web 80");
  await soon(() => lab.sh("h3", "weave publish add web 8080:80")).toContain(
    "is waiting for a program in web to listen",
  );
  expect(await lab.sh("h2", "weave ps --all-hosts")).toMatch(
    /^web +h2 +weave +unhealthy .* h3:8080->80\/tcp \(not working\)$/m,
  );
  expect(await lab.says("h1", "weave trace 10.99.0.3:8080")).toMatch(
    /\(private_client\)\npublished port 8080\/tcp on h3 serves only internet clients/,
  );
  expect(await lab.sh("h1", "weave complete-words -- publish add ''")).toBe("web");
  await lab.ok("h2", "touch", await phraseFile("h2"));
  for (const series of [
    `count(weave_host_info{${ofH1},host=~"h[123]",version="${version}"}) == 3`,
    `weave_warnings{${ofH1},host="h2",kind="configuration"} == 1`,
    `weave_container_info{${ofH1},host="h2",container="web",health="unhealthy"}`,
    `weave_published_port_up{${ofH1},host="h3",port="8080/tcp"} == 0`,
    'ALERTS{alertname="WeaveContainerUnhealthy",alertstate="firing",host="h2",container="web"}',
    'ALERTS{alertname="WeavePublishedPortDead",alertstate="firing",host="h3",port="8080/tcp",container="web"}',
  ])
    await untilSeries(series);
  await lab.sh("h2", "docker exec web sh -c 'touch /well; httpd -p 80'");
  await untilSeries(`weave_published_port_up{${ofH1},host="h3"} == 1`);
  await untilSeries('absent(ALERTS{alertname=~"WeaveContainerUnhealthy|WeavePublishedPortDead"})');
});

test("a stolen token of a cluster raises its alert until the token is replaced", {
  timeout: defaultTimeoutMs,
}, async () => {
  const invite = (...flags: string[]) => lab.json<{ token: string }>("h1", "invite", "--cluster=shop", ...flags);
  const [{ token }, key] = [await invite(), "7".repeat(64)];
  const admin = lab.client("h1");
  // The steps of a thief, and those of a controller on h1. node-role.slow.test.ts has a real one.
  await lab.sh("h1", "weave cluster join shop");
  await admin.call("POST /v1/members/vouch", { token, key, name: "thief" });
  await admin.call("PUT /v1/cluster/intruders", { keys: [key] });
  await admin.call("POST /v1/members/vouch", { token, key, name: "thief", ejects: true });
  await untilSeries('ALERTS{alertname="WeaveClusterTokenStolen",alertstate="firing",cluster="shop"}');
  await invite("--replace");
  await untilSeries('absent(ALERTS{alertname="WeaveClusterTokenStolen"})');
  await lab.sh("h1", "weave cluster leave");
});

test("a confined host that is off is not critical, and its port is dead", { timeout: defaultTimeoutMs }, async () => {
  await lab.sh("h1", "weave host confine h3 weave");
  await untilSeries('weave_confined == 1 unless on () weave_host_up{name="h3",confined="false"}');
  await lab.lab("kill", "h3", "--host");
  await untilSeries('weave_published_port_up{host="h3"} == 0');
  await untilSeries('count(ALERTS{alertname=~"WeaveHostDown|WeaveScrapeFails",alertstate="firing"}) == 2');
  expect(await query('ALERTS{severity="critical",alertstate="firing"}')).toEqual([]);
});
