/**
 * The README's own lines, from the installation to two containers that talk by name, on fresh hosts with Debian 12 and 13 that have
 * Docker and nothing of weave. The package is on both hosts already, and only TOKEN is replaced. The hosts have no
 * internet, so the time excludes the download of dependencies.
 */
import { spawn } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { run } from "../../host/run.ts";
import { until } from "../lab/support/mesh-lab.ts";
import { blocksOf } from "../markdown.ts";
import { buildPackage } from "./built.ts";
import { connect, dockerHostFiles, Machine } from "./machine.ts";

const minute = 60_000;
const page = "Welcome to nginx";

/** File systems for the README's images, from Debian's programs. Like the official image, nginx listens on IPv4 and IPv6. */
const makeImages = `cd "$1"
mkdir -p busybox/bin nginx/etc/nginx nginx/var/lib/nginx nginx/var/log/nginx nginx/run
cp /bin/busybox busybox/bin && ln -s busybox busybox/bin/wget
cp --dereference --parents /usr/sbin/nginx /etc/passwd /etc/group $(ldd /usr/sbin/nginx | grep -o '/[^ ]*') nginx
echo 'daemon off; events {} http { server { listen 80; listen [::]:80; return 200 "${page}"; } }' >nginx/etc/nginx/nginx.conf
for image in busybox nginx; do tar -C $image -cf $image.tar .; done`;

const directory = mkdtempSync(join(tmpdir(), "weave-first-minute-"));
const packages = join(directory, "packages");

beforeAll(async () => {
  mkdirSync(packages);
  await buildPackage(packages);
  await run("sh", ["-euc", makeImages, "sh", packages], { timeoutMs: minute });
}, 15 * minute);
afterAll(() => rmSync(directory, { recursive: true, force: true }), minute);

describe.for([12, 13] as const)("on Debian %i", (release) => {
  test("the README's lines connect two containers in under 60 seconds", { timeout: 30 * minute }, async () => {
    const [host1, host2] = await bootHosts(await dockerHostFiles(release));
    const hosts: Readonly<Record<string, Machine>> = { host1, host2 };
    const capture = await startCapture(host1);

    const times: string[] = [];
    const started = performance.now();
    let token = "";
    let output = "";
    for (const { host, command } of readmeLines()) {
      const line = command.replace("TOKEN", token);
      output = await (hosts[host] as Machine).ok("env", "--chdir=/packages", "bash", "-o", "pipefail", "-c", line);
      if (command === "weave invite") token = /weave join (\S+)/.exec(output)?.[1] ?? "";
      times.push(`${secondsSince(started).toFixed(1).padStart(6)} s  ${host}# ${command}`);
    }
    const seconds = secondsSince(started);
    console.log(`Debian ${release}:\n${times.join("\n")}`);

    expect(output).toContain(page);
    const onCable = await capture();
    expect(onCable).toContain(".6783: UDP");
    expect(onCable).not.toContain(page);
    for (const host of [host1, host2]) expect(await host.ok("systemctl", "is-active", "weave")).toBe("active\n");
    expect(seconds).toBeLessThan(60);
  });
});

const secondsSince = (startedMs: number) => (performance.now() - startedMs) / 1_000;

/** The installation, on each host in turn; then the lines of the next block that have a prompt. */
function readmeLines(): readonly { readonly host: string; readonly command: string }[] {
  const readme = readFileSync(new URL("../../README.md", import.meta.url), "utf8");
  const [, install, use] = blocksOf(readme.slice(readme.indexOf("## On real hosts")));
  const prompted = [...(use?.text ?? "").matchAll(/^(host[12])# (.*?)(?: +#.*)?$/gm)];
  expect(prompted.length).toBeLessThanOrEqual(5);
  return [
    ...["host1", "host2"].map((host) => ({ host, command: install?.text.trim() ?? "" })),
    ...prompted.map(([, host = "", command = ""]) => ({ host, command })),
  ];
}

/** Two hosts that have the images. */
async function bootHosts(tree: string): Promise<readonly [Machine, Machine]> {
  const boot = async (name: string) => {
    const host = await Machine.boot(`${name}-${process.pid}`, tree, packages);
    onTestFinished(() => host.end(), 5 * minute);
    await host.ok("docker", "import", "--change=ENV PATH=/bin", "/packages/busybox.tar", "busybox");
    await host.ok("docker", "import", '--change=CMD ["/usr/sbin/nginx"]', "/packages/nginx.tar", "nginx");
    return host;
  };
  const hosts = [await boot("host1"), await boot("host2")] as const;
  await connect(...hosts);
  return hosts;
}

/** Records the cable's packets. The result returns them as text. */
async function startCapture({ name }: Machine): Promise<() => Promise<string>> {
  const words = `--net=/run/netns/${name} tcpdump --immediate-mode -l -n -A -B 65536 -i eth0`;
  const tcpdump = spawn("nsenter", words.split(" "));
  onTestFinished(() => void tcpdump.kill());
  const printed = { stdout: "", stderr: "" };
  for (const stream of ["stdout", "stderr"] as const) {
    tcpdump[stream].on("data", (bytes: Buffer) => (printed[stream] += bytes.toString()));
  }
  await until(async () => printed.stderr.includes("listening on"), { what: "tcpdump to listen" });
  return async () => {
    await run("ping", ["-c1", "-w60", "192.0.2.2"], { netns: `/run/netns/${name}`, timeoutMs: 2 * minute });
    await until(async () => printed.stdout.includes("ICMP echo reply"), { what: "tcpdump to print all packets" });
    return printed.stdout;
  };
}
