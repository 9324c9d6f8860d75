/**
 * Runs the table of docs/reference/runtimes.md: each runtime with each feature. Servers run on h1, and their clients on h2, which is also
 * the gateway to a site. The cells of a row run at the same time.
 */
import { mkdtempSync, readFileSync } from "node:fs";
import { rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { labKill, labStart } from "../../weave-cli/lab/power.ts";
import { approveName, approveRoute } from "./admin.ts";
import { dockerClient, endContainers } from "./docker-host.ts";
import { type MeshLab, meshLab, until } from "./mesh-lab.ts";
import { makeBusyboxImage } from "./podman-host.ts";
import { bootRuntimes, installRuntimes, type Runtime, removeRuntimes, runtimesOf } from "./runtime-drivers.ts";
import { machine, type Site, siteAddressOf, siteNetwork, siteOf } from "./site.ts";

const hosts = ["h1", "h2"] as const;
const internet = "203.0.113.7";
const page = readFileSync(new URL("../../docs/reference/runtimes.md", import.meta.url), "utf8");

/** One runtime's containers. Their names begin with its id. */
class Column {
  readonly #runtime: Runtime;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  name(role: string): string {
    return `${this.#runtime.id}-${role}`;
  }

  /** Returns the line's output, or "failed". */
  async output(host: string, role: string, line: string): Promise<string> {
    const { status, stdout, stderr } = await this.#runtime.exec(host, this.name(role), `(${line}) || echo failed`);
    return status === 0 ? stdout.trim() : `cannot run ${line}: ${stderr}`;
  }

  /** Repeats the line, because names and labels take a moment to reach the other host. */
  async prints(host: string, role: string, line: string, wanted: string): Promise<void> {
    let printed = "";
    const isPrinted = async () => {
      printed = await this.output(host, role, line);
      return printed === wanted;
    };
    await until(isPrinted, { what: line, everyMs: 300 }).catch(() => {});
    expect(printed, `${this.name(role)}# ${line}`).toBe(wanted);
  }
}

const get = (name: string, seconds = 3) => `timeout ${seconds} wget -qO- ${name}`;
const lookUp = (name: string) => `nslookup -type=a ${name}.weave.internal | sed -n '3,$s/^Address: //p' | sort | xargs`;
const ownAddress = "ip -4 -o address | sed -n 's,.* inet \\(10\\.[0-9.]*\\)/.*,\\1,p'";

type Cell = (column: Column, runtime: Runtime) => Promise<void>;

/** The name has the server's present address, and no other. */
async function hasName(column: Column): Promise<void> {
  const address = await column.output("h1", "server", ownAddress);
  expect(address).toMatch(/^10\.[\d.]+$/);
  await column.prints("h2", "client", lookUp(column.name("server")), address);
  await column.prints("h2", "client", get(column.name("server")), "hello");
}

/** The policy allows only `client` to connect to `server`. */
async function hasPolicy(column: Column): Promise<void> {
  await column.prints("h2", "client", get(column.name("server")), "hello");
  // Only the policy stops the stranger: the server reaches it.
  await column.prints("h1", "server", get(column.name("stranger")), "hello");
  const server = column.name("server");
  expect(await column.output("h2", "stranger", `${lookUp(server)}; ${get(server, 2)}`)).toMatch(/^10\.[\d.]+\nfailed$/);
}

/** The site's machine answers with the address that it sees. */
async function hasRoute(column: Column, runtime: Runtime): Promise<void> {
  for (const target of runtime.id === "cni" ? ["printer"] : ["printer", internet])
    await column.prints("h1", "server", get(target), siteAddressOf("h2"));
}

async function hasSeparateNetwork(column: Column, runtime: Runtime): Promise<void> {
  await runtime.start("h1", [{ name: column.name("inner"), isSeparate: true }]);
  await runtime.start("h2", [{ name: column.name("peer"), isSeparate: true }]);
  await column.prints("h2", "peer", get(column.name("inner")), "hello");
  const address = await column.output("h2", "peer", lookUp(column.name("inner")));
  expect(address).toMatch(/^10\.[\d.]+$/);
  expect(await column.output("h2", "client", `${lookUp(column.name("inner"))}; ${get(address, 2)}`)).toBe("failed");
}

async function followsHealth(column: Column, runtime: Runtime): Promise<void> {
  const [pool, replicas] = [column.name("pool"), ["one", "two"]];
  await runtime.start(
    "h1",
    replicas.map((role) => ({ name: column.name(role), pool })),
  );
  const [one = "", two = ""] = await Promise.all(replicas.map((role) => column.output("h1", role, ownAddress)));
  const answers = (...addresses: string[]) => column.prints("h2", "client", lookUp(pool), addresses.sort().join(" "));
  const setHealth = async (role: string, command: "touch" | "rm") => {
    expect(await column.output("h1", role, `${command} /tmp/healthy`)).toBe("");
    await runtime.checkHealth?.("h1", column.name(role));
  };
  // No check has passed yet.
  await answers(one, two);
  await setHealth("one", "touch");
  await answers(one);
  await setHealth("two", "touch");
  await answers(one, two);
  await setHealth("one", "rm");
  await answers(two);
}

async function hasEverything(column: Column, runtime: Runtime): Promise<void> {
  for (const cell of [hasName, hasPolicy, hasRoute]) await cell(column, runtime);
}

const cells = {
  name: hasName,
  policy: hasPolicy,
  "separate network": hasSeparateNetwork,
  route: hasRoute,
  health: followsHealth,
  async "restart of the container"(column, runtime) {
    await runtime.restart("h1", column.name("server"));
    await hasEverything(column, runtime);
  },
  async "reboot of the host"(column, runtime) {
    await runtime.boot?.("h1", column.name("server"));
    await hasEverything(column, runtime);
  },
} satisfies Record<string, Cell>;

type Row = keyof typeof cells;
/** The rows of `./test/run`. */
export const coreRows: readonly Row[] = ["name", "policy"];
export const otherRows: readonly Row[] = (Object.keys(cells) as Row[]).filter((row) => !coreRows.includes(row));

/** The lines of the page's table, without links and backquotes. */
const [headings = [], ...lines] = [...page.matchAll(/^\| (.*) \|$/gm)].map(([, line = ""]) =>
  line.replace(/\]\([^)]*\)|[[`]/g, "").split(" | "),
);
const cellAt = (row: string, heading: string) => lines.find(([name]) => name === row)?.[headings.indexOf(heading)];

/** Call it at the top of a test file. */
export function testRuntimeTable(rows: readonly Row[]): void {
  const lab = meshLab({ hosts: 2, containers: 0 });
  const site = siteOf(lab, [internet]);
  const folder = mkdtempSync(join(tmpdir(), "weave-table-"));
  const runtimes = runtimesOf(lab, folder);
  beforeAll(() => setUp(lab, site, folder, Object.values(runtimes)));
  afterAll(() => removeRuntimes(lab, hosts, folder));

  test("the page has each runtime and each feature, and a reason for each cell that is not tested", () => {
    expect(headings.slice(1)).toEqual(Object.keys(runtimes));
    expect(lines.map(([row]) => row)).toEqual(Object.keys(cells));
    const reasons = [...page.matchAll(/^(\d)\. /gm)].map(([, number]) => `no (${number})`);
    expect(new Set(lines.flatMap((line) => line.slice(1)))).toEqual(new Set(["yes", ...reasons]));
  });

  for (const row of rows)
    describe(row, () => {
      if (row === "reboot of the host") beforeAll(() => reboot(lab, "h1", folder));
      for (const [heading, runtime] of Object.entries(runtimes))
        if (cellAt(row, heading) === "yes") test.concurrent(heading, () => cells[row](new Column(runtime), runtime));
    });
}

async function setUp(lab: MeshLab, site: Site, folder: string, runtimes: readonly Runtime[]): Promise<void> {
  await makeBusyboxImage(folder);
  await Promise.all(hosts.map((host) => installRuntimes(lab, host, folder)));
  await site.connect("h2");
  await lab.ok("h2", "ip", "route", "replace", "default", "via", machine);
  for (const network of [siteNetwork, "default"]) {
    await lab.client("h2").call("PUT /v1/routes", { network });
    await approveRoute(lab, "h2", network);
  }
  await approveName(lab, "h2", "printer");
  await lab.ok("h2", "weave", "dns-add", machine, "--name", "printer");
  await writeFile(join(folder, "policies.yaml"), runtimes.map(policyOf).join("\n---\n"));
  await lab.ok("h1", "weave", "policy", "apply", join(folder, "policies.yaml"));
  for (const host of hosts) {
    const hasNetwork = async () => (await lab.exec(host, dockerClient, "network", "inspect", "weave")).status === 0;
    await until(hasNetwork, { what: `Docker's network on ${host}`, everyMs: 300 });
  }
  const starts = runtimes.flatMap(({ id, start }) => [
    start("h1", [{ name: `${id}-server`, hasRoute: true }]),
    start("h2", [{ name: `${id}-client` }, { name: `${id}-stranger` }]),
  ]);
  await Promise.all(starts);
}

function policyOf({ id, namespace, nameLabel }: Runtime): string {
  const select = (role: string) => ({ podSelector: { matchLabels: { [nameLabel]: `${id}-${role}` } } });
  const spec = { ...select("server"), ingress: [{ from: [select("client")], ports: [{ port: 80 }] }] };
  const metadata = { name: "server", namespace };
  return JSON.stringify({ apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy", metadata, spec });
}

/** As after a power failure. */
async function reboot(lab: MeshLab, host: string, folder: string): Promise<void> {
  await labKill(lab.name, host, "host");
  await endContainers(join(folder, host));
  await rm(join(folder, host, "run"), { recursive: true });
  await labStart(lab.name, host, { connected: true });
  await bootRuntimes(lab, host, folder);
}
