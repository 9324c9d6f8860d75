/** The rtnetlink message that describes a link: its constants, the request for it, and the fields the router caches. */
import type { MessageWriter, NetlinkMessage } from "./message.ts";
import { attributesOf, type RtnetlinkRequest, struct } from "./rtnetlink.ts";

export const RTM = { NEWLINK: 16, DELLINK: 17, GETLINK: 18 };
export const IFLA = {
  ADDRESS: 1,
  IFNAME: 3,
  MTU: 4,
  LINK: 5,
  MASTER: 10,
  TXQLEN: 13,
  LINKINFO: 18,
  IFALIAS: 20,
  AF_SPEC: 26,
  EXT_MASK: 29,
  LINK_NETNSID: 37,
  GSO_MAX_SIZE: 41,
  EVENT: 44,
};
export const IFLA_INFO = { KIND: 1, DATA: 2, SLAVE_KIND: 4, SLAVE_DATA: 5 };
export const IFF = { UP: 1, BROADCAST: 2, RUNNING: 0x40, NOARP: 0x80 };
export const ifinfomsgBytes = 16;
const RTEXT_FILTER_SKIP_STATS = 8;

/**
 * The fields of a link that can be cached, because the kernel sends a notification whenever one of them changes. It
 * does not do so for other fields, such as the alias or a veth's peer.
 */
export interface LinkSummary {
  readonly index: number;
  readonly name: string;
  /** For example `bridge`, `veth` or `tun`; empty for hardware and loopback. */
  readonly kind: string;
  readonly isUp: boolean;
  /** IFF_RUNNING. The kernel announces a change of this flag up to a second late. */
  readonly hasCarrier: boolean;
  /** The index of the bridge or bond that the link belongs to, or 0. */
  readonly masterIndex: number;
}

export function summaryOf(message: NetlinkMessage): LinkSummary {
  const attributes = attributesOf(message, ifinfomsgBytes);
  return {
    index: message.body.readUInt32LE(4),
    name: attributes.text(IFLA.IFNAME) ?? "",
    kind: attributes.nested(IFLA.LINKINFO)?.text(IFLA_INFO.KIND) ?? "",
    isUp: (message.body.readUInt32LE(8) & IFF.UP) !== 0,
    hasCarrier: (message.body.readUInt32LE(8) & IFF.RUNNING) !== 0,
    masterIndex: attributes.hostU32(IFLA.MASTER) ?? 0,
  };
}

/** Builds an RTM_GETLINK request. `selection` adds attributes by which the kernel filters the links. */
export function linkQuery(selection?: (to: MessageWriter) => void): RtnetlinkRequest {
  return {
    what: "read the interfaces",
    type: RTM.GETLINK,
    header: struct(ifinfomsgBytes, []),
    attributes(to) {
      to.hostU32(IFLA.EXT_MASK, RTEXT_FILTER_SKIP_STATS);
      selection?.(to);
    },
    tolerated: ["ENODEV"],
  };
}
