/**
 * Computes where weave's ACCEPT rules (its "exceptions") belong among other programs' rules in the iptables table
 * `filter` (docs/design/firewalls.md#exceptions-in-iptables). The exceptions override only the default verdict of the
 * chain FORWARD, so every rule of the administrator, Docker or ufw comes first. This file does no I/O.
 */
import { areSameItems, replaceRange } from "../../base/lists.ts";
import { linkLocalAddress, overlayBridge } from "../devices/bridge.ts";
import { egressBridge } from "../devices/network-devices.ts";
import { socketPort, uncountedPort } from "./dns-ports.ts";

/** The rules of each chain, in their order and as `iptables -S` prints them after the chain's name. */
export type Chains = ReadonlyMap<string, readonly string[]>;

export const dockerUser = "DOCKER-USER";
export const ownChain = "WEAVE-FORWARD";
export const ufwInput = "ufw-after-input";
/** Chains that show that Docker or ufw is present. On a host without them, a DROP is the administrator's choice. */
export const chainsOfNeighbours: readonly string[] = [dockerUser, "ufw-after-forward", "ufw6-after-forward"];

/**
 * The rules that accept the mesh's traffic.
 * Weave's nftables rules filter it first (ingress-rules.ts, routed-rules.ts).
 */
const exceptions = [`-o ${overlayBridge}+ -j ACCEPT`, `-i ${overlayBridge}+ -j ${ownChain}`];
/** Accept queries to weave's DNS server. spoof-rules.ts lets only containers' DNS traffic reach this address. */
const dnsRules = ["udp", "tcp"].map(
  (protocol) =>
    `-d ${linkLocalAddress}/32 -p ${protocol} -m ${protocol} --dport ${socketPort}:${uncountedPort} -j ACCEPT`,
);
/**
 * Accepts connections from a container on `docker_gwbridge` to the published port of a container on the same bridge.
 * Docker drops all packets between these containers, and without its proxy (`--userland-proxy=false`) that includes
 * such connections. The rule is placed where Docker accepts published ports: directly after DOCKER-USER.
 */
const hairpinRule = `-i ${egressBridge} -o ${egressBridge} -m conntrack --ctstate DNAT -j ACCEPT`;
/**
 * Lets packets between weave's containers skip Docker's per-bridge rules, which cannot match them. Those are the
 * only rules of other programs that this rule may precede.
 */
const shortcut = `-i ${overlayBridge} -o ${overlayBridge} -j ACCEPT`;
const toDockerUser = `-j ${dockerUser}`;

const leadsToDocker = (rule: string) => /(^| )-j DOCKER(-\S+)?$/.test(rule);
/** Whether this is one of the four rules that Docker, before release 28, puts into FORWARD for each of its bridges. */
const isForDockersBridge = (rule: string) =>
  /^-[io] (docker0|docker_gwbridge|br-[0-9a-f]{12}) /.test(rule) || rule === "-j DOCKER-ISOLATION-STAGE-1";
const leadsToUfwsLastRules = (rule: string) => /^-j ufw6?-after-forward$/.test(rule);
/** Whether a rule drops or rejects all remaining packets, or jumps to ufw's chain that logs them as blocked. */
const isDefaultVerdict = (rule: string) =>
  /^(-m comment --comment ("[^"]*"|\S+) )?-j (DROP|REJECT( .*)?|ufw6?-after-logging-forward)$/.test(rule);

/**
 * Returns the input for `iptables-restore --noflush` that puts weave's rules in their places, or nothing if they are.
 * @param needsHairpin Docker runs with `--userland-proxy=false`
 */
export function changesToAllow(found: Chains, needsHairpin: boolean): readonly string[] {
  if (!chainsOfNeighbours.some((name) => found.has(name))) return [];
  const leaving = leavingRules(found);
  const current = found.get(ownChain);
  const isCurrent = current !== undefined && areSameItems(current, leaving);
  const input = found.get(ufwInput);
  return [
    ...(isCurrent ? [] : [`:${ownChain} -`, ...leaving.map((rule) => `-A ${ownChain} ${rule}`)]),
    ...rearrange("FORWARD", found, forwardRules(found, needsHairpin)),
    ...(input === undefined ? [] : rearrange(ufwInput, found, [...othersIn(input), ...dnsRules])),
  ];
}

/** The input for `iptables-restore --noflush` that removes the exceptions. */
export function changesToWithdraw(found: Chains): readonly string[] {
  return [
    ...["FORWARD", ufwInput].flatMap((chain) => rearrange(chain, found, othersIn(found.get(chain) ?? []))),
    ...(found.has(ownChain) ? [`-F ${ownChain}`, `-X ${ownChain}`] : []),
  ];
}

function isOurs(rule: string): boolean {
  return rule === hairpinRule || rule === shortcut || exceptions.includes(rule) || dnsRules.includes(rule);
}

function othersIn(rules: readonly string[]): readonly string[] {
  return rules.filter((rule) => !isOurs(rule));
}

function forwardRules(found: Chains, needsHairpin: boolean): readonly string[] {
  const rules = [...othersIn(found.get("FORWARD") ?? [])];
  // Restore the jump to DOCKER-USER. `iptables -F` deletes it, and Docker restores it only at a restart. A DROP rule in
  // DOCKER-USER must still take effect until then.
  if (found.has(dockerUser) && !rules.some(leadsToDocker)) rules.unshift(toDockerUser);
  // A rule that drops everything is a deliberate block if it precedes Docker's or ufw's rules. After those rules it is
  // the chain's default verdict, and weave's exceptions go before it.
  const neighbour = rules.findLastIndex(rules.some(leadsToDocker) ? leadsToDocker : leadsToUfwsLastRules);
  const end = rules.findIndex((rule, index) => index > neighbour && isDefaultVerdict(rule));
  const place = end === -1 ? rules.length : end;
  const earliest = rules.slice(0, place).findLastIndex((rule) => !isForDockersBridge(rule)) + 1;
  replaceRange(rules, place, 0, exceptions);
  if (earliest < place) rules.splice(earliest, 0, shortcut);
  if (needsHairpin && rules.includes(toDockerUser)) rules.splice(rules.indexOf(toDockerUser) + 1, 0, hairpinRule);
  return rules;
}

/**
 * Returns the rules of WEAVE-FORWARD, for packets from the mesh to other interfaces. Before release 28, Docker protects
 * unpublished ports only by FORWARD's default verdict, so packets to Docker's bridges must return to that chain.
 * Bridges with a custom name (`com.docker.network.bridge.name`) are found in Docker's own rules.
 */
function leavingRules(found: Chains): readonly string[] {
  const named = [...found]
    .flatMap(([chain, rules]) => (chain.startsWith("DOCKER") && chain !== dockerUser ? rules : []))
    .flatMap((rule) => /(?:^|(?<!!) )-o (?!br-)(\S+)/.exec(rule)?.[1] ?? []);
  const bridges = new Set(["docker0", egressBridge, "br-+", ...named.toSorted()]);
  return [...Array.from(bridges, (bridge) => `-o ${bridge} -j RETURN`), "-j ACCEPT"];
}

/**
 * Returns the commands that turn a chain into `wanted`. `wanted` must have the other programs' rules in their current
 * order. Those rules are not rewritten, so they keep their counters.
 */
function rearrange(chain: string, found: Chains, wanted: readonly string[]): readonly string[] {
  const present = found.get(chain) ?? [];
  if (areSameItems(present, wanted)) return [];
  const isKept = (rule: string) => !isOurs(rule) && present.includes(rule);
  const lastKept = wanted.findLastIndex(isKept);
  // Append a rule where possible, instead of inserting it by number. The number would be wrong if another program has
  // inserted a rule since the chain was listed.
  const adding = (rule: string, index: number) =>
    index > lastKept ? `-A ${chain} ${rule}` : `-I ${chain} ${index + 1} ${rule}`;
  return [
    ...present.filter(isOurs).map((rule) => `-D ${chain} ${rule}`),
    ...wanted.flatMap((rule, index) => (isKept(rule) ? [] : adding(rule, index))),
  ];
}
