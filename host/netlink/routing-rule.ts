/** The rules that choose a routing table (ip-rule(8)). */

import type { IpFamily } from "../../base/ip.ts";
import { mapInSlices } from "../slices.ts";
import {
  AF_INET,
  AF_INET6,
  attributesOf,
  buildDeletion,
  decodeIp,
  dump,
  encodeIp,
  type Listed,
  NLM_F_CREATE,
  type RtnetlinkRequest,
  send,
  struct,
} from "./rtnetlink.ts";

const RTM = { NEWRULE: 32, GETRULE: 34 };
const FRA = {
  DST: 1,
  SRC: 2,
  IIFNAME: 3,
  PRIORITY: 6,
  FWMARK: 10,
  SUPPRESS_PREFIXLEN: 14,
  TABLE: 15,
  FWMASK: 16,
  PROTOCOL: 21,
};
const OTHER = { OIFNAME: 17, UID_RANGE: 20, IP_PROTO: 22, SPORT_RANGE: 23, DPORT_RANGE: 24 };
const FR_ACT_TO_TBL = 1;
const FR_ACT_BLACKHOLE = 6;
const FIB_RULE_INVERT = 2;
/**
 * The `protocol` (origin) that weave gives its routing rules. systemd-networkd deletes other programs' rules unless
 * they have this value.
 */
const RTPROT_KERNEL = 2;
const fibRuleHdrBytes = 12;
const noSuppression = 0xffff_ffff;

export interface RoutingRule {
  /** The address family to which the rule applies. Default: IPv4. */
  readonly family?: IpFamily | undefined;
  readonly priority: number;
  readonly table: number;
  /** The source network with its prefix length. `to` is the destination network, in the same form. */
  readonly from?: string | undefined;
  readonly to?: string | undefined;
  /** The interface on which the packet arrived. `lo` selects the packets that the host itself sends. */
  readonly inputDevice?: string | undefined;
  /** Bits that the packet's mark must have. */
  readonly markBits?: number | undefined;
  /** The packet's mark must equal the first number in the bits of the second. A listing sets `isOther` too. */
  readonly maskedMark?: readonly [value: number, mask: number] | undefined;
  /** Bits that the packet's mark must not have. A listing reports this field and `sourcePorts` only as `isOther`. */
  readonly withoutMarkBits?: number | undefined;
  /** Selects packets by protocol and source port: the IP protocol's number, the first port, and the last port. */
  readonly sourcePorts?: readonly [number, number, number] | undefined;
  /** Routes with a prefix up to this length are ignored. */
  readonly suppressPrefixLength?: number | undefined;
  /** Set only by `listRoutingRules`: the rule has a selector or an action that the other fields cannot express. */
  readonly isOther?: boolean;
  /** Set only by `listRoutingRules`: the rule applies to the packets that its selectors do not match (`not`). */
  readonly isInverted?: true;
  /** Set only by `listRoutingRules`: the rule's action is blackhole, unreachable or prohibit. */
  readonly discards?: true;
}

/** @throws HOST_NETLINK_REFUSED */
export async function listRoutingRules(netns?: string): Promise<readonly (RoutingRule & Listed)[]> {
  // Without a family in the request, the kernel lists the rules of all families that it supports, including multicast.
  const header = struct(fibRuleHdrBytes, []);
  const messages = await dump({ what: "list routing rules", type: RTM.GETRULE, header }, netns);
  const ofIp = messages.filter(({ body }) => body[0] === AF_INET || body[0] === AF_INET6);
  return mapInSlices(ofIp, (message) => {
    const [family, toLength, fromLength, tos, , , , action = 0, flags = 0] = message.body;
    const attributes = attributesOf(message, fibRuleHdrBytes);
    const prefix = (type: number, length = 0) =>
      length > 0 ? `${decodeIp(attributes.bytes(type))}/${length}` : undefined;
    const priority = attributes.hostU32(FRA.PRIORITY) ?? 0;
    const suppressed = attributes.hostU32(FRA.SUPPRESS_PREFIXLEN);
    const mark = attributes.hostU32(FRA.FWMARK);
    const mask = attributes.hostU32(FRA.FWMASK);
    return {
      family: family === AF_INET ? "IPv4" : "IPv6",
      priority,
      table: attributes.hostU32(FRA.TABLE) ?? 0,
      from: prefix(FRA.SRC, fromLength),
      to: prefix(FRA.DST, toLength),
      inputDevice: attributes.text(FRA.IIFNAME),
      markBits: mark === mask ? mark : undefined,
      suppressPrefixLength: suppressed === noSuppression ? undefined : suppressed,
      isOther:
        tos !== 0 ||
        mark !== mask ||
        action !== FR_ACT_TO_TBL ||
        (flags & FIB_RULE_INVERT) !== 0 ||
        Object.values(OTHER).some((type) => attributes.bytes(type) !== undefined),
      ...(mark !== undefined && mark !== 0 && mark !== mask && { maskedMark: [mark, mask ?? 0] as const }),
      ...((flags & FIB_RULE_INVERT) !== 0 && { isInverted: true }),
      ...(action >= FR_ACT_BLACKHOLE && { discards: true }),
      deletion: buildDeletion(message, `routing rule ${priority}`),
    };
  });
}

/** Adds routing rules. The kernel adds a duplicate if an equal rule exists already. @throws HOST_NETLINK_REFUSED */
export function addRoutingRules(rules: readonly RoutingRule[], netns?: string): Promise<void> {
  const requests = rules.map((rule): RtnetlinkRequest => {
    const from = rule.from === undefined ? undefined : encodeIp(rule.from);
    const target = rule.to === undefined ? undefined : encodeIp(rule.to);
    const family = rule.family === "IPv6" ? AF_INET6 : AF_INET;
    return {
      what: `add routing rule ${rule.priority}`,
      type: RTM.NEWRULE,
      flags: NLM_F_CREATE,
      header: struct(fibRuleHdrBytes, [family, target?.length ?? 0, from?.length ?? 0, 0, 0, 0, 0, FR_ACT_TO_TBL]),
      attributes(to) {
        to.hostU32(FRA.PRIORITY, rule.priority);
        to.hostU32(FRA.TABLE, rule.table);
        to.u8(FRA.PROTOCOL, RTPROT_KERNEL);
        to.hostU32(FRA.SUPPRESS_PREFIXLEN, rule.suppressPrefixLength);
        to.hostU32(FRA.FWMARK, rule.markBits ?? rule.maskedMark?.[0]);
        to.hostU32(FRA.FWMASK, rule.markBits ?? rule.maskedMark?.[1] ?? rule.withoutMarkBits);
        if (rule.sourcePorts !== undefined) {
          const [protocol, ...ports] = rule.sourcePorts;
          to.u8(OTHER.IP_PROTO, protocol);
          to.bytes(OTHER.SPORT_RANGE, new Uint8Array(Uint16Array.from(ports).buffer));
        }
        if (from !== undefined) to.bytes(FRA.SRC, from.bytes);
        if (target !== undefined) to.bytes(FRA.DST, target.bytes);
        if (rule.inputDevice !== undefined) to.text(FRA.IIFNAME, rule.inputDevice);
      },
    };
  });
  return send(requests, netns);
}
