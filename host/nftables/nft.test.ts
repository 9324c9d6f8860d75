/**
 * Both versions of nft that hosts run list this module's rules exactly like their own: rules are readable, keys and
 * data are right, and neither version fails.
 */

import { afterAll, beforeAll, expect, test } from "vitest";
import { floodRules } from "../../datapath/flood-filter/flood-filter-rules.ts";
import { run } from "../run.ts";
import { type ScratchNamespace, scratchNamespace } from "../testing/scratch-namespace.ts";
import { commit } from "./kernel.ts";
import {
  accept,
  add,
  addToMark,
  answerWithReset,
  assign,
  counter,
  counterNamed,
  discard,
  type Element,
  forwardTo,
  goto,
  jump,
  limitPerSecond,
  masquerade,
  match,
  type NamedSet,
  networkHas,
  type Rule,
  remove,
  removeFromMark,
  set,
  translateInTurn,
  translateSource,
  translateTo,
  update,
  verdictMap,
} from "./rules.ts";
import { type Hook, Transaction } from "./transaction.ts";

interface SetCase {
  readonly text: string;
  readonly set: NamedSet;
  readonly elements?: readonly Element[];
  readonly elementsText?: string;
}

interface TableCase {
  readonly family: "inet" | "ip" | "bridge" | "netdev";
  readonly chains: readonly (readonly [text: string, hook: Hook])[];
  readonly sets: readonly SetCase[];
  readonly rules: readonly (readonly [text: string, rule: Rule])[];
}

const inet: TableCase = {
  family: "inet",
  chains: [
    ["type filter hook forward priority -10; policy accept;", { type: "filter", hook: "forward", priority: -10 }],
    ["type filter hook input priority 0; policy drop;", { type: "filter", hook: "input", priority: 0, policy: "drop" }],
  ],
  sets: [
    {
      text: "type ipv4_addr; flags interval, timeout; size 100;",
      set: { name: "blocks", key: "ipv4_addr", flags: ["interval", "timeout"], size: 100 },
      elementsText: "10.0.0.0/8, 192.168.0.1-192.168.0.7, 255.0.0.0/8",
      elements: [{ key: "10.0.0.0/8" }, { key: { from: "192.168.0.1", to: "192.168.0.7" } }, { key: "255.0.0.0/8" }],
    },
    {
      text: "type ipv6_addr; flags interval;",
      set: { name: "blocks6", key: "ipv6_addr", flags: ["interval"] },
      elementsText: "fd00::/8",
      elements: [{ key: "fd00::/8" }],
    },
    {
      text: "type ipv4_addr; size 10; counter;",
      set: { name: "senders", key: "ipv4_addr", size: 10, hasCounters: true },
    },
    {
      text: "type ifname . ipv4_addr; flags timeout; size 16384;",
      set: { name: "next_hops", key: ["ifname", "ipv4_addr"], flags: ["timeout"], size: 16_384 },
      elementsText: '"eth0" . 10.0.0.1, "weave-a" . 10.0.0.2',
      elements: [{ key: ["eth0", "10.0.0.1"] }, { key: ["weave-a", "10.0.0.2"] }],
    },
    { text: "type ipv4_addr . ipv4_addr;", set: { name: "selves", key: ["ipv4_addr", "ipv4_addr"] } },
    {
      text: "type ipv4_addr : verdict; flags interval;",
      set: { name: "classes", key: "ipv4_addr", data: "verdict", flags: ["interval"] },
      elementsText: "10.1.0.0/16 : goto aside, 10.3.0.1 : accept",
      elements: [
        { key: "10.1.0.0/16", data: goto("aside") },
        { key: "10.3.0.1", data: accept },
      ],
    },
    {
      text: "type ipv6_addr : verdict;",
      set: { name: "classes6", key: "ipv6_addr", data: "verdict" },
      elementsText: "fd00::1 : jump aside",
      elements: [{ key: "fd00::1", data: jump("aside") }],
    },
    {
      text: "type inet_service; flags dynamic,timeout; timeout 120s; size 65536;",
      set: { name: "mapped", key: "inet_service", flags: ["dynamic", "timeout"], timeoutMs: 120_000, size: 65_536 },
    },
  ],
  rules: [
    ['iifname "weave" accept', [match("iifname", "==", "weave"), accept]],
    ['meta iifkind "bridge" accept', [match("meta iifkind", "==", "bridge"), accept]],
    ['meta oifkind "bridge" accept', [match("meta oifkind", "==", "bridge"), accept]],
    ['iifname "weave-*" accept', [match("iifname", "==", "weave-*"), accept]],
    ['oifname != "weave" counter drop', [match("oifname", "!=", "weave"), counter, discard]],
    ['oifname { "weave", "weave-tap" } drop', [match("oifname", "==", ["weave", "weave-tap"]), discard]],
    ["ip saddr 10.0.0.1 accept", [match("ip saddr", "==", "10.0.0.1"), accept]],
    ["ip saddr 10.0.0.0/8 accept", [match("ip saddr", "==", "10.0.0.0/8"), accept]],
    ["ip saddr != 10.128.0.0/9 accept", [match("ip saddr", "!=", "10.128.0.0/9"), accept]],
    ["ip6 saddr fd00:1::/33 accept", [match("ip6 saddr", "==", "fd00:1::/33"), accept]],
    [
      "ip daddr != { 10.32.0.0/12, 224.0.0.0/4 } drop",
      [match("ip daddr", "!=", ["10.32.0.0/12", "224.0.0.0/4"]), discard],
    ],
    [
      "ip6 daddr { ff02::1, ff02::1:ff00:0-ff02::1:ffff:ffff } meta l4proto udp drop",
      [
        match("ip6 daddr", "==", ["ff02::1", { from: "ff02::1:ff00:0", to: "ff02::1:ffff:ffff" }]),
        match("meta l4proto", "==", "udp"),
        discard,
      ],
    ],
    [
      "icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } accept",
      [match("icmpv6 type", "==", ["nd-neighbor-solicit", "nd-neighbor-advert"]), accept],
    ],
    ["tcp flags syn drop", [match("tcp flags", "==", "syn"), discard]],
    ["ip saddr & 0.0.0.255 @senders drop", [match("ip saddr & last byte", "==", set("senders")), discard]],
    ["ip hdrlength != 5 drop", [match("ip hdrlength", "!=", 5), discard]],
    ["@nh,160,16 0x9404 accept", [networkHas(20, [0x94, 4]), accept]],
    ["@nh,320,8 != 43 accept", [match("@nh,320,8", "!=", 43), accept]],
    ["icmp code 1 drop", [match("icmp code", "==", 1), discard]],
    ["icmpv6 code 1 drop", [match("icmpv6 code", "==", 1), discard]],
    ["icmp type redirect drop", [match("icmp type", "==", "redirect"), discard]],
    ["ct state established,related accept", [match("ct state", "==", ["established", "related"]), accept]],
    ["ct state new counter name total", [match("ct state", "==", "new"), counterNamed("total")]],
    ["meta mark set meta mark | 0x40", [addToMark(0x40)]],
    ["meta mark set meta mark & 0xffffffbf", [removeFromMark(0x40)]],
    [
      "meta priority != 6783:0 meta priority set 6783:0",
      [match("meta priority", "!=", 0x67830000), assign("meta priority", 0x67830000)],
    ],
    ["ct status dnat accept", [match("ct status", "==", "dnat"), accept]],
    [
      "ct original ip saddr . ct reply ip saddr @selves accept",
      [match(["ct original ip saddr", "ct reply ip saddr"], "==", set("selves")), accept],
    ],
    [
      "ct original ip6 saddr @blocks6 goto aside",
      [match("ct original ip6 saddr", "==", set("blocks6")), goto("aside")],
    ],
    ["ct original ip saddr vmap @classes", [verdictMap("ct original ip saddr", set("classes"))]],
    [
      "meta l4proto tcp ct reply proto-src vmap { 80 : accept, 443 : goto aside }",
      [
        match("meta l4proto", "==", "tcp"),
        verdictMap("ct reply proto-src", [
          { key: 80, data: accept },
          { key: 443, data: goto("aside") },
        ]),
      ],
    ],
    [
      "meta l4proto udp ct reply proto-src vmap { 80 : accept, 100-200 : goto aside, 65000-65535 : accept }",
      [
        match("meta l4proto", "==", "udp"),
        verdictMap("ct reply proto-src", [
          { key: 80, data: accept },
          { key: { from: 100, to: 200 }, data: goto("aside") },
          { key: { from: 65_000, to: 65_535 }, data: accept },
        ]),
      ],
    ],
    [
      "ip daddr @blocks oifname . rt ip nexthop @next_hops accept",
      [match("ip daddr", "==", set("blocks")), match(["oifname", "rt ip nexthop"], "==", set("next_hops")), accept],
    ],
    [
      "meta iif != 0 fib saddr type local drop",
      [match("meta iif", "!=", 0), match("fib saddr type", "==", "local"), discard],
    ],
    ["fib daddr type local drop", [match("fib daddr type", "==", "local"), discard]],
    ["fib saddr . iif oif missing drop", [match("fib saddr . iif oif", "==", 0), discard]],
    [
      "meta l4proto { tcp, udp } th dport { 6783, 6784 } drop",
      [match("meta l4proto", "==", ["tcp", "udp"]), match("th dport", "==", [6783, 6784]), discard],
    ],
    ["limit rate 20/second burst 40 packets", [limitPerSecond({ packets: 20, burst: 40 })]],
    [
      "udp dport 53 ip saddr @senders accept",
      [match("udp dport", "==", 53), match("ip saddr", "==", set("senders")), accept],
    ],
    ["udp dport 53-60 accept", [match("udp dport", "==", { from: 53, to: 60 }), accept]],
    ["udp dport != 53-60 accept", [match("udp dport", "!=", { from: 53, to: 60 }), accept]],
    ["tcp dport < 1024 accept", [match("tcp dport", "<", 1024), accept]],
    ["update @mapped { udp sport }", [update("mapped", "udp sport")]],
    ["jump aside", [jump("aside")]],
  ],
};

const nat: TableCase = {
  family: "ip",
  chains: [
    ["type nat hook postrouting priority 100; policy accept;", { type: "nat", hook: "postrouting", priority: 100 }],
    ["type nat hook prerouting priority -100; policy accept;", { type: "nat", hook: "prerouting", priority: -100 }],
  ],
  sets: [
    {
      text: "type inet_service . ipv4_addr; flags dynamic,timeout; timeout 120s; size 65536;",
      set: {
        name: "contacted",
        key: ["inet_service", "ipv4_addr"],
        flags: ["dynamic", "timeout"],
        timeoutMs: 120_000,
        size: 65_536,
      },
    },
  ],
  rules: [
    ["ct original zone set 3", [assign("ct original zone", 3)]],
    ["ct zone set 3", [assign("ct zone", 3)]],
    ["update @contacted { udp sport . ip daddr }", [update("contacted", ["udp sport", "ip daddr"])]],
    [
      "ip saddr 10.0.0.1 udp dport 3 accept",
      [match("ip saddr", "==", "10.0.0.1"), match("udp dport", "==", 3), accept],
    ],
    ["icmp type echo-request accept", [match("icmp type", "==", "echo-request"), accept]],
    ["tcp dport 9 reject with tcp reset", [match("tcp dport", "==", 9), answerWithReset]],
  ],
};

const natting: readonly (readonly [chain: string, text: string, rule: Rule])[] = [
  ["base0", "udp dport 7 snat to 192.168.1.3", [match("udp dport", "==", 7), translateSource("192.168.1.3")]],
  ["base0", "masquerade", [masquerade()]],
  ["base0", "masquerade fully-random", [masquerade({ isRandom: true })]],
  [
    "base0",
    "meta l4proto udp masquerade to :numgen inc mod 2 map { 0 : 40000, 1 : 40001 }",
    [
      match("meta l4proto", "==", "udp"),
      masquerade({
        port: {
          select: { sequence: 2 },
          map: [
            { key: 0, data: 40_000 },
            { key: 1, data: 40_001 },
          ],
        },
      }),
    ],
  ],
  ["base1", "udp dport 5 dnat to 192.168.1.2", [match("udp dport", "==", 5), translateTo("192.168.1.2")]],
  ["base1", "udp dport 6 dnat to 192.168.1.2:7", [match("udp dport", "==", 6), translateTo("192.168.1.2", 7)]],
  [
    "base1",
    "dnat to numgen inc mod 2 map { 0 : 192.168.1.2, 1 : 192.168.1.3 }",
    [translateInTurn(["192.168.1.2", "192.168.1.3"])],
  ],
  ["base1", "ct direction reply ct mark set 7", [match("ct direction", "==", "reply"), assign("ct mark", 7)]],
];

const bridge: TableCase = {
  family: "bridge",
  chains: [
    [
      "type filter hook prerouting priority -300; policy accept;",
      { type: "filter", hook: "prerouting", priority: -300 },
    ],
  ],
  sets: [
    {
      text: "type ifname . ether_addr;",
      set: { name: "macs", key: ["ifname", "ether_addr"] },
      elementsText: '"port1" . 02:00:00:00:00:01',
      elements: [{ key: ["port1", "02:00:00:00:00:01"] }],
    },
    {
      text: "type ifname . ipv6_addr;",
      set: { name: "targets", key: ["ifname", "ipv6_addr"] },
    },
    {
      text: "type ifname . ipv4_addr; flags interval;",
      set: { name: "networks4", key: ["ifname", "ipv4_addr"], flags: ["interval"] },
      elementsText: '"port1" . 10.0.0.0/8, "port1" . 192.168.0.1-192.168.0.6, "port2" . 10.0.0.1, "port3" . 0.0.0.0/0',
      elements: [
        { key: ["port1", "10.0.0.0/8"] },
        { key: ["port1", { from: "192.168.0.1", to: "192.168.0.6" }] },
        { key: ["port2", "10.0.0.1"] },
        { key: ["port3", "0.0.0.0/0"] },
      ],
    },
    {
      text: "type ifname . ipv6_addr; flags interval; size 100;",
      set: { name: "networks6", key: ["ifname", "ipv6_addr"], flags: ["interval"], size: 100 },
      elementsText: '"port1" . fd00::/64',
      elements: [{ key: ["port1", "fd00::/64"] }],
    },
    {
      text: "type ifname : ether_addr . ipv4_addr; size 65535; flags dynamic,timeout; timeout 2m;",
      set: {
        name: "refused4",
        key: "ifname",
        data: ["ether_addr", "ipv4_addr"],
        size: 65_535,
        flags: ["dynamic", "timeout"],
        timeoutMs: 120_000,
      },
    },
    {
      text: "type inet_service : ipv6_addr; size 100; flags dynamic,timeout; timeout 2m;",
      set: {
        name: "senders",
        key: "inet_service",
        data: "ipv6_addr",
        size: 100,
        flags: ["dynamic", "timeout"],
        timeoutMs: 120_000,
      },
    },
    {
      text: "type ifname; size 65535; flags dynamic,timeout; timeout 10s;",
      set: { name: "storms", key: "ifname", size: 65_535, flags: ["dynamic", "timeout"], timeoutMs: 10_000 },
    },
    {
      text: "type ipv6_addr . ipv6_addr . inet_proto . inet_service; size 5; flags dynamic,timeout; timeout 180s;",
      set: {
        name: "flows",
        key: ["ipv6_addr", "ipv6_addr", "inet_proto", "inet_service"],
        size: 5,
        flags: ["dynamic", "timeout"],
        timeoutMs: 180_000,
      },
    },
  ],
  rules: [
    [
      "meta pkttype other ether type ip iifname . ether saddr @macs accept",
      [
        match("meta pkttype", "==", "other"),
        match("ether type", "==", "ip"),
        match(["iifname", "ether saddr"], "==", set("macs")),
        accept,
      ],
    ],
    [
      "meta pkttype { broadcast, multicast } update @storms { iifname limit rate over 10000/second burst 20000 packets } counter name total drop",
      [
        match("meta pkttype", "==", ["broadcast", "multicast"]),
        update("storms", "iifname", limitPerSecond({ packets: 10_000, burst: 20_000, isOver: true })),
        counterNamed("total"),
        discard,
      ],
    ],
    ["iifname . ether saddr != @macs drop", [match(["iifname", "ether saddr"], "!=", set("macs")), discard]],
    [
      "ether type arp iifname . arp saddr ether != @macs drop",
      [match("ether type", "==", "arp"), match(["iifname", "arp saddr ether"], "!=", set("macs")), discard],
    ],
    [
      "ether type arp arp saddr ip 0.0.0.0 accept",
      [match("ether type", "==", "arp"), match("arp saddr ip", "==", "0.0.0.0"), accept],
    ],
    [
      "ip saddr 0.0.0.0 udp sport 68 udp dport 67 accept",
      [match("ip saddr", "==", "0.0.0.0"), match("udp sport", "==", 68), match("udp dport", "==", 67), accept],
    ],
    [
      "ether type ip6 ip6 saddr :: icmpv6 type { nd-neighbor-solicit, mld2-listener-report } accept",
      [
        match("ether type", "==", "ip6"),
        match("ip6 saddr", "==", "::"),
        match("icmpv6 type", "==", ["nd-neighbor-solicit", "mld2-listener-report"]),
        accept,
      ],
    ],
    [
      "update @flows { ip6 saddr . ip6 daddr . meta l4proto . th dport counter } accept",
      [update("flows", ["ip6 saddr", "ip6 daddr", "meta l4proto", "th dport"], counter), accept],
    ],
    [
      "ip daddr 224.0.0.1 meta l4proto udp drop",
      [match("ip daddr", "==", "224.0.0.1"), match("meta l4proto", "==", "udp"), discard],
    ],
    ["iifname . ip daddr @networks4 accept", [match(["iifname", "ip daddr"], "==", set("networks4")), accept]],
    [
      "ether type arp add @refused4 { iifname : ether saddr . arp saddr ip }",
      [match("ether type", "==", "arp"), add("refused4", "iifname", ["ether saddr", "arp saddr ip"])],
    ],
    ["add @senders { udp sport : ip6 saddr }", [add("senders", "udp sport", "ip6 saddr")]],
    ["ip frag-off & 0x1fff != 0 accept", [match("ip frag-off", "==", 0x1fff), accept]],
    [
      "ether type ip6 frag frag-off != 0 accept",
      [match("ether type", "==", "ip6"), match("frag frag-off", "==", 0xfff8), accept],
    ],
    [
      "ether daddr 01:80:c2:00:00:00-01:80:c2:00:00:0f drop",
      [match("ether daddr", "==", { from: "01:80:c2:00:00:00", to: "01:80:c2:00:00:0f" }), discard],
    ],
    ["icmpv6 type echo-reply accept", [match("icmpv6 type", "==", "echo-reply"), accept]],
    [
      "th sport < 32768 th dport >= 32768 accept",
      [match("th sport", "<", 32_768), match("th dport", ">=", 32_768), accept],
    ],
  ],
};

const netdev: TableCase = {
  family: "netdev",
  chains: [
    [
      'type filter hook egress device "lan0" priority 0; policy accept;',
      { type: "filter", hook: "egress", device: "lan0", priority: 0 },
    ],
  ],
  sets: [
    {
      text: "type ether_addr : mark; size 65536;",
      set: { name: "macs", key: "ether_addr", data: "mark", size: 65_536 },
      elementsText: "02:00:00:00:00:07 : 7",
      elements: [{ key: "02:00:00:00:00:07", data: 7 }],
    },
    {
      text: "type mark; size 16384; flags dynamic,timeout; timeout 60s;",
      set: { name: "live", key: "mark", size: 16_384, flags: ["dynamic", "timeout"], timeoutMs: 60_000 },
    },
  ],
  rules: [
    [
      "ether saddr 02:00:00:00:00:01 meta skuid 0 meta mark set @ll,112,32 update @live { meta mark counter } drop",
      [
        match("ether saddr", "==", "02:00:00:00:00:01"),
        match("meta skuid", "==", 0),
        assign("meta mark", { select: "@ll,112,32" }),
        update("live", "meta mark", counter),
        discard,
      ],
    ],
    ["delete @live { meta mark } drop", [remove("live", "meta mark"), discard]],
    [
      'meta mark set ether daddr map @macs meta mark @live meta mark set 0 fwd to "lan0"',
      [
        assign("meta mark", { select: "ether daddr", map: set("macs") }),
        match("meta mark", "==", set("live")),
        assign("meta mark", 0),
        forwardTo(2),
      ],
    ],
    ["ether type 0x88b6 accept", [match("ether type", "==", 0x88b6), accept]],
    ["ip saddr 10.0.0.1 accept", [match("ip saddr", "==", "10.0.0.1"), accept]],
  ],
};

/** One that this module writes, and one that nft writes. */
let [ours, nfts]: ScratchNamespace[] = [];
let versions: readonly string[] = [];

beforeAll(async () => {
  const { stdout } = await run("sh", [new URL("testing/newer-nft.sh", import.meta.url).pathname], {
    timeoutMs: 120_000,
  });
  versions = ["nft", stdout.trim()];
  for (const name of ["ours", "nfts"]) {
    const namespace = await scratchNamespace(name);
    if (name === "ours") ours = namespace;
    else nfts = namespace;
    await namespace.run("ip", "link", "add", "lan0", "index", "2", "type", "bridge");
  }
}, 150_000);
afterAll(async () => {
  for (const namespace of [ours, nfts]) await namespace?.[Symbol.asyncDispose]();
});

function scriptOf({ family, chains, sets, rules }: TableCase): readonly string[] {
  const table = `${family} ${family}_test`;
  return [
    `add table ${table}`,
    `add counter ${table} total`,
    `add chain ${table} aside`,
    ...sets.flatMap(({ set: { name, data }, text, elementsText }) => [
      `add ${data === undefined ? "set" : "map"} ${table} ${name} { ${text} }`,
      ...(elementsText === undefined ? [] : [`add element ${table} ${name} { ${elementsText} }`]),
    ]),
    ...chains.map(([text], at) => `add chain ${table} base${at} { ${text} }`),
    `add chain ${table} tried`,
    ...rules.map(([text]) => `add rule ${table} tried ${text}`),
  ];
}

function transactionOf({ family, chains, sets, rules }: TableCase): Transaction {
  const to = new Transaction({ family, name: `${family}_test` });
  to.addTable();
  to.addCounter("total");
  to.addChain("aside");
  for (const { set: one, elements = [] } of sets) {
    to.addSet(one);
    to.addElements(one, elements);
  }
  for (const [at, [, hook]] of chains.entries()) to.addChain(`base${at}`, hook);
  to.addChain("tried");
  to.replaceRules(
    "tried",
    rules.map(([, rule]) => rule),
  );
  return to;
}

test.each([inet, nat, bridge, netdev])("$family: nft lists our rules as its own", async (one) => {
  const transaction = transactionOf(one);
  const lines = [...scriptOf(one)];
  if (one === nat)
    for (const [chain, text, rule] of natting) {
      lines.push(`add rule ip ip_test ${chain} ${text}`);
      transaction.addRule(chain, rule);
    }
  await run("nft", ["-f", "-"], { netns: nfts!.path, input: `${lines.join("\n")}\n` });
  await commit(transaction, ours!.path);
  for (const nft of versions)
    for (const words of [
      ["list", "table", one.family, `${one.family}_test`],
      ["-j", "list", "table", one.family, `${one.family}_test`],
      ["-j", "list", "sets", one.family],
    ]) {
      const [found, wanted] = await Promise.all([ours!, nfts!].map((host) => host.run(nft, ...words)));
      expect(found!.status, `${nft} ${words.join(" ")}: ${found!.stderr}`).toBe(0);
      expect(withoutHandles(found!.stdout)).toEqual(withoutHandles(wanted!.stdout));
    }
});

test("addresses at a place that has no name are compared with a set of addresses", async () => {
  // nft itself declares such a set by an expression, on which its older version fails when the newer one wrote it.
  const to = new Transaction({ family: "bridge", name: "raw" });
  const targets: NamedSet = { name: "targets", key: ["ifname", "ipv6_addr"] };
  to.addTable();
  to.addSet(targets);
  to.addElements(targets, [{ key: ["port1", "fd00::1"] }]);
  to.addChain("checked");
  to.addRule("checked", [
    match("icmpv6 type", "==", "nd-neighbor-advert"),
    match(["iifname", "@th,64,128"], "!=", set("targets")),
    discard,
  ]);
  await commit(to, ours!.path);
  for (const nft of versions)
    for (const words of [
      ["list", "table"],
      ["-j", "list", "table"],
    ]) {
      const { status, stdout } = await ours!.run(nft, ...words, "bridge", "raw");
      expect(status).toBe(0);
      expect(stdout).toContain("@targets");
      expect(stdout).toContain("fd00::1");
    }
});

test("nft lists the flood filter, whose set of sessions has a type without a name", async () => {
  const known = { sessions: new Set([0xfedcba98]), peers: new Set(["10.0.0.1", "fd00::1"]) };
  await ours!.kernel.tables.write(floodRules({ control: 6783, vxlan: 6784 }, known, true), undefined);
  for (const nft of versions)
    for (const words of [["list"], ["-j", "list"]]) {
      const { status, stdout } = await ours!.run(nft, ...words, "table", "inet", "weave");
      expect(status).toBe(0);
      expect(stdout).toContain(String(0xfedcba98));
    }
});

function withoutHandles(text: string): readonly string[] {
  return text
    .replace(/"handle": \d+/g, "")
    .replaceAll(/, (?=\{"(rule|set|map|chain|counter)")/g, "\n")
    .split("\n");
}
