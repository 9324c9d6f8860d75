/**
 * Lets the bridge's traffic pass other programs' firewall rules. With br_netfilter loaded, bridged frames pass the
 * host's FORWARD hooks, where our accept does not overrule another program's drop. So we add our rules to the chain
 * that Docker documents for this (DOCKER-USER), put the bridge into firewalld's zone `trusted`, and change nothing
 * else. Other rules that drop the traffic are reported to the user. Repeat this regularly: Docker and firewalld lose or
 * reorder rules when they restart.
 */
import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { ipv4Addresses } from "./netlink/address.ts";
import { netnsIdentityIfAny, ownNetnsIdentity } from "./netns.ts";
import { bridgeOf, separateBridgePrefix, separateNetworks } from "./network-devices.ts";
import { type ListedChain, listChains } from "./nftables/listing.ts";
import { hooks } from "./nftables/transaction.ts";
import { run } from "./run.ts";
import { readSysctl } from "./sysctl.ts";

/** A `bridge` argument that matches all separate networks in iptables and firewalld. network-isolation.ts keeps them apart. */
export const separateBridges = `${separateBridgePrefix}+`;

export interface ForwardingState {
  /** The firewalls that were configured to let our traffic pass. */
  readonly allowedIn: readonly ("docker" | "docker-ipv6" | "firewalld")[];
  /** Forward chains with policy drop that still block it: `ip filter FORWARD`. */
  readonly blockedBy: readonly string[];
}

/**
 * Makes other firewalls accept traffic between ports of the bridge, or to and from the bridge; `isRouted`: also between
 * the bridge and other interfaces, where our own guard lets nothing but the mesh's traffic pass (routed-rules.ts).
 */
export async function allowForwarding(bridge: string, netns?: string, isRouted = false): Promise<ForwardingState> {
  const allowedIn: ("docker" | "docker-ipv6" | "firewalld")[] = [];
  const isGateway = !isRouted && (await hasAddress(bridge, netns));
  const last = isGateway ? gatewayRulesFor(bridge) : [];
  const first = isRouted ? routedRulesFor(bridge) : [ruleFor(bridge)];
  if (await allowInDocker("iptables", bridge, { first, last }, netns)) allowedIn.push("docker");
  if (await allowInDocker("ip6tables", bridge, { first: [ruleFor(bridge)], last }, netns))
    allowedIn.push("docker-ipv6");
  if (netns === undefined && (await allowInFirewalld(bridge))) allowedIn.push("firewalld");
  const passed = new Set<string>();
  if (allowedIn.includes("docker")) passed.add("ip filter FORWARD");
  if (allowedIn.includes("docker-ipv6")) passed.add("ip6 filter FORWARD");
  const filtered = isRouted || (await bridgedFramesAreFiltered(netns));
  const blockedBy = filtered
    ? droppingForwardChains(await listChains(netns)).filter((chain) => !passed.has(chain))
    : [];
  return { allowedIn, blockedBy };
}

/** Takes our rules out of the others' chains again. */
export async function withdrawForwarding(bridge: string, netns?: string): Promise<void> {
  for (const command of ["iptables", "ip6tables"] as const) {
    if ((await dockerRules(command, netns)) === undefined) continue;
    await withdraw(command, [ruleFor(bridge), ...gatewayRulesFor(bridge)], netns);
    await reconcileNamedBridges(command, bridge, false, netns);
  }
  if (netns !== undefined || !(await firewalldIsOurs())) return;
  for (const where of firewalldsMemories)
    await run("firewall-cmd", [...where, ...trustedZone, `--remove-interface=${bridge}`], { acceptStatus: anyStatus });
}

async function hasAddress(bridge: string, netns: string | undefined): Promise<boolean> {
  const names = bridge === separateBridges ? (await separateNetworks(netns)).map(bridgeOf) : [bridge];
  for (const name of names) if ((await ipv4Addresses(name, netns).catch(() => [])).length > 0) return true;
  return false;
}

const trustedZone = ["--zone=trusted"];
/** Runtime and permanent configuration: otherwise it refuses new connections from its restart to our next check. */
const firewalldsMemories = [[], ["--permanent"]];
const dockerChain = "DOCKER-USER";
const anyStatus = Array.from({ length: 256 }, (_, status) => status);

/** From port to port of the bridge. */
function ruleFor(bridge: string): readonly string[] {
  return ["-i", bridge, "-o", bridge, "-j", "ACCEPT"];
}

/**
 * Where the host has an address there (`gateway.ts`): out by it, and in. entrances.ts decides what enters. Packets for Docker's
 * own containers are left to Docker's rules, which let published ports pass only.
 */
function gatewayRulesFor(bridge: string): readonly (readonly string[])[] {
  return [
    ["-i", bridge, "-o", "docker0", "-j", "RETURN"],
    ["-i", bridge, "-o", "docker_gwbridge", "-j", "RETURN"],
    ["-i", bridge, "-o", "br-+", "-j", "RETURN"],
    ...routedRulesFor(bridge),
  ];
}

function routedRulesFor(bridge: string): readonly (readonly string[])[] {
  return [
    ["-i", bridge, "-j", "ACCEPT"],
    ["-o", bridge, "-j", "ACCEPT"],
  ];
}

type DockerCommand = "iptables" | "ip6tables";
type Rules = readonly (readonly string[])[];

/** `last`: appended after the administrator's own rules, which take precedence for traffic that leaves the mesh; all or none. */
async function allowInDocker(
  command: DockerCommand,
  bridge: string,
  { first, last }: { readonly first: Rules; readonly last: Rules },
  netns?: string,
): Promise<boolean> {
  const found = await dockerRules(command, netns);
  if (found === undefined) return false;
  const stand = async (rules: Rules) => {
    for (const rule of rules) {
      const check = await run(command, ["-w", "5", "-C", dockerChain, ...rule], { netns, acceptStatus: [0, 1, 2] });
      if (check.status !== 0) return false;
    }
    return true;
  };
  const isComplete = last.length > 0 && (await stand(last));
  // If none are wanted, check only for the first one, because a routed mesh shares some of the others.
  const areLeft = last.length > 0 || found.some((rule) => rule.startsWith(`-i ${bridge} -o docker0 `));
  if (!isComplete && areLeft) await withdraw(command, gatewayRulesFor(bridge), netns);
  for (const rule of first)
    if (!(await stand([rule]))) await run(command, ["-w", "5", "-I", dockerChain, "1", ...rule], { netns });
  if (areLeft) await reconcileNamedBridges(command, bridge, last.length > 0, netns);
  if (!isComplete) await append(command, last, netns);
  return true;
}

/** Extends `gatewayRulesFor` to the bridges that have a name from `com.docker.network.bridge.name`. Docker's own rules name them. */
async function reconcileNamedBridges(
  command: DockerCommand,
  bridge: string,
  isGateway: boolean,
  netns: string | undefined,
): Promise<void> {
  const { stdout } = await run(command, ["-w", "5", "-S"], { netns });
  const namesIn = (rule: RegExp) => new Set(Array.from(stdout.matchAll(rule), ([, name = ""]) => name));
  const mark = "-m comment --comment weave -j RETURN";
  const rulesFor = (names: Set<string>) => Array.from(names, (name) => ["-i", bridge, "-o", name, ...mark.split(" ")]);
  const present = namesIn(new RegExp(`^-A ${dockerChain} -i ${bridge.replace("+", "[+]")} -o (\\S+) ${mark}$`, "gm"));
  const wanted = isGateway
    ? namesIn(/^-A DOCKER(?!-USER).* -o (?!br-|docker0 |docker_gwbridge )(\S+)/gm)
    : new Set<string>();
  await withdraw(command, rulesFor(present.difference(wanted)), netns);
  await append(command, rulesFor(wanted.difference(present)), netns, `-i ${bridge} -j ACCEPT`);
}

/** Older releases of Docker end the chain with a rule that returns; nothing behind it is ever reached. */
async function append(command: DockerCommand, rules: Rules, netns: string | undefined, before = ""): Promise<void> {
  for (const rule of rules) {
    const found = (await dockerRules(command, netns)) ?? [];
    const end = found.findIndex((one) => one === before || one === "-j RETURN");
    const place = end === -1 ? ["-A", dockerChain] : ["-I", dockerChain, String(end + 1)];
    await run(command, ["-w", "5", ...place, ...rule], { netns });
  }
}

async function withdraw(command: DockerCommand, rules: Rules, netns: string | undefined): Promise<void> {
  const remove = async (rule: readonly string[]) =>
    (await run(command, ["-w", "5", "-D", dockerChain, ...rule], { netns, acceptStatus: [0, 1, 2] })).status === 0;
  // Two looks at the same time may have added it twice.
  for (const rule of rules) while (await remove(rule));
}

/** As `iptables -S` prints them, in their order; undefined without the chain. No iptables, no Docker: it needs the program. */
async function dockerRules(command: DockerCommand, netns: string | undefined): Promise<readonly string[] | undefined> {
  try {
    if (netns === undefined && !(await mayHaveDockerChain(command))) return undefined;
    const { status, stdout } = await run(command, ["-w", "5", "-S", dockerChain], { netns, acceptStatus: anyStatus });
    const prefix = `-A ${dockerChain} `;
    const rules = stdout.split("\n").filter((line) => line.startsWith(prefix));
    return status === 0 ? rules.map((line) => line.slice(prefix.length)) : undefined;
  } catch {
    return undefined;
  }
}

/** Spares a host without Docker the program. The chains of iptables-legacy cannot be read by netlink. */
async function mayHaveDockerChain(command: DockerCommand): Promise<boolean> {
  const family = command === "iptables" ? "ip" : "ip6";
  const legacyTables = await readFile(`/proc/self/net/${family}_tables_names`, "utf8").catch(() => "");
  if (legacyTables.includes("filter")) return true;
  return (await listChains()).some(({ table, name }) => table.family === family && name === dockerChain);
}

async function allowInFirewalld(bridge: string): Promise<boolean> {
  if (!(await firewalldIsOurs())) return false;
  const asked = [...trustedZone, `--query-interface=${bridge}`];
  if ((await run("firewall-cmd", asked, { acceptStatus: [0, 1] })).status === 1)
    for (const where of firewalldsMemories)
      await run("firewall-cmd", [...where, ...trustedZone, `--change-interface=${bridge}`]);
  return true;
}

/** firewalld manages only the first process's namespace. In another one (a lab's host) it is not responsible. */
async function firewalldIsOurs(): Promise<boolean> {
  if (!["/usr/bin/firewall-cmd", "/bin/firewall-cmd"].some((path) => existsSync(path))) return false;
  if ((await netnsIdentityIfAny("/proc/1/ns/net")) !== ownNetnsIdentity) return false;
  return (await run("firewall-cmd", ["--state"], { acceptStatus: anyStatus })).status === 0;
}

/** In another namespace than ours the settings are taken to be on, as they are by default. */
async function bridgedFramesAreFiltered(netns: string | undefined): Promise<boolean> {
  if (netns !== undefined) return true;
  const settings = ["net/bridge/bridge-nf-call-iptables", "net/bridge/bridge-nf-call-ip6tables"];
  return (await Promise.all(settings.map(readSysctl))).some((value) => value === "1");
}

/** Base chains whose policy is drop, such as `ip filter FORWARD`. */
export function droppingForwardChains(chains: readonly ListedChain[]): readonly string[] {
  return chains.flatMap(({ table: { family, name: table }, name, base }) =>
    base?.hook === hooks.forward && base.drops && ["ip", "ip6", "inet"].includes(family)
      ? [`${family} ${table} ${name}`]
      : [],
  );
}
