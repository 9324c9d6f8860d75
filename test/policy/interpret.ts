/**
 * An interpreter of the nftables statements that we generate: follows the first packet of a connection through the
 * forward hook. An unknown statement makes the test fail.
 */

import type { PolicySet, Whole } from "../../features/policy/compiler/rule-set.ts";
import { readIp } from "../../features/policy/objects/ip.ts";
import { clientDevice } from "../../host/devices/network-devices.ts";
import type { Interval, Rule, Statement, Value, VerdictStatement } from "../../host/nftables/rules.ts";
import type { Probe } from "./judge.ts";

const depthMax = 16;

/** Whether the host lets it pass. */
export function lets(rules: Whole, probe: Probe): boolean {
  return rules.chains.size === 0 || walk(rules, probe, "start", 0) !== "drop";
}

function walk(rules: Whole, probe: Probe, name: string, depth: number): "accept" | "drop" | "return" {
  if (depth > depthMax) throw new Error(`nftables jumps ${depthMax} deep at most`);
  const found = rules.chains.get(name);
  if (found === undefined) throw new Error(`no chain ${name}`);
  for (const rule of found) {
    const { verdict, chain = "" } = verdictOf(rules, probe, rule) ?? { verdict: "continue" };
    if (verdict === "continue") continue;
    if (verdict === "accept" || verdict === "drop" || verdict === "return") return verdict;
    if (verdict !== "goto" && verdict !== "jump") throw new Error(`what is ${verdict}?`);
    const end = walk(rules, probe, chain, depth + 1);
    // After `goto` a packet comes back to where the caller of this chain was left.
    if (verdict === "goto" || end !== "return") return end;
  }
  return "return";
}

/** Undefined where a statement does not match, or none decides. */
function verdictOf(
  rules: Whole,
  probe: Probe,
  rule: Rule,
): { readonly verdict: string; readonly chain?: string } | undefined {
  for (const statement of rule) {
    if ("refuse" in statement) return { verdict: statement.refuse };
    if ("verdict" in statement) return statement;
    // A new connection has no labels.
    if ("connectionLabel" in statement && statement.isSet) return undefined;
    if ("decide" in statement) return decision(rules, probe, statement);
    if ("match" in statement) {
      if (!matches(rules, probe, statement)) return undefined;
    } else if ("counter" in statement) {
      if (!rules.counters.has(statement.counter)) throw new Error(`no counter ${statement.counter}`);
    } else throw new Error(unknown(statement));
  }
  return undefined;
}

function matches(rules: Whole, probe: Probe, statement: Extract<Statement, { readonly match: unknown }>): boolean {
  const { match, operator, operand } = statement;
  // The packet is forwarded, so it has an outgoing interface.
  if (match === "meta oif" && operand === 0) return operator === "!=";
  // And it comes from a bridge of the mesh.
  if (match === "iifname") return operator === "==";
  // It is not on its way through the anonymous client.
  if (match === "oifname" && operand === clientDevice) return operator === "!=";
  // In TCP it is a SYN.
  if (match === "tcp flags" && operand === "syn") return operator === "==" && probe.protocol === "TCP";
  if (operator !== "==") throw new Error(unknown(statement));
  if (match === "ct state") return [operand].flat().includes("new");
  if (match === "icmpv6 type") return false;
  if (match === "meta l4proto") return [operand].flat().includes(probe.protocol.toLowerCase());
  if (match === "ct original proto-dst") return operand === probe.port;
  if (match === "ct reply proto-src") return [operand].flat().some((ports) => hasPort(ports, probe));
  if (typeof operand !== "object" || !("set" in operand)) throw new Error(unknown(statement));
  return find(tableOf(rules, operand.set), [match].flat() as readonly string[], probe) !== undefined;
}

function decision(
  rules: Whole,
  probe: Probe,
  statement: Extract<Statement, { readonly decide: unknown }>,
): VerdictStatement | undefined {
  const { decide, map } = statement;
  if ("set" in map) {
    const chain = find(tableOf(rules, map.set), [decide].flat() as readonly string[], probe);
    return chain === undefined ? undefined : { verdict: "goto", chain };
  }
  if (decide !== "ct reply proto-src") throw new Error(unknown(statement));
  const found = map.filter(({ key }) => hasPort(key, probe));
  if (found.length > 1) throw new Error(`nftables refuses port ${probe.port} twice`);
  return found[0]?.data as VerdictStatement | undefined;
}

/** @param ports a port or an interval */
function hasPort(ports: unknown, { port }: Probe): boolean {
  const { from, to } = typeof ports === "object" ? (ports as Interval) : { from: ports as Value, to: ports as Value };
  return Number(from) <= port && port <= Number(to);
}

function tableOf({ tables }: Whole, name: string): PolicySet {
  const table = tables.get(name);
  if (table === undefined) throw new Error(`no table ${name}`);
  return table;
}

/** The chain that a table has for a packet; empty in a set. */
function find({ elements, flags }: PolicySet, selectors: readonly string[], probe: Probe): string | undefined {
  const ips = selectors.map((selector) => {
    const [, end, header, field] = /^ct (original|reply) (ip6?) ([sd]addr)$/.exec(selector) ?? [];
    if (end === undefined) throw new Error(`what is ${selector}?`);
    const ip = readIp(end === "original" && field === "saddr" ? probe.from : probe.to);
    return ip?.family === (header === "ip6" ? "IPv6" : "IPv4") ? ip : undefined;
  });
  const [ip] = ips;
  if (ip === undefined || ips.includes(undefined)) return undefined;
  const numberOf = (text: string | undefined) => readIp(text ?? "")?.value ?? 0n;
  const isKey = (key: string) => {
    if (flags === undefined) return key === ips.map((one) => one?.text).join(" ");
    const [first, last] = key.split(" ");
    return numberOf(first) <= ip.value && ip.value <= numberOf(last);
  };
  const found = elements.flatMap((part) => [...part].filter(([key]) => isKey(key)));
  if (found.length > 1) throw new Error(`nftables refuses ${ip.text} twice`);
  return found[0]?.[1];
}

function unknown(statement: Statement): string {
  return `what does this mean? ${JSON.stringify(statement)}`;
}
