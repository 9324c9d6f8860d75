/**
 * Where weave's exceptions stand among other programs' rules in the table `filter` of iptables (decision 0156). They replace only the
 * default verdict of the chain FORWARD, so each rule of the administrator, Docker or ufw comes first. Pure.
 */
import { linkLocalAddress, overlayBridge } from "./bridge.ts";
import { socketPort, uncountedPort } from "./dns-ports.ts";
import { egressBridge } from "./network-devices.ts";

/** The rules of each chain, in their order and as `iptables -S` prints them after the chain's name. */
export type Chains = ReadonlyMap<string, readonly string[]>;

export const dockerUser = "DOCKER-USER";
export const ownChain = "WEAVE-FORWARD";
export const ufwInput = "ufw-after-input";
/** A host without any of these has neither Docker nor ufw. If it drops forwarded packets, its administrator has chosen that. */
export const chainsOfNeighbours: readonly string[] = [dockerUser, "ufw-after-forward", "ufw6-after-forward"];

/** Weave's own guards have judged these packets before (ingress-rules.ts, routed-rules.ts). */
const exceptions = [`-o ${overlayBridge}+ -j ACCEPT`, `-i ${overlayBridge}+ -j ${ownChain}`];
/** spoof-rules.ts lets only containers' DNS reach this address. */
const dnsRules = ["udp", "tcp"].map(
  (protocol) =>
    `-d ${linkLocalAddress}/32 -p ${protocol} -m ${protocol} --dport ${socketPort}:${uncountedPort} -j ACCEPT`,
);
/**
 * Docker drops all packets between the containers on its gateway bridge. Without its proxy (`--userland-proxy=false`), these include
 * connections to their published ports. So this rule stands where Docker accepts published ports: directly after DOCKER-USER.
 */
const hairpinRule = `-i ${egressBridge} -o ${egressBridge} -m conntrack --ctstate DNAT -j ACCEPT`;
/** Spares the packets between weave's containers those rules of Docker that cannot match them. It never stands before another program's rule. */
const shortcut = `-i ${overlayBridge} -o ${overlayBridge} -j ACCEPT`;
const toDockerUser = `-j ${dockerUser}`;

const leadsToDocker = (rule: string) => /(^| )-j DOCKER(-\S+)?$/.test(rule);
/** Before release 28, Docker puts four rules for each of its bridges into FORWARD itself. */
const isForDockersBridge = (rule: string) =>
  /^-[io] (docker0|docker_gwbridge|br-[0-9a-f]{12}) /.test(rule) || rule === "-j DOCKER-ISOLATION-STAGE-1";
const leadsToUfwsLastRules = (rule: string) => /^-j ufw6?-after-forward$/.test(rule);
/** A rule for all remaining packets. ufw logs them as blocked before it drops them. */
const isDefaultVerdict = (rule: string) =>
  /^(-m comment --comment ("[^"]*"|\S+) )?-j (DROP|REJECT( .*)?|ufw6?-after-logging-forward)$/.test(rule);

/**
 * The input for `iptables-restore --noflush` that puts the exceptions in their places; empty if they are there.
 * `needsHairpin`: Docker runs without its proxy.
 */
export function changesToAllow(found: Chains, needsHairpin: boolean): readonly string[] {
  if (!chainsOfNeighbours.some((name) => found.has(name))) return [];
  const leaving = leavingRules(found);
  const isCurrent = found.get(ownChain)?.join("\n") === leaving.join("\n");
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
  // `iptables -F` deletes the jump, and only a restart of Docker restores it. A new ban in DOCKER-USER must hold meanwhile.
  if (found.has(dockerUser) && !rules.some(leadsToDocker)) rules.unshift(toDockerUser);
  // A rule that drops everything ahead of Docker's or ufw's rules is a ban. Behind them it is the chain's default.
  const neighbour = rules.findLastIndex(rules.some(leadsToDocker) ? leadsToDocker : leadsToUfwsLastRules);
  const end = rules.findIndex((rule, index) => index > neighbour && isDefaultVerdict(rule));
  const place = end === -1 ? rules.length : end;
  const earliest = rules.slice(0, place).findLastIndex((rule) => !isForDockersBridge(rule)) + 1;
  rules.splice(place, 0, ...exceptions);
  if (earliest < place) rules.splice(earliest, 0, shortcut);
  if (needsHairpin && rules.includes(toDockerUser)) rules.splice(rules.indexOf(toDockerUser) + 1, 0, hairpinRule);
  return rules;
}

/**
 * For packets from the mesh to other interfaces. Before release 28, Docker protects its containers' unpublished ports only by the
 * default verdict, which must stay in force for its bridges. Docker's rules name those that have a `com.docker.network.bridge.name`.
 */
function leavingRules(found: Chains): readonly string[] {
  const named = [...found]
    .flatMap(([chain, rules]) => (chain.startsWith("DOCKER") && chain !== dockerUser ? rules : []))
    .flatMap((rule) => /(?:^|(?<!!) )-o (?!br-)(\S+)/.exec(rule)?.[1] ?? []);
  const bridges = new Set(["docker0", egressBridge, "br-+", ...named.toSorted()]);
  return [...Array.from(bridges, (bridge) => `-o ${bridge} -j RETURN`), "-j ACCEPT"];
}

/** `wanted` has all rules of other programs in their present order. They are not rewritten, so they keep their counters. */
function rearrange(chain: string, found: Chains, wanted: readonly string[]): readonly string[] {
  const present = found.get(chain) ?? [];
  if (present.join("\n") === wanted.join("\n")) return [];
  const isKept = (rule: string) => !isOurs(rule) && present.includes(rule);
  const lastKept = wanted.findLastIndex(isKept);
  // A position would be wrong if another program has inserted a rule since the listing, so append where that is possible.
  const adding = (rule: string, index: number) =>
    index > lastKept ? `-A ${chain} ${rule}` : `-I ${chain} ${index + 1} ${rule}`;
  return [
    ...present.filter(isOurs).map((rule) => `-D ${chain} ${rule}`),
    ...wanted.flatMap((rule, index) => (isKept(rule) ? [] : adding(rule, index))),
  ];
}
