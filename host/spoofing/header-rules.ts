/**
 * The IPv4 options and IPv6 extension headers that containers, other hosts and LAN ports may send
 * (docs/design/packet-filter.md#ip-options-and-extension-headers). A kernel acts on these headers before the hooks at
 * which policies and allowlists decide. For example, it answers a malformed option with an ICMP error that quotes the
 * packet, and sends that error along the packet's source route, to an address that the sender chose.
 *
 * The rules list whole header chains, so nothing can hide behind an allowed header. They allow every protocol, and
 * ignore frames that are not IP.
 */
import { drop, jump, match, networkHas, type Rule, type Statement } from "../nftables/rules.ts";

const allow: Statement = { verdict: "return" };
const deny: Rule = [drop("ip_options")];

/** Matches IPv4 packets with options. A header without options has five 32-bit words. */
export const hasOptions = match("ip hdrlength", "!=", 5);

/** The chain that checks an IPv4 packet with options. It allows a lone Router Alert (RFC 2113), as IGMP sends it. */
export const optionsChain = {
  ip_options: [[match("ip hdrlength", "==", 6), networkHas(20, [0x94, 4]), allow], deny],
} satisfies Record<string, readonly Rule[]>;

/** The protocol numbers of the extension headers behind which a kernel looks for more headers (RFC 8200, 4). */
const extensions = { hopByHop: 0, routing: 43, fragment: 44, authentication: 51, destination: 60 } as const;
const anyExtension = Object.values(extensions);

/** An extension header: its protocol number, and the matches for its content. */
type Header = readonly [protocol: number, ...content: Statement[]];

/**
 * The Next Header fields of the IPv6 header and of the three headers after it. The offsets are right because each
 * listed header has 8 bytes, except the Authentication Header, which is always the last.
 */
const nextHeaders = ["ip6 nexthdr", "@nh,320,8", "@nh,384,8", "@nh,448,8"] as const;

const fragment: Header = [extensions.fragment];
const authentication: Header = [extensions.authentication];
/**
 * Hop-by-hop options with only a Router Alert (RFC 2711), as MLD sends them. IP stacks differ in how they pad it. Each
 * pattern begins at the header's length field, and skips the option's value.
 */
const routerAlerts: readonly Header[] = [
  [extensions.hopByHop, networkHas(41, [0, 5, 2]), networkHas(46, [1, 0])],
  [extensions.hopByHop, networkHas(41, [0, 5, 2]), networkHas(46, [0, 0])],
  [extensions.hopByHop, networkHas(41, [0, 1, 0, 5, 2])],
];
/** Destination options with only a Tunnel Encapsulation Limit (RFC 2473, 5.1), which ip6gre and ip6tnl send by default. */
const tunnelLimit: Header = [extensions.destination, networkHas(41, [0, 4, 1]), networkHas(45, [1, 1, 0])];

/** Matches packets whose extension headers begin with `headers`. */
const beginsWith = (headers: readonly Header[]): Rule =>
  headers.flatMap(([protocol, ...content], at) => [match(nextHeaders[at] as NextHeader, "==", protocol), ...content]);
type NextHeader = (typeof nextHeaders)[number];

/** Allows packets that have exactly these extension headers. A first fragment that ends before the last one fails. */
const allowExactly = (...headers: readonly Header[]): Rule => [
  ...beginsWith(headers),
  match(nextHeaders[headers.length] as NextHeader, "!=", anyExtension),
  allow,
];

/** Allows all fragments but the first. They contain no further headers, and are useless without the first. */
const allowLaterFragments = (...before: readonly Header[]): Rule => [
  ...beginsWith([...before, fragment]),
  match("frag frag-off", "==", 0xfff8),
  allow,
];

/** The chains to which `headerRules` jump. */
export const headerChains = {
  ...optionsChain,
  extension_headers: [
    allowExactly(fragment),
    allowExactly(authentication),
    allowExactly(fragment, authentication),
    allowLaterFragments(),
    // Do not list an Authentication Header after a Router Alert. The bridge finds an MLD query behind it, but the
    // rules against such queries do not (spoof-rules.ts).
    ...routerAlerts.map((routerAlert) => allowExactly(routerAlert)),
    allowExactly(tunnelLimit),
    allowExactly(tunnelLimit, fragment),
    allowExactly(tunnelLimit, authentication),
    allowExactly(tunnelLimit, fragment, authentication),
    allowLaterFragments(tunnelLimit),
    deny,
  ],
} satisfies Record<string, readonly Rule[]>;

/** Drops frames with unlisted headers, and lets all others go on. An ordinary packet costs one test of its header. */
export const headerRules: readonly Rule[] = [
  [hasOptions, jump("ip_options")],
  [match("ip6 nexthdr", "==", anyExtension), jump("extension_headers")],
];
