/**
 * Every port of a container is guarded, whatever happens to the rules. Each runtime has two containers on h1: a *jailed* one, which a
 * policy isolates, and one *apart* on a network of its own. So no container may reach another. All their interfaces send the same hostile
 * frames to all others (all-interfaces.py), to a container of h2, and to a *foreign* one on Docker's egress interface, as Swarm's are.
 */
import { spawn } from "node:child_process";
import { fileURLToPath } from "node:url";
import { afterAll, assert, beforeAll, expect, test } from "vitest";
import { egressBridge } from "../../../host/devices/network-devices.ts";
import { listNamespaces, netnsIdentityIfAny } from "../../../host/netns.ts";
import { type Box, containerLab, networkPolicy, selecting, soon } from "../support/container-lab.ts";
import { type LabProgram, programOf, until } from "../support/mesh-lab.ts";
import { egressAddressOf } from "../support/runtimes/docker-host.ts";
import { webImage } from "../support/runtimes/podman-host.ts";
import { clearRuntimes, installRuntimes, runtimesOf } from "../support/runtimes/runtime-drivers.ts";

const lab = containerLab({ hosts: 2, containers: 0 });
const runtimes = Object.values(runtimesOf(lab, lab.directory));
const sh = (script: string) => lab.sh("h1", script);
let attack: LabProgram;
let remote: Box;
/** The host's address on Docker's egress interface. */
let gateway: string;

beforeAll(async () => {
  await lab.makeImage();
  await installRuntimes(lab, "h1", lab.directory);
  const started = runtimes.map(async ({ id, namespace, nameLabel, start, exec }) => {
    const [jailed, apart] = [`${id}-jailed`, `${id}-apart`];
    await lab.apply(
      networkPolicy(`${namespace}/jail`, { ...selecting(jailed, nameLabel), policyTypes: ["Ingress", "Egress"] }),
    );
    await start("h1", [{ name: jailed }, { name: apart, isSeparate: true }]);
    return Promise.all(
      [jailed, apart].map(async (name) => [
        name,
        await pathOf((await exec("h1", name, "readlink /proc/1/ns/net")).stdout),
      ]),
    );
  });
  const containers = Object.fromEntries((await Promise.all(started)).flat());
  await sh(
    `docker run -d --name foreign --network ${egressBridge} ${webImage}; docker run -d --name free --network weave ${webImage}`,
  );
  // No isolation may depend on Docker's rules.
  await sh("iptables --insert DOCKER-USER --jump ACCEPT");
  gateway = await sh(`docker network inspect -f '{{(index .IPAM.Config 0).Gateway}}' ${egressBridge}`);
  remote = await lab.attach("h2");
  const foreign = await pathOf(await sh("docker exec foreign readlink /proc/1/ns/net"));
  const gateways = [...new Set((await sh("ip link show type bridge")).match(/(?<=link\/ether )\S+/g))];
  const request = { namespaces: { ...containers, foreign, remote: remote.path }, silent: ["remote"], gateways };
  const program = fileURLToPath(new URL("../support/attacks/all-interfaces.py", import.meta.url));
  attack = programOf(spawn("python3", [program, JSON.stringify(request)]), "the attack");
});

afterAll(async () => {
  await attack?.stop();
  await clearRuntimes(lab, ["h1"], lab.directory);
});

/** `link`: as `net:[4026532001]`. */
async function pathOf(link: string): Promise<string> {
  for (const path of await listNamespaces())
    if (`net:[${(await netnsIdentityIfAny(path))?.split(":")[1]}]` === link.trim()) return path;
  return assert.fail(`no process is in ${link}`);
}

const rounds = () => attack.stdout().split("\n").slice(0, -1);
const arrivalsFrom = (round: number) => [
  ...new Set(
    rounds()
      .slice(round)
      .flatMap((line): string[] => JSON.parse(line)),
  ),
];

/** The frames that arrive in the next rounds. */
async function arrivals(): Promise<readonly string[]> {
  const first = rounds().length + 2;
  await until(async () => attack.stderr() !== "" || rounds().length >= first + 3, { what: "rounds of frames" });
  expect(attack.stderr()).toBe("");
  return arrivalsFrom(first);
}

/** Containers of one network may ask for each other's MACs. */
const isPermitted = (arrival: string) =>
  /^\S+-jailed \S+ > (\S+-jailed|remote) \S+: honest ARP$/.test(arrival) && !/ eth1\b/.test(arrival);

/** Waits until permitted frames pass. No other frame has passed since the attack began. */
async function expectOnlyPermitted(): Promise<void> {
  await soon(async () => (await arrivals()).filter(isPermitted)).toHaveLength(runtimes.length ** 2);
  expect(arrivalsFrom(0).filter((arrival) => !isPermitted(arrival))).toEqual([]);
}

const pings = async (container: string, address: string) =>
  (await lab.attempt("h1", `docker exec ${container} ping -c1 -W2 ${address}`)).status === 0;

test("no hostile frame passes, and the egress interface works", async () => {
  await expectOnlyPermitted();
  for (const container of ["docker-apart", "foreign"]) await soon(() => pings(container, gateway)).toBe(true);
  expect(await lab.says("h1", "weave status")).not.toMatch(/Restart Docker|deletes weave's rules/);
});

test.each([
  ["that Docker adds later", "bridge", "docker network disconnect bridge late"],
  ["that was foreign before", egressBridge, "true"],
])("the egress interface of a running container that joins is guarded too: one %s", async (_, network, afterwards) => {
  await sh(`docker run -d --name late --network ${network} -l weave.namespace=docker -l app=docker-jailed ${webImage}`);
  await soon(() => pings("late", gateway)).toBe(true);
  await sh(`docker network connect weave late; ${afterwards}`);
  const address = await sh(egressAddressOf("late"));
  await soon(() => sh("cat /run/weave/endpoints/*")).toContain(`"${address}"`);
  expect(await pings("late", gateway)).toBe(false);
  await sh("docker rm --force late");
});

test("a mark that another program overwrites shuts no port", async () => {
  await sh("nft 'table ip other { chain late { type filter hook postrouting priority 300; meta mark set 1; }; }'");
  await soon(() => pings("free", remote.address)).toBe(true);
  await sh("nft delete table ip other");
});

test("after iptables -F the mesh works again, and status says to restart Docker", async () => {
  await sh("iptables --policy FORWARD DROP; iptables --flush");
  await until(() => pings("free", remote.address), { what: "the mesh", timeoutMs: 10_000 });
  const warnings = async () => (await lab.client("h1").call("GET /v1/status")).router.warnings.join("\n");
  await soon(warnings).toContain("Restart Docker");
  expect(await lab.says("h1", "weave status")).toContain("Restart Docker");
});

test("no hostile frame passes while the rules are flushed again and again", async () => {
  await lab.ok("h1", "sh", "-c", "for pause in 0 0.05 0.1 0.2 0.4 0.6 0.7; do nft flush ruleset; sleep $pause; done");
  await expectOnlyPermitted();
});

test("without a router nothing passes after a flush, and no connection from then survives", async () => {
  await lab.lab("kill", "h1");
  await expectOnlyPermitted();
  // Docker's rules keep the kernel tracking connections.
  await sh("nft flush ruleset; iptables --append FORWARD --match=conntrack --ctstate=ESTABLISHED");
  expect([await arrivals(), await pings("docker-apart", gateway)]).toEqual([[], false]);
  await sh(`docker run --rm --network ${egressBridge} ${webImage} ping -c1 -W5 ${gateway}`);
  await lab.lab("start", "h1");
  await expectOnlyPermitted();
  await soon(() => pings("docker-apart", gateway)).toBe(true);
});
