/**
 * `node test/map/project-pictures.ts [FOLDER]`, as root: makes the documentation's picture of the view by project, from
 * a lab in which Compose runs 30 containers on three hosts. FOLDER gets more views and the router's answers, to check a
 * change of the page by eye. Install Debian's `fonts-inter` first.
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

interface ComposeService {
  /** The number of replicas on each of the three hosts. */
  readonly replicas: readonly number[];
  readonly port: number;
  /** The servers from which each replica gets a page every few seconds. */
  readonly uses?: readonly string[];
  readonly more?: object;
}

const hosts = ["vps", "home", "office"];
const projects: Readonly<Record<string, Readonly<Record<string, ComposeService>>>> = {
  edge: {
    proxy: { replicas: [1], port: 80, uses: ["web:8080", "wordpress:80"], more: { ports: ["443:80"] } },
  },
  shop: {
    web: { replicas: [2, 2, 2], port: 8_080, uses: ["api:3000"], more: { labels: { "weave.service": "web" } } },
    api: {
      replicas: [0, 2, 2],
      port: 3_000,
      uses: ["db:5432", "cache:6379"],
      more: { labels: { "weave.service": "api" } },
    },
    worker: { replicas: [0, 2, 3], port: 9_000, uses: ["db:5432"] },
    cache: { replicas: [0, 1], port: 6_379 },
    db: { replicas: [0, 0, 1], port: 5_432 },
  },
  blog: {
    wordpress: { replicas: [1, 2], port: 80, uses: ["mariadb:3306", "db:5432"] },
    mariadb: { replicas: [0, 1], port: 3_306 },
  },
  monitoring: {
    grafana: { replicas: [1], port: 3_000, uses: ["prometheus:9090"] },
    prometheus: { replicas: [0, 0, 1], port: 9_090, uses: ["exporter:9100", "api:3000"] },
    exporter: { replicas: [1, 1, 1], port: 9_100 },
  },
};
const selecting = (service: string) => ({ matchLabels: { "com.docker.compose.service": service } });
const inProject = (name: string) => ({ namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": name } } });
const policies = Object.entries({
  "shop/internal": { podSelector: {}, ingress: [{ from: [{ podSelector: {} }] }] },
  "shop/web": { podSelector: selecting("web"), ingress: [{ ports: [{ port: 8_080 }] }] },
  "shop/metrics": { podSelector: selecting("api"), ingress: [{ from: [inProject("monitoring")] }] },
  "blog/database": { podSelector: selecting("mariadb"), ingress: [{ from: [{ podSelector: {} }] }] },
  "blog/allow-all": { podSelector: selecting("wordpress"), ingress: [{}] },
}).map(([id, spec]) => {
  const [namespace, name] = id.split("/");
  return { apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy", metadata: { namespace, name }, spec };
});

const steps: (() => Promise<void>)[] = [];
const keep = (step: () => Promise<void>) => void steps.push(step);
const lab = meshLab({ hosts: 3, containers: 0 }, { beforeAll: keep, afterAll: keep });
const directory = await mkdtemp(join(tmpdir(), "weave-pictures-"));
const sh = (host: string, script: string) => lab.ok(host, "sh", "-ec", script);
const compose = (host: string, project: string) =>
  `${dockerClient} compose -p ${project} -f ${directory}/${host}-${project}.yaml`;
let internet: ScratchNamespace | undefined;

function serviceOn(at: number, name: string, { replicas, port, uses = [], more }: ComposeService): object {
  const requests = uses.map((server) => `busybox timeout 2 busybox wget -qO/dev/null http://${server}/;`).join(" ");
  const script = `busybox httpd -p ${port} -h /www; while :; do ${requests} busybox sleep 10; done`;
  const isSick = name === "api" && at === 1;
  return {
    image: busyboxImage,
    command: ["busybox", "sh", "-c", script],
    stop_signal: "SIGKILL",
    volumes: [`${directory}/www:/www`],
    deploy: { replicas: replicas[at] },
    ...(isSick && { healthcheck: { test: ["CMD", "busybox", "false"], interval: "1h" } }),
    ...more,
  };
}

async function startHost(name: string, at: number): Promise<void> {
  const host = `h${at + 1}`;
  await lab.ok("h1", "weave", "host", "rename", host, name);
  await startDocker(lab, host, directory, { release: 28 });
  await sh(host, `${dockerClient} load -qi ${directory}/busybox.tar`);
  await until(() => sh(host, `${dockerClient} network inspect weave`).then(Boolean, () => false), {
    what: "Docker's network",
  });
  for (const [project, all] of Object.entries(projects)) {
    const here = Object.entries(all).filter(([, { replicas }]) => replicas[at]);
    if (here.length === 0) continue;
    const services = Object.fromEntries(here.map(([service, spec]) => [service, serviceOn(at, service, spec)]));
    const networks = { default: { name: "weave", external: true } };
    await writeFile(`${directory}/${host}-${project}.yaml`, JSON.stringify({ services, networks }));
    await sh(host, `${compose(host, project)} up -d`);
  }
}

async function prepare(): Promise<void> {
  internet = await internetOf(lab, ["h1"]);
  await makeBusyboxImage(directory);
  await sh("h1", `rm /var/lib/weave/recovery-phrase; mkdir ${directory}/www`);
  await writeFile(join(directory, "www/index.html"), Buffer.alloc(200_000));
  await lab.client("h1").call("POST /v1/policy/objects", { manifests: policies });
  await Promise.all(hosts.map(startHost));
  for (const name of ["pihole", "portainer", "registry"])
    await sh("h2", `${dockerClient} run -d --network weave --name ${name} ${busyboxImage} busybox httpd -f`);
  for (let job = 0; job < 4; job++)
    await sh("h3", `${compose("h3", "shop")} run --rm -T worker busybox wget -qO/dev/null http://db:5432/`);
  await sendVisitors(internet, 443, 20);
}

/** `click`: the name of a link in the graph. */
async function photograph(browser: Browser, path: string, options: VisitOptions, click?: RegExp): Promise<void> {
  const { url } = JSON.parse(await lab.lab("map", "h1", "--json")) as MapLinkView;
  const { page } = await visit(browser, url, options);
  const inGraph = (name: string | RegExp) => page.getByRole("main").getByRole("link", { name }).first();
  await page.getByRole("link", { name: "Projects" }).click();
  for (const name of [
    "4 finished",
    "blog/wordpress to shop/db",
    "edge/proxy to shop/web",
    "external clients to edge/proxy",
  ])
    await inGraph(name).waitFor({ state: "attached" });
  if (click !== undefined) await inGraph(click).press("Enter");
  await page.screenshot({ path });
  await page.context().close();
}

const [up, down] = steps;
try {
  await up?.();
  await prepare();
  const more = process.argv[2];
  await using browser = await openBrowser();
  const path = fileURLToPath(new URL("../../docs/guides/map-projects.png", import.meta.url));
  await photograph(browser, path, { width: 1_440, height: 760 });
  if (more !== undefined) {
    await writeFile(
      join(more, "projects.json"),
      JSON.stringify(await lab.client("h1").call("GET /v1/map", { protection: true })),
    );
    await photograph(browser, join(more, "projects-light.png"), { width: 1_440, height: 900 });
    await photograph(browser, join(more, "projects-dark.png"), { width: 1_440, height: 900, dark: true }, /^api/);
    await photograph(browser, join(more, "projects-phone.png"), { width: 390, height: 844, isPhone: true });
  }
} finally {
  await down?.();
  await endContainers(directory);
  await internet?.[Symbol.asyncDispose]();
  await rm(directory, { recursive: true, force: true, maxRetries: 10 });
}
