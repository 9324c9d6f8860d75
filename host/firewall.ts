/**
 * Lets the bridge's traffic pass other programs' firewall rules. With br_netfilter loaded, bridged frames pass the host's FORWARD hooks,
 * where our accept does not overrule another program's drop. So we add our rules to the chain that Docker documents for this
 * (DOCKER-USER) and to ufw's chains behind the user's rules, put the bridge into firewalld's zone `trusted`, and change nothing else.
 * `weave doctor` finds other rules that drop the traffic. Repeat this after their changes: all three lose or reorder rules when they restart.
 */

import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { WeaveError } from "../base/error.ts";
import { linkLocalAddress, overlayBridge } from "./bridge.ts";
import { hostError } from "./error.ts";
import { ipv4Addresses } from "./netlink/address.ts";
import { netnsIdentityIfAny, ownNetnsIdentity } from "./netns.ts";
import { bridgeOf, separateBridgePrefix, separateNetworks } from "./network-devices.ts";
import { hasChain, hasTable, listRules } from "./nftables/listing.ts";
import type { Table } from "./nftables/transaction.ts";
import { anyStatus, run } from "./run.ts";
import { oneAtATime } from "./serialize.ts";

/** A `bridge` argument that matches all separate networks in iptables and firewalld. network-isolation.ts keeps them apart. */
export const separateBridges = `${separateBridgePrefix}+`;

export const firewalldTable = { family: "inet", name: "firewalld" } as const;

/** Another program's chain in the table `filter` of iptables. */
interface Chain {
  readonly family: "ip" | "ip6";
  readonly name: string;
  readonly netns?: string | undefined;
}

const dockerUser: Chain = { family: "ip", name: "DOCKER-USER" };
const ufwInput: Chain = { family: "ip", name: "ufw-after-input" };
/** firewalld has it with its back end iptables. */
const firewalldDirect: Chain = { family: "ip", name: "INPUT_direct" };
const forwardChains: readonly Chain[] = [
  dockerUser,
  { family: "ip6", name: "DOCKER-USER" },
  { family: "ip", name: "ufw-after-forward" },
  { family: "ip6", name: "ufw6-after-forward" },
];
/** spoof-rules.ts lets only containers' DNS reach this address. */
const dnsRules: Rules = ["udp", "tcp"].map((protocol) =>
  `-d ${linkLocalAddress}/32 -p ${protocol} -m ${protocol} --dport 53 -j ACCEPT`.split(" "),
);
/**
 * Docker drops all packets between the containers on its gateway bridge. Without its proxy (`--userland-proxy=false`), these include
 * connections to their published ports.
 */
const publishedPortsRule = "-i docker_gwbridge -o docker_gwbridge -m conntrack --ctstate DNAT -j ACCEPT".split(" ");
/** kube-proxy holds the lock for tens of seconds in a large cluster. `weave launch` waits a minute for the router. */
const lockSecondsMax = 45;
/** Two changes at once would each add the missing rules. */
const [serialize, serializeFirewalld] = [oneAtATime(), oneAtATime()];

/**
 * Makes other firewalls accept traffic between ports of the bridge, or to and from the bridge; `isRouted`: also between
 * the bridge and other interfaces, where our own guard lets nothing but the mesh's traffic pass (routed-rules.ts).
 */
export async function allowForwarding(bridge: string, netns?: string, isRouted = false): Promise<void> {
  await allowInIptables(bridge, netns, isRouted);
  if (netns === undefined) await allowInFirewalld(bridge);
}

/** The same without firewalld, whose command takes seconds during a reload. A reload keeps our zone, but deletes Docker's chains. */
export function allowInIptables(bridge: string, netns?: string, isRouted = false): Promise<void> {
  return serialize(async () => {
    if (bridge === overlayBridge) await insertMissing({ ...ufwInput, netns }, dnsRules);
    const isGateway = !isRouted && (await hasAddress(bridge, netns));
    const last = isGateway ? gatewayRulesFor(bridge) : [];
    for (const chain of forwardChains) {
      const first = isRouted && chain.family === "ip" ? routedRulesFor(bridge) : [ruleFor(bridge)];
      await allowIn({ ...chain, netns }, bridge, { first, last });
    }
    if (netns === undefined && bridge === overlayBridge) await leadToDockerUser();
    // After the administrator's rules, which may restrict a published port.
    const found = !isRouted && bridge === overlayBridge ? await rulesIn({ ...dockerUser, netns }) : undefined;
    if (found?.includes(publishedPortsRule.join(" ")) === false)
      await append({ ...dockerUser, netns }, [publishedPortsRule]);
  });
}

/** `iptables -F` deletes Docker's rule that leads to our exceptions, and leaves its policy, which drops all forwarded packets. */
async function leadToDockerUser(): Promise<void> {
  for (const chain of forwardChains.filter(({ name }) => name === dockerUser.name))
    if (!(await forwardingTargets(chain.family)).includes(chain.name) && (await rulesIn(chain)) !== undefined)
      await iptables(chain, ["-I", "FORWARD", "1", "-j", chain.name]);
}

/** The chains to which iptables' chain FORWARD leads. It starts a program only for iptables-legacy. */
export async function forwardingTargets(family: Chain["family"] = "ip"): Promise<readonly string[]> {
  const legacy = (await usesLegacyTables([family])) ? await rulesIn({ family, name: "FORWARD" }) : undefined;
  const rules = await listRules({ family, name: "filter", chain: "FORWARD" });
  const verdicts = rules.flatMap(({ expressions }) =>
    expressions.flatMap((one) => (one.name === "immediate" ? [one.data] : [])),
  );
  return [
    ...(legacy ?? []).flatMap((rule) => /-j (\S+)$/.exec(rule)?.[1] ?? []),
    ...verdicts.flatMap((data) => (data && "chain" in data && data.chain) || []),
  ];
}

/** Changes when Docker, ufw or firewalld starts, or a program changes a chain that holds our rules. It starts no program. */
export async function firewallsRevision(): Promise<string> {
  // The forward chains of ufw begin empty, so they do not show that its rules for IPv6 are loaded.
  const chains: readonly Chain[] = [
    ufwInput,
    ...forwardChains,
    { family: "ip6", name: "ufw6-after-input" },
    firewalldDirect,
  ];
  const handles = async (table: Table, chain: string) =>
    (await hasChain(table, chain)) && (await listRules({ ...table, chain })).map(({ handle }) => handle);
  const found = chains.map(({ family, name }) => handles({ family, name: "filter" }, name));
  return JSON.stringify(await Promise.all([...found, handles(firewalldTable, "filter_FORWARD")]));
}

/** Takes our rules out of the others' chains again. */
export async function withdrawForwarding(bridge: string, netns?: string): Promise<void> {
  if (bridge === overlayBridge) await withdraw({ ...ufwInput, netns }, dnsRules);
  if (bridge === overlayBridge) await withdraw({ ...dockerUser, netns }, [publishedPortsRule]);
  for (const chain of forwardChains.map((one) => ({ ...one, netns }))) {
    if ((await rulesIn(chain)) === undefined) continue;
    await withdraw(chain, [ruleFor(bridge), ...gatewayRulesFor(bridge)]);
    await reconcileNamedBridges(chain, bridge, false);
  }
  if (netns !== undefined || !(await firewalldIsOurs())) return;
  for (const where of firewalldsMemories)
    await run("firewall-cmd", [...where, ...trustedZone, `--remove-interface=${bridge}`], { acceptStatus: anyStatus });
}

export async function hasAddress(bridge: string, netns?: string): Promise<boolean> {
  const names = bridge === separateBridges ? (await separateNetworks(netns)).map(bridgeOf) : [bridge];
  for (const name of names) if ((await ipv4Addresses(name, netns).catch(() => [])).length > 0) return true;
  return false;
}

const trustedZone = ["--zone=trusted"];
/** Runtime and permanent configuration: otherwise it refuses new connections from its restart to our next check. */
const firewalldsMemories = [[], ["--permanent"]];

/** From port to port of the bridge. */
function ruleFor(bridge: string): readonly string[] {
  return ["-i", bridge, "-o", bridge, "-j", "ACCEPT"];
}

/**
 * Where the host has an address there (`gateway.ts`): out by it, and in. ingress.ts decides what enters. Packets for Docker's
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

/** Each in the words and the order in which `iptables -S` prints it. */
type Rules = readonly (readonly string[])[];

/** Waits for the lock of iptables-legacy. @throws HOST_COMMAND_FAILED, HOST_COMMAND_MISSING */
async function iptables({ family, netns }: Chain, words: readonly string[], acceptStatus = [0]) {
  const options = { netns, acceptStatus, timeoutMs: 1_000 * (lockSecondsMax + 10) };
  return run(`${family}tables`, ["-w", String(lockSecondsMax), ...words], options).catch((error: WeaveError) => {
    if (!error.message.includes("xtables lock")) throw error;
    const text = `cannot change the rules of iptables: another program has held /run/xtables.lock for ${lockSecondsMax} s. Find it with lslocks and end it, then try again`;
    throw hostError("HOST_COMMAND_FAILED", text, error.facts, error);
  });
}

/** `last`: appended after the administrator's own rules, which take precedence for traffic that leaves the mesh; all or none. */
async function allowIn(
  chain: Chain,
  bridge: string,
  { first, last }: { readonly first: Rules; readonly last: Rules },
): Promise<void> {
  const found = await rulesIn(chain);
  if (found === undefined) return;
  const isComplete = last.length > 0 && last.every((rule) => found.includes(rule.join(" ")));
  // If none are wanted, check only for the first one, because a routed mesh shares some of the others.
  const areLeft = last.length > 0 || found.some((rule) => rule.startsWith(`-i ${bridge} -o docker0 `));
  if (!isComplete && areLeft) await withdraw(chain, gatewayRulesFor(bridge));
  await insertMissing(chain, first);
  if (areLeft) await reconcileNamedBridges(chain, bridge, last.length > 0);
  if (!isComplete) await append(chain, last);
}

/** Extends `gatewayRulesFor` to the bridges that have a name from `com.docker.network.bridge.name`. Docker's own rules name them. */
async function reconcileNamedBridges(chain: Chain, bridge: string, isGateway: boolean): Promise<void> {
  const { stdout } = await iptables(chain, ["-S"]);
  const namesIn = (rule: RegExp) => new Set(Array.from(stdout.matchAll(rule), ([, name = ""]) => name));
  const mark = "-m comment --comment weave -j RETURN";
  const rulesFor = (names: Set<string>) => Array.from(names, (name) => ["-i", bridge, "-o", name, ...mark.split(" ")]);
  const present = namesIn(new RegExp(`^-A ${chain.name} -i ${bridge.replace("+", "[+]")} -o (\\S+) ${mark}$`, "gm"));
  const wanted = isGateway
    ? namesIn(/^-A DOCKER(?!-USER).* -o (?!br-|docker0 |docker_gwbridge )(\S+)/gm)
    : new Set<string>();
  await withdraw(chain, rulesFor(present.difference(wanted)));
  await append(chain, rulesFor(wanted.difference(present)), `-i ${bridge} -j ACCEPT`);
}

async function insertMissing(chain: Chain, rules: Rules): Promise<void> {
  const found = await rulesIn(chain);
  if (found === undefined) return;
  for (const rule of rules)
    if (!found.includes(rule.join(" "))) await iptables(chain, ["-I", chain.name, "1", ...rule]);
}

/** Older releases of Docker end the chain with a rule that returns; nothing behind it is ever reached. */
async function append(chain: Chain, rules: Rules, before = ""): Promise<void> {
  for (const rule of rules) {
    const end = ((await rulesIn(chain)) ?? []).findIndex((one) => one === before || one === "-j RETURN");
    await iptables(chain, [...(end === -1 ? ["-A", chain.name] : ["-I", chain.name, String(end + 1)]), ...rule]);
  }
}

async function withdraw(chain: Chain, rules: Rules): Promise<void> {
  if (rules.length === 0) return;
  for (const found of (await rulesIn(chain)) ?? []) {
    const rule = rules.find((one) => one.join(" ") === found);
    if (rule !== undefined) await iptables(chain, ["-D", chain.name, ...rule], [0, 1, 2]);
  }
}

/** As `iptables -S` prints them, in their order; undefined without the chain. Docker and ufw need the program too. */
async function rulesIn(chain: Chain): Promise<readonly string[] | undefined> {
  try {
    if (chain.netns === undefined && !(await mayExist(chain))) return undefined;
    // 1: no such chain. 3: no such table.
    const { status, stdout } = await iptables(chain, ["-S", chain.name], [0, 1, 3]);
    if (status !== 0) return undefined;
    const prefix = `-A ${chain.name} `;
    const lines = stdout.split("\n");
    return lines.filter((line) => line.startsWith(prefix)).map((line) => line.slice(prefix.length));
  } catch (error) {
    if (error instanceof WeaveError && error.code === "HOST_COMMAND_MISSING") return undefined;
    throw error;
  }
}

/** Netlink neither lists the chains of iptables-legacy, nor announces their changes. */
export async function usesLegacyTables(families: readonly Chain["family"][] = ["ip", "ip6"]): Promise<boolean> {
  const lists = families.map((family) => readFile(`/proc/self/net/${family}_tables_names`, "utf8").catch(() => ""));
  return (await Promise.all(lists)).some((names) => names.includes("filter"));
}

/** Spares a host without the chain the program. */
async function mayExist({ family, name }: Chain): Promise<boolean> {
  return (await usesLegacyTables([family])) || hasChain({ family, name: "filter" }, name);
}

export function allowInFirewalld(bridge: string): Promise<void> {
  return serializeFirewalld(async () => {
    if (!(await firewalldIsOurs())) return;
    const asked = [...trustedZone, `--query-interface=${bridge}`];
    if ((await run("firewall-cmd", asked, { acceptStatus: [0, 1] })).status === 1)
      for (const where of firewalldsMemories)
        await run("firewall-cmd", [...where, ...trustedZone, `--change-interface=${bridge}`]);
  });
}

/** firewalld manages only the first process's namespace. In another one (a lab's host) it is not responsible. */
async function firewalldIsOurs(): Promise<boolean> {
  if (!["/usr/bin/firewall-cmd", "/bin/firewall-cmd"].some((path) => existsSync(path))) return false;
  if ((await netnsIdentityIfAny("/proc/1/ns/net")) !== ownNetnsIdentity) return false;
  // The rules of either back end. Without them it does not run, and its command takes half a second to say so.
  if (!(await hasTable(firewalldTable)) && !(await mayExist(firewalldDirect))) return false;
  return (await run("firewall-cmd", ["--state"], { acceptStatus: anyStatus })).status === 0;
}
