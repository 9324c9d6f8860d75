/** `node test/map/pictures.ts`, as root: makes the documentation's pictures of the map from a lab. Install Debian's `fonts-inter` first. */
import { fileURLToPath } from "node:url";
import type { MapLinkView } from "../../api/mesh-map.ts";
import { meshLab } from "../lab/mesh-lab.ts";
import { openBrowser, visit } from "./browser.ts";

const hosts = {
  vps: ["proxy", "grafana", "mail"],
  home: ["photos", "shop-frontend", "backup"],
  office: ["shop-database", "git", "ci-runner"],
};
/** Client, server, port and size. */
const transfers = [
  ["proxy", "photos", "8080", "46M"],
  ["proxy", "shop-frontend", "80", "7M"],
  ["proxy", "git", "3000", "2M"],
  ["shop-frontend", "shop-database", "5432", "3M"],
  ["backup", "mail", "873", "12M"],
  ["ci-runner", "git", "22", "5M"],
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
  { hosts: 3, containers: 3, words: ["--nat=h2=symmetric,h3=symmetric"] },
  { beforeAll: keep, afterAll: keep },
);
const names = Object.values(hosts).flat();
const labNameOf = (name: string) => lab.containers()[names.indexOf(name)]?.name ?? "";

const addressOf = async (name: string) =>
  /inet ([\d.]+)/.exec(await lab.ok(labNameOf(name), "ip", "address", "show", "ethwe"))?.[1] ?? "";

async function prepare(): Promise<void> {
  for (const [at, { name, netns }] of lab.containers().entries()) {
    await lab.ok(name.slice(0, 2), "weave", "detach", netns);
    await lab.ok(name.slice(0, 2), "weave", "attach", `--name=${names[at]}`, `--label=app=${names[at]}`, netns);
  }
  await lab.ok("h1", "rm", "/var/lib/weave/recovery-phrase");
  for (const [at, name] of Object.keys(hosts).entries())
    await lab.ok("h1", "weave", "host", "rename", `h${at + 1}`, name);
  await lab.client("h1").call("POST /v1/policy/objects", { manifests: [policy] });
  await lab.lab("delay", "h1", "h2", "7ms");
  await lab.lab("delay", "h1", "h3", "4ms");
  for (const [from, to, port, size] of transfers) {
    await lab.start(labNameOf(to), "iperf3", "--server", "--one-off", "--forceflush", "-p", port).printed("listening");
    await lab.ok(labNameOf(from), "iperf3", "--client", await addressOf(to), "-p", port, "--bytes", size);
    // An idle path would not show its kind.
    lab.start(labNameOf(from), "ping", await addressOf(to));
  }
  await lab.exec(labNameOf("grafana"), "curl", "-m2", `${await addressOf("shop-database")}:5432`);
}

async function photograph(): Promise<void> {
  await using browser = await openBrowser();
  for (const theme of ["light", "dark"]) {
    const { url } = JSON.parse(await lab.lab("map", "h1", "--json")) as MapLinkView;
    const { page } = await visit(browser, url, { width: 1_000, height: 520, dark: theme === "dark", density: 2 });
    await page.getByRole("link", { name: "grafana → shop-database" }).waitFor();
    await page.getByRole("link", { name: "ci-runner → git" }).waitFor();
    await page.screenshot({ path: fileURLToPath(new URL(`../../docs/guides/map-${theme}.png`, import.meta.url)) });
  }
}

const [up, down] = steps;
try {
  await up?.();
  await prepare();
  await photograph();
} finally {
  await down?.();
}
