/**
 * Debian's Prometheus scrapes a mesh with the configuration of docs/guides/monitor.md. Each shipped alert fires for its fault, and no
 * other does. The test adds targets and shortens all times alike. Prometheus runs on h1 and reaches h3 through the mesh; h4 is ephemeral.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import { recoveryPhraseFile } from "../../api/paths.ts";
import { blocksOf } from "../markdown.ts";
import { meshLab, until } from "./mesh-lab.ts";
import { blockSections } from "./shared-tables.ts";
import { slownessNow } from "./slowness.ts";
import { unpacked } from "./unpacked.ts";

const metricsFlag = "--metrics-addr=0.0.0.0:6782";
const lab = meshLab({ hosts: 4, containers: 0, words: [`--flag=${metricsFlag}`] });
const folder = mkdtempSync(`${tmpdir()}/weave-alerts-`);
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const read = (path: string) => readFileSync(new URL(`../../${path}`, import.meta.url), "utf8");
const [page, rules] = [read("docs/guides/monitor.md"), read("deploy/monitoring/alerts.yaml")];
const patienceMs = 240_000;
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
  until(async () => (await query(expression)).length > 0, { what: expression, timeoutMs: patienceMs, everyMs: 500 });

/** All alerts that have fired since `checkedAt`, each with the hosts that it names. */
async function fired(): Promise<readonly string[]> {
  const alerts = await query(`last_over_time(ALERTS{alertstate="firing"}[${Date.now() - checkedAt}ms])`);
  // A busy machine holds routers up, and they rightly warn of that.
  const stalled = await query(`max_over_time(weave_router_longest_stall_seconds[1h]) >= 1`);
  return alerts
    .filter(
      (one) => one["alertname"] !== "WeaveWarning" || !stalled.some(({ instance }) => instance === one["instance"]),
    )
    .map(({ alertname, instance = "", name }) => [alertname, targets.get(instance), name].filter(Boolean).join(" "))
    .toSorted();
}

/**
 * Waits for the alerts of a fault that has begun, repairs it, and checks that no other alert fired.
 * @param ofRepair an alert that the repair itself may raise, because its real seconds count as minutes here
 */
async function expectAlerts(expected: readonly string[], repair: () => Promise<unknown>, ofRepair = ""): Promise<void> {
  await expect.poll(fired, { timeout: patienceMs / 2, interval: 500 }).toEqual(expect.arrayContaining([...expected]));
  expect(await fired()).toEqual(expected);
  await repair();
  await untilSeries('absent(ALERTS{alertname!="WeaveWarning"})');
  expect((await fired()).filter((alert) => alert !== ofRepair)).toEqual(expected);
  checkedAt = Date.now();
}

const phraseFile = async () =>
  recoveryPhraseFile((await lab.client("h1").call("GET /v1/status")).router.stateDirectory);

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
  writeFileSync(`${folder}/prometheus.yml`, shortened(documented).replace(/(?<=targets: .*)]/, `${further.join("")}]`));
  writeFileSync(`${folder}/weave-alerts.yaml`, shortened(rules));
  checkedAt = Date.now();
  const flags = [`--config.file=${folder}/prometheus.yml`, `--storage.tsdb.path=${folder}/data`];
  lab.start("h1", `${unpacked}/usr/bin/prometheus`, ...flags);
  await untilSeries("sum(weave_ready) == 4 and sum(weave_host_up) == 12");
}, patienceMs);

test("the page and this test know all alerts", () => {
  const namesIn = (text: string) => [...new Set(text.match(/\bWeave[A-Z]\w+/g))].toSorted();
  for (const text of [page, read("test/lab/alerts.slow.test.ts")]) expect(namesIn(text)).toEqual(namesIn(rules));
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

test("a dead host raises its alerts, and an ephemeral one none", { timeout: patienceMs }, async () => {
  await Promise.all(["h3", "h4"].map((host) => lab.lab("kill", host, "--host")));
  await Promise.all(["h1", "h2"].map(ask));
  await untilSeries(`max_over_time(weave_host_up{name="h4"}[${3 * minuteMs}ms]) == 0`);
  await expectAlerts(["WeaveHostDown h3", "WeaveScrapeFails h3"], () => lab.lab("start", "h3"), "WeaveNotReady h3");
});

test("a host that has lost all others is the only one blamed", { timeout: patienceMs }, async () => {
  await blockMesh("h2");
  await Promise.all(["h1", "h2"].map(ask));
  await expectAlerts(["WeaveHostAlone h2", "WeaveHostDown h2"], () => lab.ok("h2", "nft", "delete table inet site"));
});

test("a host whose kernel refuses a protection is not ready", { timeout: patienceMs }, async () => {
  const owner = await blockSections(lab, "h2", ["host_ports.control_ports"]);
  await expectAlerts(["WeaveNotReady h2"], () => owner.stop());
});

test("both ends report a path that loses packets", { timeout: patienceMs }, async () => {
  await lab.lab("loss", "h2", "h3", "15%");
  const stream = lab.start("h2", "ping", "-q", "-i0.1", await lab.hostAddress("h3"));
  await expectAlerts(["WeavePacketLoss h2 h3", "WeavePacketLoss h3 h2"], () => lab.lab("loss", "h2", "h3", "0%"));
  await stream.stop();
});

// On a busy machine a minute lasts up to 8 s, and the quiet time alone then takes half of `patienceMs`.
test("a healthy mesh raises nothing, until a router has a warning", { timeout: patienceMs + 16 * 8_000 }, async () => {
  await sleep(16 * minuteMs);
  expect(await fired()).toEqual([]);
  await lab.ok("h1", "touch", await phraseFile());
  await untilSeries('ALERTS{alertname="WeaveWarning",alertstate="firing",instance="127.0.0.1:6782"}');
});
