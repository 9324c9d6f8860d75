/**
 * `node test/map/pictures.ts [FOLDER]`, as root: makes the documentation's pictures of the map from a lab with Docker and real traffic.
 * FOLDER gets more views, to check a change of the page by eye. Install Debian's `fonts-inter` first.
 */
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { Browser } from "playwright-core";
import type { MapLinkView } from "../../api/mesh-map.ts";
import type { ScratchNamespace } from "../../host/testing/scratch-namespace.ts";
import { meshLab, until } from "../lab/support/mesh-lab.ts";
import { dockerClient, endContainers, startDocker } from "../lab/support/runtimes/docker-host.ts";
import { busyboxImage, makeBusyboxImage } from "../lab/support/runtimes/podman-host.ts";
import { openBrowser, type VisitOptions, visit } from "./browser.ts";
import { internetOf, sendVisitors } from "./visitors.ts";

const hosts = {
  vps: ["proxy", "grafana", "mail"],
  home: ["photos", "shop-frontend", "backup"],
  office: ["shop-database", "git", "ci-runner"],
};
const flags: Readonly<Record<string, string>> = {
  proxy: "-p 443:80",
  "ci-runner": "--label weave.egress=git,*.example.org",
};
const sites = ["registry.example.org", "packages.example.org", "storage.example.net", "plugins.example.com"];
/** Client, server and megabytes. The last three are refused. */
const transfers = [
  ["proxy", "photos", 46],
  ["proxy", "shop-frontend", 7],
  ["shop-frontend", "shop-database", 3],
  ["backup", "mail", 12],
  ["ci-runner", "git", 5],
  ["ci-runner", "registry.example.org", 46],
  ["ci-runner", "packages.example.org", 7],
  ["backup", "storage.example.net", 12],
  ["backup", "plugins.example.com", 3],
  ["grafana", "shop-database", 3],
  ["ci-runner", "cache.example.net", 3],
  ["ci-runner", "stats.example.com", 3],
] as const;
const policy = {
  apiVersion: "networking.k8s.io/v1",
  kind: "NetworkPolicy",
  metadata: { name: "database", namespace: "default" },
  spec: {
    podSelector: { matchLabels: { app: "shop-database" } },
    ingress: [{ from: [{ podSelector: { matchLabels: { app: "shop-frontend" } } }] }],
  },
};

const steps: (() => Promise<void>)[] = [];
const keep = (step: () => Promise<void>) => void steps.push(step);
const lab = meshLab(
  { hosts: 3, containers: 0, words: ["--nat=h2=symmetric,h3=symmetric"] },
  { beforeAll: keep, afterAll: keep },
);
const directory = await mkdtemp(join(tmpdir(), "weave-pictures-"));
const labHosts = ["h1", "h2", "h3"];
const hostOf = (container: string) => `h${Object.values(hosts).findIndex((names) => names.includes(container)) + 1}`;
const sh = (host: string, script: string) => lab.ok(host, "sh", "-ec", script);
let internet: ScratchNamespace | undefined;

async function startInternet(): Promise<ScratchNamespace> {
  internet = await internetOf(lab, labHosts);
  await writeFile(join(directory, "index.html"), Buffer.alloc(20_000));
  for (const [, , megabytes] of transfers)
    await writeFile(join(directory, `${megabytes}`), Buffer.alloc(megabytes * 1e6));
  const inside = ["nsenter", `--net=${internet.path}`];
  const answers = sites.map((name, at) => `--address=/${name}/203.0.113.${at + 1}`);
  lab.start("h1", ...inside, "dnsmasq", "-k", "--pid-file=", "--no-resolv", "--no-hosts", ...answers);
  lab.start("h1", ...inside, "busybox", "httpd", "-f", "-h", directory);
  return internet;
}

async function startHost(host: string, name: string, containers: readonly string[]): Promise<void> {
  await lab.ok("h1", "weave", "host", "rename", host, name);
  await sh(host, `mount --bind ${directory}/resolv.conf /etc/resolv.conf`);
  await startDocker(lab, host, directory, {});
  await sh(host, `${dockerClient} load -qi ${directory}/busybox.tar`);
  await until(() => sh(host, `${dockerClient} network inspect weave`).then(Boolean, () => false), {
    what: "Docker's network",
  });
  for (const app of containers) {
    const options = `--network weave --name ${app} --label app=${app} ${flags[app] ?? ""} -v ${directory}:/www`;
    await sh(host, `${dockerClient} run -d ${options} ${busyboxImage} busybox httpd -f -h /www`);
  }
}

async function prepare(): Promise<void> {
  const outside = await startInternet();
  await makeBusyboxImage(directory);
  await writeFile(join(directory, "resolv.conf"), "nameserver 192.0.2.254\n");
  await lab.ok("h1", "rm", "/var/lib/weave/recovery-phrase");
  for (const [at, [name, containers]] of Object.entries(hosts).entries())
    await startHost(`h${at + 1}`, name, containers);
  await lab.client("h1").call("POST /v1/policy/objects", { manifests: [policy] });
  await sh("h1", "weave publish approve vps git 80; weave publish add git 3000:80");
  await lab.lab("delay", "h1", "h2", "7ms");
  await lab.lab("delay", "h1", "h3", "4ms");
  for (const [from, to, megabytes] of transfers) {
    const inClient = [dockerClient, "exec", from, "busybox"];
    const seconds = megabytes > 3 ? "60" : "5";
    await lab.exec(
      hostOf(from),
      ...inClient,
      "timeout",
      seconds,
      "busybox",
      "wget",
      "-qO/dev/null",
      `http://${to}/${megabytes}`,
    );
    // An idle path would not show its kind.
    if (!to.includes(".") && from !== "grafana") lab.start(hostOf(from), ...inClient, "ping", to);
  }
  await sendVisitors(outside, 443, 200);
  await sendVisitors(outside, 3_000, 20);
}

/** `click`: the name of a link in the graph. */
async function photograph(browser: Browser, path: string, options: VisitOptions, click?: string): Promise<void> {
  const { url } = JSON.parse(await lab.lab("map", "h1", "--json")) as MapLinkView;
  const { page } = await visit(browser, url, { density: 2, ...options });
  for (const name of [
    "grafana → shop-database",
    "ci-runner → stats.example.com",
    "backup → mail",
    "external clients → ports of vps",
  ])
    await page.getByRole("link", { name }).waitFor();
  if (click !== undefined) await page.getByRole("main").getByRole("link", { name: click }).first().press("Enter");
  await page.screenshot({ path });
  await page.context().close();
}

const [up, down] = steps;
try {
  await up?.();
  await prepare();
  await using browser = await openBrowser();
  const more = process.argv[2];
  for (const theme of ["light", "dark"]) {
    const dark = theme === "dark";
    const path = fileURLToPath(new URL(`../../docs/guides/map-${theme}.png`, import.meta.url));
    await photograph(browser, path, { width: 1_200, height: 640, dark });
    if (more === undefined) continue;
    await photograph(browser, join(more, `unfolded-${theme}.png`), { dark }, "Internet");
    await photograph(browser, join(more, `refused-${theme}.png`), { dark }, "ci-runner to cache.example.net");
    await photograph(browser, join(more, `phone-${theme}.png`), { width: 390, height: 844, isPhone: true, dark });
  }
  if (more !== undefined)
    await writeFile(
      join(more, "map.json"),
      JSON.stringify(await lab.client("h1").call("GET /v1/map", { protection: true })),
    );
} finally {
  await down?.();
  await endContainers(directory);
  await internet?.[Symbol.asyncDispose]();
  await rm(directory, { recursive: true, force: true, maxRetries: 10 });
}
