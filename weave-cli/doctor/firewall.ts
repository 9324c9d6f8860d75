/** Finds rules that drop weave's port, containers' frames on the bridge, or their traffic beyond the mesh. Pure. */
import { type Finding, fail, ok, warn } from "./finding.ts";
import type { Direction, Packet } from "./known-packet.ts";
import type { Dropper, Fate, Judgement } from "./ruleset.ts";

export interface FirewallFacts {
  /** Undefined: it could not be read. */
  readonly rules: Judgement | undefined;
  /** Rules of legacy iptables (`-A INPUT ...`), which apply in addition to nftables; empty if there is no such table. */
  readonly legacyRules: readonly string[];
  /** `firewall-cmd --state` reports "running". */
  readonly firewalld: boolean;
  /** /etc/ufw/ufw.conf has ENABLED=yes. */
  readonly ufw: boolean;
  /** `br_netfilter` hands frames on bridges to the IP firewall. */
  readonly bridgedFramesAreFiltered: boolean;
  /** `net.ipv4.ip_forward`; undefined: the host has no address on the bridge, so no container leaves by it. */
  readonly forwards: boolean | undefined;
  /** TCP and UDP port of weave. */
  readonly port: number;
  /** There is a problem with some host, so a rule that may cause it is reported. */
  readonly amiss: boolean;
}

export function firewallFindings(facts: FirewallFacts): readonly Finding[] {
  const { rules } = facts;
  if (rules === undefined) {
    const matters = "a firewall may drop weave's packets, and doctor does not see it";
    return [warn("firewall", "the firewall's rules cannot be read", matters, "run doctor as root")];
  }
  const findings = rules.fates.map(({ direction, packet, fate }) => portFinding(facts, direction, packet, fate));
  const bad = [...findings, ...legacyFindings(facts)].filter(({ level }) => level !== "ok");
  const fine = ok("firewall", `no rule of this host is known to drop TCP or UDP ${facts.port} of other hosts`);
  return [...(bad.length > 0 ? bad : [fine]), forwardFinding(facts, rules), ipForwardFinding(facts)];
}

const uses = { tcp: "control connections need it", udp: "containers' packets travel in it" };

function portFinding(facts: FirewallFacts, hook: Direction, { protocol, port }: Packet, fate: Fate): Finding {
  const code = `firewall-${protocol}-${hook}` as const;
  const packets = `${protocol.toUpperCase()} ${port}`;
  if (fate.kind === "passes") return ok(code, `${packets} passes (${hook})`);
  const direction = hook === "input" ? "from" : "to";
  const matters = `${uses[protocol]}${protocol === "udp" ? "; without it other hosts relay them, slower, or they are lost" : ""}`;
  if (!fate.certain) {
    // For example, a rule that admits only the hosts of the mesh.
    if (!facts.amiss) return ok(code, `${packets} passes for some (${hook})`);
    const what = `some ${packets} ${direction} other hosts may be dropped by ${textOf(fate.by)}`;
    return warn(
      code,
      what,
      matters,
      `see whether other hosts are let through; if not: ${opening(facts, hook, protocol, fate.by)}`,
    );
  }
  const what = `${packets} ${direction} other hosts is dropped by ${textOf(fate.by)}`;
  return fail(code, what, matters, opening(facts, hook, protocol, fate.by));
}

/** Names a rule by its handle in `nft -a list ruleset`. */
function textOf({ chain, rule }: Dropper): string {
  return rule === undefined ? `the policy of ${chain}` : `rule ${rule} of ${chain}`;
}

/** The command that opens the port. firewalld and ufw filter input; only an operator's own rule drops output. */
function opening({ firewalld, ufw, port }: FirewallFacts, hook: string, protocol: string, by: Dropper): string {
  if (hook === "input" && firewalld)
    return `firewall-cmd --permanent --add-port=${port}/${protocol} && firewall-cmd --reload`;
  if (hook === "input" && ufw) return `ufw allow ${port}/${protocol}`;
  return `nft insert rule ${by.chain} ${protocol} dport ${port} accept, and the same where the host's rules are kept`;
}

/** Matches the text of iptables-save, and finds only rules that name our port and drop. */
function legacyFindings({ legacyRules, port }: FirewallFacts): readonly Finding[] {
  return legacyRules
    .filter(
      (rule) =>
        /^-A (INPUT|OUTPUT)\b.*-j (DROP|REJECT)/.test(rule) && new RegExp(`--dports? \\S*\\b${port}\\b`).test(rule),
    )
    .map((rule) =>
      fail(
        "firewall-legacy",
        `a rule of iptables-legacy drops weave's port: ${rule}`,
        "control connections and containers' packets use it",
        `iptables-legacy ${rule.replace(/^-A/, "-D")}`,
      ),
    );
}

function ipForwardFinding({ forwards }: FirewallFacts): Finding {
  const code = "ip-forward";
  if (forwards === undefined) return ok(code, "this host is not a gateway of containers");
  if (forwards) return ok(code, "this host forwards IPv4");
  return fail(
    code,
    "this host is a gateway of containers, and net.ipv4.ip_forward is 0",
    "its containers reach the mesh, and nothing beyond it; Services do not work",
    "sysctl -w net.ipv4.ip_forward=1, and the same in /etc/sysctl.d; a running router sets it again within seconds",
  );
}

function forwardFinding({ bridgedFramesAreFiltered }: FirewallFacts, rules: Judgement): Finding {
  const code = "forward-policy";
  if (!bridgedFramesAreFiltered) return ok(code, "frames on the bridge do not pass the host's IP firewall");
  const dropping = rules.droppingForwardChains;
  // Docker's forward chain is not a problem: a launch adds our rule to DOCKER-USER.
  const others = dropping.filter((chain) => !(rules.hasDockersChain && /^ip6? filter FORWARD$/.test(chain)));
  if (others.length === 0)
    return ok(
      code,
      dropping.length > 0
        ? "Docker's forward policy is drop; a launch adds a rule to DOCKER-USER"
        : "no forward policy drops",
    );
  return fail(
    code,
    `the forward policy of ${others.join(", ")} is drop, and bridged frames pass it (br_netfilter)`,
    "containers of this host do not reach each other nor other hosts, unless a rule there lets them",
    "accept input and output interface weave there (iptables -I FORWARD -i weave -o weave -j ACCEPT)",
  );
}
