/**
 * Every port of a container is guarded, whatever happens to the rules. Each runtime has two containers on h1: a *jailed* one, which a
 * policy isolates, and one *apart* on a network of its own. So no container may reach another. All their interfaces send the same hostile
 * frames to all others (all-interfaces.py), to a container of h2, and to a *foreign* one on Docker's way out, as Swarm's are.
 */
import { spawn } from "node:child_process";
import { existsSync, globSync, mkdtempSync, statSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, assert, beforeAll, expect, test } from "vitest";
import { wayOutBridge } from "../../host/network-devices.ts";
import { type ScratchNamespace, scratchNamespace } from "../../host/scratch-namespace.ts";
import { dockerClient } from "./docker-host.ts";
import { type LabProgram, meshLab, programOf, until } from "./mesh-lab.ts";
import { makeBusyboxImage, webImage } from "./podman-host.ts";
import { installRuntimes, removeRuntimes, runtimesOf } from "./runtime-drivers.ts";

const lab = meshLab({ hosts: 2, containers: 0 });
const folder = mkdtempSync(join(tmpdir(), "weave-ports-"));
const runtimes = Object.values(runtimesOf(lab, folder));
const docker = (...words: string[]) => lab.ok("h1", dockerClient, ...words);
let attack: LabProgram;
let remote: ScratchNamespace;
let remoteAddress = "";

beforeAll(async () => {
  await makeBusyboxImage(folder);
  await installRuntimes(lab, "h1", folder);
  const policies = runtimes.map(({ id, namespace, nameLabel }) => ({
    apiVersion: "networking.k8s.io/v1",
    kind: "NetworkPolicy",
    metadata: { name: "jail", namespace },
    spec: { podSelector: { matchLabels: { [nameLabel]: `${id}-jailed` } }, policyTypes: ["Ingress", "Egress"] },
  }));
  await writeFile(join(folder, "jail.yaml"), policies.map((one) => JSON.stringify(one)).join("\n---\n"));
  await lab.ok("h1", "weave", "policy", "apply", join(folder, "jail.yaml"));
  await until(async () => (await lab.exec("h1", dockerClient, "network", "inspect", "weave")).status === 0, {
    what: "Docker's network",
  });
  await Promise.all(
    runtimes.map(({ id, start }) => start("h1", [{ name: `${id}-jailed` }, { name: `${id}-apart`, isSeparate: true }])),
  );
  await docker("run", "--detach", "--name=foreign", `--network=${wayOutBridge}`, webImage);
  await docker("run", "--detach", "--name=free", "--network=weave", webImage);
  // No isolation may depend on Docker's rules.
  await lab.ok("h1", "iptables", "--insert", "DOCKER-USER", "--jump", "ACCEPT");

  const found = runtimes.flatMap((runtime) =>
    ["jailed", "apart"].map(async (role) => {
      const name = `${runtime.id}-${role}`;
      return [name, pathOf((await runtime.exec("h1", name, "readlink /proc/1/ns/net")).stdout)];
    }),
  );
  const foreign = pathOf(await docker("exec", "foreign", "readlink", "/proc/1/ns/net"));
  remote = await scratchNamespace("remote");
  remoteAddress = /[\d.]+/.exec(await lab.ok("h2", "weave", "attach", remote.path))?.[0] ?? "";
  const namespaces = { ...Object.fromEntries(await Promise.all(found)), foreign, remote: remote.path };
  const bridges: { address: string }[] = JSON.parse(
    await lab.ok("h1", "ip", "-json", "link", "show", "type", "bridge"),
  );
  const request = { namespaces, silent: ["remote"], gateways: [...new Set(bridges.map(({ address }) => address))] };
  const program = fileURLToPath(new URL("all-interfaces.py", import.meta.url));
  attack = programOf(spawn("python3", [program, JSON.stringify(request)]), "the attack");
});

afterAll(async () => {
  await attack?.stop();
  await remote?.[Symbol.asyncDispose]();
  await removeRuntimes(lab, ["h1"], folder);
});

/** `link`: as `net:[4026532001]`. */
function pathOf(link: string): string {
  const paths = globSync("/proc/[0-9]*").map((process) => `${process}/ns/net`);
  const isMeant = (path: string) => `net:[${existsSync(path) && statSync(path).ino}]` === link.trim();
  return paths.find(isMeant) ?? assert.fail(`no process is in ${link}`);
}

const rounds = () => attack.stdout().split("\n").slice(0, -1);

/** The frames that arrive in the next rounds. */
async function arrivals(): Promise<readonly string[]> {
  const first = rounds().length + 2;
  await until(async () => attack.stderr() !== "" || rounds().length >= first + 3, { what: "rounds of frames" });
  expect(attack.stderr()).toBe("");
  return [
    ...new Set(
      rounds()
        .slice(first)
        .flatMap((line) => JSON.parse(line) as string[]),
    ),
  ];
}

/** Containers of one network may ask for each other's MACs. */
const isPermitted = (arrival: string) =>
  /^\S+-jailed \S+ > (\S+-jailed|remote) \S+: honest ARP$/.test(arrival) && !/ eth1\b/.test(arrival);

/** Waits until permitted frames pass. No other frame has passed since the attack began. */
async function expectOnlyPermitted(): Promise<void> {
  const jailed = runtimes.length;
  await until(async () => (await arrivals()).filter(isPermitted).length === jailed * jailed, {
    what: "permitted frames",
  });
  const all = new Set(rounds().flatMap((line) => JSON.parse(line) as string[]));
  expect([...all].filter((arrival) => !isPermitted(arrival))).toEqual([]);
}

const pings = async (container: string, address: string) =>
  (await lab.exec("h1", dockerClient, "exec", container, "ping", "-c1", "-W2", address)).status === 0;
const gateway = async () =>
  (await docker("network", "inspect", "--format={{(index .IPAM.Config 0).Gateway}}", wayOutBridge)).trim();
const status = async () => (await lab.exec("h1", "weave", "status")).stdout;

test("no hostile frame passes, and the way out works", async () => {
  await expectOnlyPermitted();
  for (const container of ["docker-apart", "foreign"])
    expect(await pings(container, await gateway()), container).toBe(true);
  expect(await status()).not.toMatch(/Restart Docker|deletes weave's rules/);
});

test("a way out that Docker adds to a running container is guarded too", async () => {
  const jailed = ["--label=weave.namespace=docker", "--label=app=docker-jailed"];
  await docker("run", "--detach", "--name=late", ...jailed, webImage);
  await docker("network", "connect", "weave", "late");
  await docker("network", "disconnect", "bridge", "late");
  const rows = () => lab.ok("h1", "sh", "-c", "cat /run/weave/endpoints/*");
  const address = /172\.[\d.]+/.exec(await docker("exec", "late", "ip", "-4", "address"))?.[0];
  await until(async () => (await rows()).includes(`"${address}"`), { what: "the new way out" });
  expect(await pings("late", await gateway())).toBe(false);
  await docker("rm", "--force", "late");
});

test("a mark that another program overwrites shuts no port", async () => {
  const overwrite =
    "add table ip other; add chain ip other late { type filter hook postrouting priority 300; }; add rule ip other late meta mark set 1";
  await lab.ok("h1", "nft", overwrite);
  expect(await pings("free", remoteAddress)).toBe(true);
  await lab.ok("h1", "nft", "delete table ip other");
});

test("after iptables -F the mesh works again, and status says to restart Docker", async () => {
  await lab.ok("h1", "sh", "-c", "iptables --policy FORWARD DROP; iptables --flush");
  await until(() => pings("free", remoteAddress), { what: "the mesh", timeoutMs: 10_000 });
  await until(async () => (await status()).includes("Restart Docker"), { what: "the warning" });
  await expectOnlyPermitted();
});

test("no hostile frame passes while the rules are flushed again and again", async () => {
  await lab.ok("h1", "sh", "-c", "for pause in 0 0.05 0.1 0.2 0.4 0.6 0.7; do nft flush ruleset; sleep $pause; done");
  await expectOnlyPermitted();
});

test("without a router nothing passes after a flush, and no connection from then survives", async () => {
  const address = await gateway();
  await lab.lab("kill", "h1");
  await expectOnlyPermitted();
  await lab.ok("h1", "nft", "flush", "ruleset");
  // Docker's rules keep the kernel tracking connections.
  await lab.ok("h1", "iptables", "--append", "FORWARD", "--match=conntrack", "--ctstate=ESTABLISHED");
  expect(await arrivals()).toEqual([]);
  expect(await pings("docker-apart", address)).toBe(false);
  await docker("run", "--rm", `--network=${wayOutBridge}`, webImage, "ping", "-c1", "-W5", address);
  await lab.lab("start", "h1");
  await expectOnlyPermitted();
  await until(() => pings("docker-apart", address), { what: "the way out" });
});
