/** docs/guides/podman.md and more with the podman 5, netavark and Quadlet of Debian 13, on two machines that have the Debian package. */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { run } from "../../host/run.ts";
import { until } from "../lab/support/mesh-lab.ts";
import { makeBusyboxImage, webImage } from "../lab/support/runtimes/podman-host.ts";
import { blocksOf } from "../markdown.ts";
import { buildPackage } from "./built.ts";
import { Machine, machineFiles } from "./machine.ts";

const minute = 60_000;
const directory = mkdtempSync(join(tmpdir(), "weave-podman-"));
const packages = join(directory, "packages");
const hosts = ["host1", "host2"] as const;
type Host = (typeof hosts)[number];
const machines = new Map<Host, Machine>();

const machineOf = (host: Host) => machines.get(host) as Machine;
const underlay = (host: Host) => `192.0.2.${host.at(-1)}`;
const ok = async (host: Host, line: string) => (await machineOf(host).ok("sh", "-ec", line)).trim();
const write = (host: Host, file: string, text: string) =>
  machineOf(host).ok("sh", "-c", 'printf %s "$1" >"$0"', file, text);
const start = (host: Host, flags: string) => ok(host, `podman run -d ${flags} ${webImage}`);
const addressOf = (host: Host, name: string) =>
  ok(host, `podman inspect --format '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' ${name}`);

/** The message of a command that must fail. */
async function failure(host: Host, line: string): Promise<string> {
  const { status, stderr } = await machineOf(host).exec("sh", "-c", line);
  expect(status, line).not.toBe(0);
  return stderr;
}

/** Repeats the line, because a name takes a moment to reach the other host. */
async function prints(host: Host, line: string, wanted: string): Promise<void> {
  let printed = "";
  const isPrinted = async () => {
    const { stdout, stderr } = await machineOf(host).exec("sh", "-c", line);
    printed = stdout + stderr;
    return stdout.trim() === wanted;
  };
  await until(isPrinted, { what: line, timeoutMs: 2 * minute, everyMs: 500 }).catch(() => {
    throw new Error(`${host}# ${line}\nprinted ${printed}\nand not ${wanted}`);
  });
}

/** From the container `client` on host2. */
const serves = (name: string) => prints("host2", `podman exec client timeout 10 wget -qO- http://${name}`, "hello");
const resolves = (name: string, address: string) =>
  prints("host2", `podman exec client nslookup -type=a ${name}.weave.internal | sed -n '3,$s/^Address: //p'`, address);

async function boot(host: Host): Promise<void> {
  const name = `podman-${process.pid}-${host}`;
  machines.set(host, await Machine.boot(name, join(directory, host), packages, { persistent: true }));
}

async function connect(): Promise<void> {
  const [first, second] = hosts.map((host) => machineOf(host).name);
  await run("ip", `link add eth0 netns ${first} type veth peer name eth0 netns ${second}`.split(" "));
  for (const host of hosts) await ok(host, `ip address add ${underlay(host)}/24 dev eth0; ip link set eth0 up`);
}

beforeAll(async () => {
  const file = basename(await buildPackage(packages));
  const files = await machineFiles(13, ["aardvark-dns", "catatonit", "curl", "netavark", "podman", "runc"]);
  await makeBusyboxImage(packages);
  for (const host of hosts) {
    await run("cp", ["--archive", files, join(directory, host)], { timeoutMs: 5 * minute });
    await boot(host);
    // podman's default limits need CAP_SYS_RESOURCE and the pids controller, which a machine may lack.
    const limits = '[containers]\ndefault_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]\npids_limit = 0\n';
    await write(host, "/etc/containers/containers.conf", limits);
    await ok(host, `dpkg --install /packages/${file}; podman load --input /packages/busybox.tar`);
  }
  await connect();
  await ok("host1", "weave launch");
  // The tests choose addresses in it.
  await ok("host1", "weave network add mesh --subnet 10.38.0.0/15");
  const { token } = JSON.parse(await ok("host1", "weave invite --json")) as { token: string };
  await ok("host2", `weave join ${token}`);
}, 40 * minute);

afterAll(async () => {
  for (const machine of machines.values()) await machine.end();
  rmSync(directory, { recursive: true, force: true });
}, 5 * minute);

test("the guide's lines and Quadlet files do what it says", { timeout: 10 * minute }, async () => {
  expect(await ok("host1", "podman --version")).toMatch(/ 5\./);
  const guide = readFileSync(new URL("../../docs/guides/podman.md", import.meta.url), "utf8");
  const blocks = blocksOf(guide.replaceAll("IMAGE", webImage));
  expect(blocks.length).toBeGreaterThan(5);
  for (const { language, text } of blocks) {
    if (language === "ini") await write("host1", /^# (\S+)/.exec(text)?.[1] ?? "", text);
    for (const [, host, line = "", shown = ""] of text.matchAll(/^(host[12])# (.*)\n((?:(?!host[12]#).+\n)*)/gm))
      await (shown === "" ? ok(host as Host, line) : prints(host as Host, line, shown.trim()));
  }
  await start("host2", "--network mesh --name client");
  for (const name of ["www", "proxy", "db.weave.internal"]) await serves(name);
  await prints("host2", `curl -s -m 10 http://${underlay("host1")}:8080`, "hello");
});

test("a container reaches the outside with its host's address, unless the network is internal", async () => {
  // host2 has no route to the mesh by the underlay, and drops packets from there with a container's address.
  await ok("host2", "echo 1 >/proc/sys/net/ipv4/conf/eth0/rp_filter");
  await start("host2", "--network host --name outside");
  const get = `timeout 10 wget -qO- http://${underlay("host2")}`;
  await prints("host1", `podman exec web ${get}`, "hello");
  expect(await failure("host1", `podman run --rm --network mesh-only ${webImage} ${get}`)).toContain("unreachable");
});

test("--ip and --mac-address hold over restart and reload, and rm frees name and address", async () => {
  const flags = "--network mesh --ip 10.38.0.9 --mac-address 02:00:00:00:00:09";
  await start("host1", `${flags} --name fixed`);
  for (const line of ["true", "podman restart -t0 fixed", "podman network reload fixed"]) {
    await ok("host1", line);
    expect(await ok("host1", "podman exec fixed ip address show eth0")).toMatch(/02:00:00:00:00:09.*10\.38\.0\.9\/15/s);
    await serves("fixed");
  }
  expect(await failure("host2", `podman run --rm --network mesh --ip 10.38.0.9 ${webImage} true`)).toContain(
    "10.38.0.9",
  );
  await ok("host1", "podman rm -f -t0 fixed");
  await resolves("fixed", "");
  await start("host2", `${flags} --name moved`);
  await prints("host1", "podman exec web timeout 10 wget -qO- http://moved", "hello");
});

test("network connect and disconnect, on a running container", async () => {
  await start("host1", "--name late");
  await ok("host1", "podman network connect --alias later mesh late");
  await serves("later");
  await prints("host1", "podman exec late timeout 10 wget -qO- http://client.weave.internal", "hello");
  await ok("host1", "podman network disconnect mesh late");
  await resolves("later", "");
  expect(await ok("host1", "podman exec late ip -o link")).not.toContain("eth1");
});

test("a pod has its name, and --subnet gives different addresses on each host", async () => {
  for (const host of hosts) await ok(host, "podman network create -d weave --subnet 10.35.0.0/16 backend");
  await ok("host1", "podman pod create --network backend --name app");
  await start("host1", "--pod app --name in-pod");
  await start("host2", "--network backend --name worker");
  expect(await failure("host2", "podman exec worker timeout 3 wget -qO- http://client")).toContain("bad address");
  await prints("host2", "podman exec worker timeout 10 wget -qO- http://app", "hello");
  const addresses = [await addressOf("host1", "in-pod"), await addressOf("host2", "worker")];
  expect([...new Set(addresses)]).toEqual(hosts.map(() => expect.stringMatching(/^10\.35\./)));
});

test("errors say what to do", async () => {
  expect(await failure("host1", `podman run --rm --network mesh -p 81:80 ${webImage} true`)).toContain("--internal");
  expect(await failure("host1", "podman network create -d weave -o vlan=7 other")).toContain("does not support --opt");
  await ok("host1", "useradd --system --create-home user");
  const rootless = "cd /; runuser -u user -- podman network create -d weave mesh";
  expect(await failure("host1", rootless)).toContain("Run podman as root");
});

test("without a router containers keep their network and can end, and none starts", async () => {
  const address = await addressOf("host1", "web");
  await ok("host1", "systemctl stop weave");
  await serves(address);
  for (const line of [`podman run --rm --network mesh ${webImage} true`, "podman network create -d weave other"])
    expect(await failure("host1", line)).toMatch(/cannot connect to the router.*weave launch/);
  expect(await ok("host1", "podman rm -f -t0 web 2>&1")).toBe("web");
  await ok("host1", "systemctl start weave; weave status --ready --wait 60s");
});

test("after a power failure containers wait for a slow router, and start", { timeout: 10 * minute }, async () => {
  await ok("host1", "sed -i '/^Network=/a IP=10.39.0.9' /etc/containers/systemd/shop.container");
  await ok("host1", "systemctl daemon-reload; systemctl restart shop; systemctl enable podman-restart");
  await start("host1", "--network mesh --restart always --name always");
  await resolves("shop", "10.39.0.9");
  // The router starts only when a container waits for it.
  const slowStart = `[Service]
ExecStart=
ExecStart=sh -c 'until journalctl -b -q -g "^weave: waiting for the router"; do sleep 1; done; exec weave launch --foreground'
`;
  await ok("host1", "mkdir /etc/systemd/system/weave.service.d");
  await write("host1", "/etc/systemd/system/weave.service.d/slow.conf", slowStart);

  await ok("host2", "ip link delete eth0");
  await machineOf("host1").end();
  machines.delete("host1");
  await boot("host1");
  await connect();
  for (const name of ["shop", "store", "always"]) await serves(name);
  await resolves("shop", "10.39.0.9");
});
