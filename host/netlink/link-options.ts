/** The options of each kind of link that we use, by the kernel's names (linux/if_link.h, linux/if_tunnel.h). */
import type { Attributes, MessageWriter } from "./message.ts";
import { decodeIp, encodeIp, struct } from "./rtnetlink.ts";

/** The encoding of an option. `boolopt` is struct br_boolopt_multi; weave uses only its BR_BOOLOPT_NO_LL_LEARN. */
type Format = "u8" | "u32" | "be16" | "ip" | "boolopt";

const formats = {
  bridge: {
    IFLA_BR_FORWARD_DELAY: [1, "u32"],
    IFLA_BR_STP_STATE: [5, "u32"],
    IFLA_BR_MCAST_SNOOPING: [23, "u8"],
    IFLA_BR_MCAST_QUERIER: [25, "u8"],
    IFLA_BR_NF_CALL_IPTABLES: [36, "u8"],
    IFLA_BR_NF_CALL_IP6TABLES: [37, "u8"],
    IFLA_BR_MULTI_BOOLOPT: [46, "boolopt"],
  },
  port: {
    IFLA_BRPORT_MODE: [4, "u8"],
    IFLA_BRPORT_LEARNING: [8, "u8"],
    IFLA_BRPORT_UNICAST_FLOOD: [9, "u8"],
    IFLA_BRPORT_MULTICAST_ROUTER: [25, "u8"],
    IFLA_BRPORT_MCAST_FLOOD: [27, "u8"],
    IFLA_BRPORT_BCAST_FLOOD: [30, "u8"],
    IFLA_BRPORT_ISOLATED: [33, "u8"],
  },
  vxlan: {
    IFLA_VXLAN_ID: [1, "u32"],
    IFLA_VXLAN_TTL: [5, "u8"],
    IFLA_VXLAN_LEARNING: [7, "u8"],
    IFLA_VXLAN_PORT: [15, "be16"],
    IFLA_VXLAN_LOCAL6: [17, "ip"],
    IFLA_VXLAN_UDP_CSUM: [18, "u8"],
    IFLA_VXLAN_DF: [29, "u8"],
  },
  ipip: {
    IFLA_IPTUN_LOCAL: [2, "ip"],
    IFLA_IPTUN_TTL: [4, "u8"],
    IFLA_IPTUN_PMTUDISC: [10, "u8"],
  },
} as const;

type Options<Kind extends keyof typeof formats> = { readonly [Name in keyof (typeof formats)[Kind]]?: number | string };
export type LinkOptions = Options<"bridge"> & Options<"vxlan"> & Options<"ipip">;
/** The options of a link as a port of a bridge. */
export type PortOptions = Options<"port">;

function formatsOf(kind: string): readonly (readonly [string, readonly [type: number, Format]])[] {
  return Object.hasOwn(formats, kind) ? Object.entries(formats[kind as keyof typeof formats]) : [];
}

export function writeOptions(
  to: MessageWriter,
  kind: string,
  options: Readonly<Record<string, number | string>>,
): void {
  for (const [name, [type, format]] of formatsOf(kind)) {
    const value = options[name];
    if (value === undefined) continue;
    if (format === "ip") to.bytes(type, encodeIp(String(value)).bytes);
    else if (format === "boolopt") to.bytes(type, struct(8, [], { 0: Number(value), 4: 1 }));
    else if (format === "u32") to.hostU32(type, Number(value));
    else if (format === "be16") to.u16(type, Number(value));
    else to.u8(type, Number(value));
  }
}

/** Decodes the options of a kind of link. Options that the kernel does not report are absent from the result. */
export function readOptions(from: Attributes | undefined, kind: string): Readonly<Record<string, number | string>> {
  const options: Record<string, number | string> = {};
  for (const [name, [type, format]] of formatsOf(kind)) {
    const bytes = from?.bytes(type);
    if (bytes === undefined) continue;
    if (format === "ip") options[name] = decodeIp(bytes) ?? "";
    else if (format === "boolopt") options[name] = bytes.readUInt32LE() & 1;
    else options[name] = format === "be16" ? bytes.readUInt16BE() : bytes.readUIntLE(0, bytes.length);
  }
  return options;
}
