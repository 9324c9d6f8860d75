/**
 * Compares doctor's verdict on a rule set with the kernel's behaviour: another host sends real packets. If the verdict
 * is "dropped" none arrives, and if it is "passed" all do.
 */
import fc from "fast-check";
import { afterAll, beforeAll, expect, test } from "vitest";
import { MessageWriter } from "../../host/netlink/message.ts";
import { writeExpression } from "../../host/nftables/expressions.ts";
import { commit } from "../../host/nftables/kernel.ts";
import { metaKeys } from "../../host/nftables/selectors.ts";
import { families, subsystem, Transaction } from "../../host/nftables/transaction.ts";
import { run } from "../../host/run.ts";
import { type ScratchNamespace, scratchNamespace } from "../../host/scratch-namespace.ts";
import { type ScratchProgram, scratchProgram } from "../../host/scratch-program.ts";
import { judgeRules } from "./ruleset.ts";

const port = 6783;
const senders = ["10.9.0.2", "10.9.1.2"];
const answering = `
  import { createSocket } from "node:dgram";
  import { createServer } from "node:net";
  const udp = createSocket("udp4", (text, { address, port }) => udp.send(text, port, address));
  await new Promise((done) => udp.bind(${port}, done));
  const tcp = createServer((socket) => socket.on("error", () => {}).end());
  await new Promise((done) => tcp.listen(${port}, "0.0.0.0", done));
`;
/** Each probe has a socket of its own, so it is new to connection tracking. */
const sending = `
  import { createSocket } from "node:dgram";
  import { connect } from "node:net";
  const within = (milliseconds, begin) => new Promise((resolve) => {
    const end = (value) => { clearTimeout(timer); resolve(value); };
    const timer = setTimeout(end, milliseconds, false);
    begin(end);
  });
  const udp = async (from, milliseconds) => {
    const socket = createSocket("udp4");
    socket.on("error", () => {});
    const arrives = await within(milliseconds, (end) => {
      socket.on("message", () => end(true));
      socket.bind(0, from, () => socket.send("x", ${port}, "10.9.0.1"));
    });
    socket.close();
    return arrives;
  };
  const tcp = async (from, milliseconds) => {
    const socket = connect({ host: "10.9.0.1", port: ${port}, localAddress: from });
    const arrives = await within(milliseconds, (end) => socket.on("connect", () => end(true)).on("error", () => end(false)));
    socket.destroy();
    return arrives;
  };
`;

let [host, other]: ScratchNamespace[] = [];
let programs: readonly ScratchProgram[] = [];

beforeAll(async () => {
  host = await scratchNamespace("judged");
  other = await scratchNamespace("sender");
  const words = ["link", "add", "eth0", "type", "veth", "peer", "name", "eth0", "netns", other.name];
  await run("ip", words, { netns: host.path });
  for (const [one, addresses] of [
    [host, ["10.9.0.1/16"]],
    [other, senders.map((address) => `${address}/16`)],
  ] as const) {
    for (const address of addresses) await run("ip", ["address", "add", address, "dev", "eth0"], { netns: one.path });
    await run("ip", ["link", "set", "dev", "eth0", "up"], { netns: one.path });
  }
  programs = [scratchProgram(host, answering), scratchProgram(other, sending)];
  await programs[0]?.ask("1");
}, 60_000);
afterAll(async () => {
  for (const program of programs) program[Symbol.dispose]();
  for (const namespace of [host, other]) await namespace?.[Symbol.asyncDispose]();
});

const arrivals = (protocol: string, milliseconds: number) =>
  (programs[1] as ScratchProgram).ask<readonly boolean[]>(
    `Promise.all(${JSON.stringify(senders)}.map((from) => ${protocol}(from, ${milliseconds})))`,
  );

type Said = "passes" | "maybe" | `dropped by ${string}`;

/** The verdicts for incoming TCP and UDP, checked against the kernel. `nft`: a script for nft; `more`: one for the shell. */
async function judged(nft = "", more = ""): Promise<{ readonly tcp: Said; readonly udp: Said }> {
  const { path } = host as ScratchNamespace;
  if (nft + more !== "")
    await run("sh", ["-ec", `nft -f - <<'END'\nflush ruleset\n${nft}\nEND\n${more}`], { netns: path });
  const { fates } = await judgeRules(port, path);
  const said = { tcp: "passes", udp: "passes" } as Record<"tcp" | "udp", Said>;
  for (const {
    packet: { protocol },
    direction,
    fate,
  } of fates) {
    if (direction !== "input") continue;
    if (fate.kind === "dropped")
      said[protocol] = fate.certain
        ? `dropped by ${fate.by.rule === undefined ? "" : "a rule of "}${fate.by.chain}`
        : "maybe";
    if (said[protocol] === "maybe") continue;
    const passes = fate.kind === "passes";
    const wanted = senders.map(() => passes);
    let found = await arrivals(protocol, passes ? 500 : 30);
    // Retry packets that are lost under load.
    for (let tries = 0; found.includes(false) && passes && tries < 20; tries++) found = await arrivals(protocol, 500);
    expect(found, `${protocol}, said: ${said[protocol]}\n${nft}${more}`).toEqual(wanted);
  }
  return said;
}

const input = (policy: string, ...rules: readonly string[]) =>
  `table inet filter { chain input { type filter hook input priority 0; policy ${policy}; ${rules.join("; ")}; }; }`;
const byRule = "dropped by a rule of inet filter input";
const byIptables = "dropped by a rule of ip filter INPUT";
const byPolicy = "dropped by inet filter input";

test.each<[string, string, Said, Said]>([
  ["nothing", " ", "passes", "passes"],
  ["a drop of the port", input("accept", "udp dport 6783 counter drop"), "passes", byRule],
  ["of another port", input("accept", "th dport 6784 drop"), "passes", "passes"],
  ["a range in a set", input("accept", "th dport { 22, 6000-7000 } reject"), byRule, byRule],
  [
    "a set that has a name",
    `${input("accept")}; add set inet filter closed { type inet_service; flags interval; elements = { 6700-65535 }; }; add rule inet filter input tcp dport @closed drop`,
    byRule,
    "passes",
  ],
  [
    "the usual firewall of a host",
    input(
      "drop",
      "ct state invalid drop",
      "ct state established,related accept",
      "iif lo accept",
      "ip protocol icmp accept",
      "tcp dport 22 accept",
      "pkttype host limit rate 5/second reject",
    ),
    byPolicy,
    byPolicy,
  ],
  ["the same with the port open", input("drop", "iifname lo accept", "th dport 6783 accept"), "passes", "passes"],
  ["open to some only", input("drop", "ip saddr 10.9.0.0/24 accept"), "maybe", "maybe"],
  [
    "dropped from some only",
    input("accept", "ip saddr . udp dport { 10.9.0.2 . 6783, 10.9.0.3 . 7 } drop"),
    "passes",
    "maybe",
  ],
  ["some return before all are dropped", input("accept", "ip saddr 10.9.0.2 return", "drop"), "maybe", "maybe"],
  [
    "dropped before connection tracking",
    "table ip raw { chain first { type filter hook prerouting priority -300; udp dport 6783 drop; }; }",
    "passes",
    "dropped by a rule of ip raw first",
  ],
  ["verdicts by protocol", input("accept", "ip protocol vmap { udp : drop, tcp : accept }"), "passes", byRule],
  [
    "verdicts by range, and for the rest",
    input("accept", "th dport vmap { 1-6782 : accept, * : drop }"),
    byRule,
    byRule,
  ],
  [
    "connections that do not begin as they should",
    input("accept", "tcp flags & (fin | syn | rst | ack) != syn ct state new drop", "tcp dport 6783 accept", "drop"),
    "passes",
    byRule,
  ],
  [
    "a later chain drops what an earlier one accepts",
    `${input("accept", "accept")}; table ip late { chain in { type filter hook input priority 10; policy drop; }; }`,
    "dropped by ip late in",
    "dropped by ip late in",
  ],
  [
    "a chain that is gone to does not come back",
    `table inet filter { chain site { tcp dport 1 accept; }; }; ${input("drop", "goto site", "accept")}`,
    byPolicy,
    byPolicy,
  ],
  [
    "our own guard against containers",
    "table inet weave_routed { chain in { type filter hook input priority 0; ip saddr 1.2.3.4 drop; }; }",
    "passes",
    "passes",
  ],
])("%s", async (_, script, tcp, udp) => {
  expect(await judged(script)).toEqual({ tcp, udp });
});

test.each<[string, string, Said, Said]>([
  ["a reject at the end", "-A INPUT -p tcp --dport 6783 -j ACCEPT; -A INPUT -j REJECT", "passes", byIptables],
  [
    "a host's usual firewall",
    `-P INPUT DROP; -N site; -A site -p tcp -m multiport --dports 22,80 -j LOG; -A site -p udp -m udp --dport 53 -j ACCEPT
     -A INPUT -i lo -j ACCEPT; -A INPUT -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT; -A INPUT -m comment --comment x -j site`,
    "dropped by ip filter INPUT",
    "dropped by ip filter INPUT",
  ],
  [
    "a match that is not understood",
    "-A INPUT -m multiport -p tcp --dports 1,2 -m length --length 9999 -j DROP",
    "maybe",
    "passes",
  ],
  ["another port, and an option", "-A INPUT -p tcp --dport 7 --tcp-option 2 -j DROP", "passes", "passes"],
  ["new connections", "-A INPUT -p udp -m conntrack ! --ctstate RELATED,ESTABLISHED -j DROP", "passes", byIptables],
])("iptables: %s", async (_, rules, tcp, udp) => {
  const more = rules.split(/;|\n/).map((rule) => `iptables-nft ${rule}`);
  expect(await judged("", more.join("\n"))).toEqual({ tcp, udp });
});

test("iptables: ports as its older versions compare them", async () => {
  const { path } = host as ScratchNamespace;
  const ports = (first: number, last: number, inverted: number) =>
    Buffer.from(Uint16Array.of(0, 65_535, first, last, inverted).buffer);
  for (const [info, said] of [
    [ports(6783, 6783, 0), byIptables],
    [ports(6784, 6790, 0), "passes"],
    [ports(6783, 6790, 2), "passes"],
    [ports(1, 6782, 2), byIptables],
  ] as const) {
    await run("nft", ["flush ruleset; table ip filter { chain INPUT { type filter hook input priority 0; }; }"], {
      netns: path,
    });
    const to = new MessageWriter();
    to.begin(16, 1, 0, subsystem);
    // A new rule.
    to.begin((subsystem << 8) | 6, 0xc05, families.ip);
    to.text(1, "filter");
    to.text(2, "INPUT");
    to.nest(4, () => {
      for (const expression of [
        { name: "meta", key: metaKeys.l4proto, dreg: 1 },
        { name: "cmp", sreg: 1, op: 0, data: Uint8Array.of(17) },
        { name: "match", extension: "udp", revision: 0, info },
        { name: "immediate", dreg: 0, data: { code: 0 } },
      ] as const)
        to.nest(1, () => writeExpression(to, expression));
    });
    to.nest(5, () => {
      to.u32(1, 17);
      to.u32(2, 0);
    });
    to.begin(17, 1, 0, subsystem);
    const transaction = new Transaction("ip", "filter");
    transaction.addTable();
    await commit(Object.assign(transaction, { end: () => to.end() }), path);
    expect(await judged()).toEqual({ tcp: "passes", udp: said });
  }
});

test("rules of a router, of kube-proxy and of a newer nft are no problem", async () => {
  const newer = new URL("../../host/nftables/testing/newer-nft.sh", import.meta.url).pathname;
  const services = `table ip kube-proxy {
    map service-ips { type ipv4_addr . inet_proto . inet_service : verdict; elements = { 10.96.0.1 . tcp . 443 : goto service }; }
    map firewall-ips { type ipv4_addr . inet_proto . inet_service : verdict; }
    map no-endpoint { type inet_proto . inet_service : verdict; elements = { tcp . 30001 : drop }; }
    chain endpoint1 { meta l4proto tcp dnat to 10.9.0.9:6443; }
    chain endpoint2 { meta l4proto tcp dnat to 10.9.0.8:6443; }
    chain service { numgen random mod 2 vmap { 0 : goto endpoint1, 1 : goto endpoint2 }; }
    chain services { type nat hook prerouting priority dstnat; ip daddr . meta l4proto . th dport vmap @service-ips; }
    chain filter { type filter hook input priority filter - 1; ct state new jump firewall; }
    chain firewall { ip daddr . meta l4proto . th dport vmap @firewall-ips; fib daddr type local meta l4proto . th dport vmap @no-endpoint; }
    chain leaving { type nat hook postrouting priority srcnat; mark and 0x4000 != 0 masquerade fully-random; }
  }`;
  const router = `table inet site {
    set seen { typeof ip saddr . tcp dport; flags dynamic, timeout; timeout 1m; }
    set bad { typeof ip saddr; }
    chain forward { type filter hook forward priority 0; policy drop; }
    chain arriving { type filter hook prerouting priority raw; udp dport 53 notrack; ip saddr @bad drop; tcp dport 25 tproxy ip to :2525; }
    chain input { type filter hook input priority 0; tcp dport 22 add @seen { ip saddr . tcp dport limit rate over 1/minute } drop; }
  }`;
  const more = `nft=$(sh ${newer}); $nft -f - <<'END'\n${router}\nEND`;
  expect(await judged(services, more)).toEqual({ tcp: "passes", udp: "passes" });
});

/** nft refuses a rule that asks for two protocols, so a rule has one of each. */
const transports = fc.constantFrom(
  "",
  "udp dport 6783",
  "tcp dport { 22, 6783 }",
  "tcp dport != 6783",
  "th dport 6000-6783",
  "th dport > 6783",
  "th dport <= 6783",
  "th dport < 6783",
  "th dport >= 6783",
  "udp sport < 1024",
  "meta l4proto udp",
  "ip protocol != tcp",
  "tcp flags syn / syn,ack",
  "th dport @ports",
  "th dport != @ports",
  "ip saddr . th dport @pairs",
  "ip saddr . th dport { 10.9.0.0/24 . 6000-7000, 10.9.1.2 . 1 }",
);
const others = fc.constantFrom(
  "",
  "ip saddr 10.9.0.2",
  "ip saddr != 10.9.0.0/24",
  "ip daddr != @none",
  "meta nfproto != ipv4",
  "ct state new",
  "ct state established,related",
  "ct state { invalid, untracked }",
  "ct state != new",
  "ct status dnat",
  "iifname lo",
  "iif != lo",
  'iifname "e*"',
  'iifname { lo, "eth7" }',
  "pkttype != host",
  "meta mark 0",
  "meta mark set 5",
  "limit rate over 1000/second",
  "fib saddr type local",
  "notrack",
  "ip dscp set 5",
);
const ends = fc.constantFrom(
  "accept",
  "drop",
  "reject",
  "return",
  "jump side",
  "goto side",
  "counter",
  "continue",
  "th dport vmap { 1-6783 : jump side, 7000 : drop }",
  "ip saddr vmap { 10.9.0.2 : drop, 10.9.0.3 : accept }",
  "meta l4proto vmap { tcp : return, udp : continue } drop",
  "ip saddr vmap { 10.9.0.2 : continue, * : return } drop",
);
const rules = fc.array(
  fc.tuple(transports, others, ends).map((parts) => parts.join(" ")),
  { maxLength: 4 },
);

test("no rule set is judged other than the kernel does", async () => {
  const ruleset = fc.tuple(rules, rules, rules, fc.constantFrom("accept", "drop"));
  await fc.assert(
    fc.asyncProperty(ruleset, async ([early, late, side, policy]) => {
      const chain = (name: string, hook: string, all: readonly string[]) =>
        `chain ${name} { ${[hook, ...all].join("\n")}\n}`;
      // The chain's own jumps would be a circle.
      const apart = side.map((rule) => rule.replace(/(jump|goto) side/, "accept"));
      await judged(`table inet drawn {
        set pairs { type ipv4_addr . inet_service; elements = { 10.9.0.2 . 6783, 10.9.1.2 . 5 }; }
        set ports { type inet_service; flags interval; elements = { 6000-6783, 65000-65535 }; }
        set none { type ipv4_addr; }
        ${chain("side", "", apart)}
        ${chain(
          "early",
          "type filter hook prerouting priority -300;",
          early.filter((rule) => !rule.includes("reject")),
        )}
        ${chain(
          "late",
          `type filter hook input priority 0; policy ${policy};`,
          late.map((rule) => rule.replace("notrack", "counter")),
        )}
      }`);
    }),
    { numRuns: 25 },
  );
}, 120_000);
