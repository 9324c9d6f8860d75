/**
 * Lets the mesh's traffic pass other programs' firewalls. An accept in weave's tables does not overrule another table's
 * drop, and with br_netfilter even bridged frames pass the host's FORWARD hooks. So beside Docker or ufw we add
 * exceptions to iptables (firewall-rules.ts), and we put the bridges into firewalld's zone `trusted`. `weave doctor`
 * finds other rules that drop the traffic. Call these functions again when Docker, ufw or firewalld changes its rules:
 * all three lose or reorder rules when they restart.
 */

import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { WeaveError } from "../../base/error.ts";
import { fallBackTo } from "../../base/ignored-errors.ts";
import { overlayBridge } from "../devices/bridge.ts";
import { separateBridgePrefix } from "../devices/network-devices.ts";
import { hostError } from "../error.ts";
import { hasChain, hasTable, listRules } from "../nftables/listing.ts";
import type { Table } from "../nftables/transaction.ts";
import { anyStatus, type RunOptions, run } from "../run.ts";
import { oneAtATime } from "../serialize.ts";
import {
  type Chains,
  chainsOfNeighbours,
  changesToAllow,
  changesToWithdraw,
  dockerUser,
  ownChain,
  ufwInput,
} from "./firewall-rules.ts";

export const firewalldTable = { family: "inet", name: "firewalld" } as const;

const families = ["ip", "ip6"] as const;
type Family = (typeof families)[number];

/** The chain by which firewalld can be recognized if it uses its iptables backend. */
const firewalldDirect = "INPUT_direct";
/** Matches the bridges of all separate networks in firewalld. network-isolation.ts keeps them apart. */
const separateBridges = `${separateBridgePrefix}+`;
const trustedZone = "--zone=trusted";
/**
 * The arguments that select firewalld's runtime and permanent configuration. Without the permanent entry, a restarted
 * firewalld would refuse new connections until the router's next check.
 */
const firewalldsMemories = [[], ["--permanent"]];
/**
 * How long to wait for the xtables lock. kube-proxy holds it for tens of seconds in a large cluster, but `weave launch`
 * waits only a minute for the router.
 */
const lockSecondsMax = 45;
/** Changes run one at a time, because two concurrent changes would both add the missing rules. */
const serialize = oneAtATime();
const serializeFirewalld = oneAtATime();

/** Makes iptables and firewalld accept the mesh's forwarded traffic. @throws HOST_COMMAND_FAILED */
export async function allowForwarding(hasSeparateNetworks = false): Promise<void> {
  await allowInIptables();
  await allowInFirewalld(hasSeparateNetworks);
}

/**
 * Adds weave's ACCEPT rules to iptables, or moves them behind the rules that other programs have appended since.
 * @throws HOST_COMMAND_FAILED
 */
export function allowInIptables(netns?: string): Promise<void> {
  return serialize(async () => {
    for (const family of families) {
      if (netns === undefined && !(await mayHaveAny(family, chainsOfNeighbours))) continue;
      const found = await listChains(family, "filter", netns);
      const needsHairpin = family === "ip" && found.has(dockerUser) && (await lacksDockersProxy(netns));
      await change(family, changesToAllow(found, needsHairpin), netns);
    }
  });
}

/** Removes weave's rules from iptables, and its bridges from firewalld's zone `trusted`. */
export async function withdrawForwarding(netns?: string): Promise<void> {
  for (const family of families)
    if (netns !== undefined || (await mayHaveAny(family, [ownChain, ufwInput])))
      await change(family, changesToWithdraw(await listChains(family, "filter", netns)), netns);
  if (netns !== undefined || !(await isFirewalldRunning())) return;
  for (const bridge of [overlayBridge, separateBridges])
    for (const where of firewalldsMemories)
      await run("firewall-cmd", [...where, trustedZone, `--remove-interface=${bridge}`], { acceptStatus: anyStatus });
}

/** Detects `--userland-proxy=false`, with which Docker's NAT rule also covers the host's connections to 127.0.0.1. */
async function lacksDockersProxy(netns: string | undefined): Promise<boolean> {
  const rules = (await listChains("ip", "nat", netns, "OUTPUT")).get("OUTPUT") ?? [];
  return rules.includes("-m addrtype --dst-type LOCAL -j DOCKER");
}

/** Returns the jump targets of the IPv4 chain FORWARD of iptables. It starts a program only for iptables-legacy. */
export async function forwardingTargets(): Promise<readonly string[]> {
  const legacy = (await usesLegacyTables(["ip"])) ? await listChains("ip", "filter", undefined, "FORWARD") : undefined;
  const rules = await listRules({ family: "ip", name: "filter", chain: "FORWARD" });
  const verdicts = rules.flatMap(({ expressions }) =>
    expressions.flatMap((expression) => (expression.name === "immediate" ? [expression.data] : [])),
  );
  return [
    ...(legacy?.get("FORWARD") ?? []).flatMap((rule) => /-j (\S+)$/.exec(rule)?.[1] ?? []),
    ...verdicts.flatMap((data) => (data && "chain" in data && data.chain) || []),
  ];
}

/**
 * Returns a fingerprint that changes when Docker, ufw or firewalld starts, or when a program changes a chain that holds
 * weave's rules. It uses only netlink, and starts no program.
 */
export async function firewallsRevision(): Promise<string> {
  const handles = async (table: Table, chain: string) =>
    (await hasChain(table, chain)) && (await listRules({ ...table, chain })).map(({ handle }) => handle);
  const chains = ["FORWARD", ownChain, ufwInput, firewalldDirect];
  const found = families.flatMap((family) => [
    ...chains.map((chain) => handles({ family, name: "filter" }, chain)),
    // Only the existence of these chains counts, because a program such as fail2ban changes their rules often.
    ...chainsOfNeighbours.map((chain) => hasChain({ family, name: "filter" }, chain)),
  ]);
  return JSON.stringify(await Promise.all([...found, handles(firewalldTable, "filter_FORWARD")]));
}

/** Whether iptables-legacy has a table `filter`. Netlink neither lists its chains nor announces their changes. */
export async function usesLegacyTables(asked: readonly Family[] = families): Promise<boolean> {
  const lists = asked.map((family) =>
    readFile(`/proc/self/net/${family}_tables_names`, "utf8").catch(fallBackTo("", "legacy-tables-are-unreadable")),
  );
  return (await Promise.all(lists)).some((names) => names.includes("filter"));
}

/** Whether one of the chains may exist. This cheap check avoids running iptables on a host without the chains. */
async function mayHaveAny(family: Family, chains: readonly string[]): Promise<boolean> {
  const exist = await Promise.all(chains.map((chain) => hasChain({ family, name: "filter" }, chain)));
  return exist.includes(true) || usesLegacyTables([family]);
}

/** Lists a table's chains, or only `chain`. Empty if iptables is not installed; Docker and ufw would need it too. */
async function listChains(family: Family, table: string, netns: string | undefined, chain?: string): Promise<Chains> {
  const chains = new Map<string, string[]>();
  try {
    // iptables exits with status 1 if the chain does not exist, and with 3 if the table does not exist.
    const words = ["-t", table, "-S", ...(chain === undefined ? [] : [chain])];
    const { stdout } = await runLocked(`${family}tables`, words, { netns, acceptStatus: [0, 1, 3] });
    for (const [, command, name = "", rule = ""] of stdout.matchAll(/^-([PNA]) (\S+) ?(.*)$/gm))
      if (command === "A") chains.get(name)?.push(rule);
      else chains.set(name, []);
  } catch (error) {
    if (!(error instanceof WeaveError && error.code === "HOST_COMMAND_MISSING")) throw error;
  }
  return chains;
}

/** Applies the iptables commands in one transaction, so that no packet is lost while a rule moves. */
async function change(family: Family, lines: readonly string[], netns: string | undefined): Promise<void> {
  if (lines.length === 0) return;
  const input = ["*filter", ...lines, "COMMIT", ""].join("\n");
  await runLocked(`${family}tables-restore`, ["--noflush"], { netns, input });
}

/** Runs an iptables program, which waits for the xtables lock. @throws HOST_COMMAND_FAILED, HOST_COMMAND_MISSING */
async function runLocked(program: string, words: readonly string[], options: RunOptions) {
  const timeoutMs = 1_000 * (lockSecondsMax + 10);
  return run(program, ["-w", String(lockSecondsMax), ...words], { ...options, timeoutMs }).catch(
    (error: WeaveError) => {
      if (!error.message.includes("xtables lock")) throw error;
      const text = `cannot change the iptables rules: another program has held /run/xtables.lock for ${lockSecondsMax} s. Find it with lslocks and stop it, then try again`;
      throw hostError("HOST_COMMAND_FAILED", text, error.facts, error);
    },
  );
}

/**
 * Puts weave's bridges into firewalld's zone `trusted`, unless the administrator has put them into a zone already.
 * This takes seconds while firewalld reloads.
 */
export function allowInFirewalld(hasSeparateNetworks: boolean): Promise<void> {
  return serializeFirewalld(async () => {
    if (!(await isFirewalldRunning())) return;
    const noZone = 2;
    for (const bridge of hasSeparateNetworks ? [overlayBridge, separateBridges] : [overlayBridge]) {
      const asked = await run("firewall-cmd", [`--get-zone-of-interface=${bridge}`], { acceptStatus: [0, noZone] });
      if (asked.status !== noZone) continue;
      for (const where of firewalldsMemories)
        await run("firewall-cmd", [...where, trustedZone, `--change-interface=${bridge}`]);
    }
  });
}

/**
 * Looks for firewalld's rules, in nftables and in iptables. Without rules, firewalld is stopped, or it manages another
 * network namespace, as in a lab.
 */
export async function hasFirewalldRules(): Promise<boolean> {
  if (!["/usr/bin/firewall-cmd", "/bin/firewall-cmd"].some((path) => existsSync(path))) return false;
  // A reload replaces the table with a temporary one, and may end between two of these checks.
  for (const name of [firewalldTable.name, "firewalld_policy_drop", firewalldTable.name])
    if (await hasTable({ ...firewalldTable, name })) return true;
  return (
    (await mayHaveAny("ip", [firewalldDirect])) &&
    (await listChains("ip", "filter", undefined, firewalldDirect)).size > 0
  );
}

async function isFirewalldRunning(): Promise<boolean> {
  if (!(await hasFirewalldRules())) return false;
  return (await run("firewall-cmd", ["--state"], { acceptStatus: anyStatus })).status === 0;
}
