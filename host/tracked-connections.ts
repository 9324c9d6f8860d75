/** Ends connections that the kernel tracks. Their next packets count as new, so the rules judge them again. */
import { hostError } from "./error.ts";
import { type Message, MessageWriter } from "./netlink/message.ts";
import { decodeIp, encodeIp, requestsPerWrite } from "./netlink/rtnetlink.ts";
import {
  type Answer,
  describeErrno,
  NETLINK_NETFILTER,
  NetlinkSocket,
  NLM_F_ACK,
  NLM_F_DUMP,
  NLM_F_REQUEST,
} from "./netlink/socket.ts";
import { coalesced } from "./serialize.ts";

/** IPCTNL_MSG_CT_* of linux/netfilter/nfnetlink_conntrack.h, with their subsystem. */
const [CT_GET, CT_DELETE] = [0x101, 0x102];
const CTA = {
  TUPLE_ORIG: 1,
  TUPLE_REPLY: 2,
  TUPLE_IP: 1,
  IP_V4_SRC: 1,
  IP_V4_DST: 2,
  IP_V6_SRC: 3,
  IP_V6_DST: 4,
  LABELS: 22,
};
const CTA_PROTO = { TUPLE: 2, NUM: 1, SRC_PORT: 2, DST_PORT: 3 };

const socket = new NetlinkSocket(NETLINK_NETFILTER);
const waiting = new Set<string>();

/**
 * Deletes the tracked connections that an address began or answered, when it gets a new owner. Otherwise a sender that was allowed to
 * reach the old owner could continue to send to the new one.
 * @throws HOST_NETLINK_REFUSED
 */
export function forgetConnections(address: string): Promise<void> {
  waiting.add(address);
  return forgetWaiting();
}

/** For a list the kernel visits each bucket of its table, however empty. So all addresses share one list. */
const forgetWaiting = coalesced(async () => {
  const wanted = Array.from(waiting, (address) => encodeIp(address).bytes);
  const addresses = new Set(wanted.map(decodeIp));
  waiting.clear();
  await forget((connection) => sendersOf(connection).some((sender) => addresses.has(sender)), wanted);
});

/**
 * Deletes the connections without this label that one of these addresses began or answered.
 * @throws HOST_NETLINK_REFUSED
 */
export function forgetUnlabelled(label: number, isMeant: (address: string) => boolean): Promise<void> {
  const hasLabel = ({ attributes }: Message) => (attributes.bytes(CTA.LABELS)?.[label >> 3] ?? 0) & (1 << (label & 7));
  return forget((connection) => !hasLabel(connection) && sendersOf(connection).some(isMeant));
}

/** The address and the port that a client asked for, and the address and port that answer after destination NAT. */
export type Destination = Readonly<
  Record<"protocol" | "port" | "serverPort", number | undefined> & Record<"address" | "server", string | undefined>
>;

/** Deletes the connections with such a destination. @throws HOST_NETLINK_REFUSED */
export function forgetByDestination(isMeant: (destination: Destination) => boolean): Promise<void> {
  return forget((connection) => {
    const original = connection.attributes.nested(CTA.TUPLE_ORIG);
    const ports = original?.nested(CTA_PROTO.TUPLE);
    const [protocol, port] = [ports?.number(CTA_PROTO.NUM), ports?.number(CTA_PROTO.DST_PORT)];
    const ends = original?.nested(CTA.TUPLE_IP);
    const address = decodeIp(ends?.bytes(CTA.IP_V4_DST) ?? ends?.bytes(CTA.IP_V6_DST));
    const serverPort = connection.attributes
      .nested(CTA.TUPLE_REPLY)
      ?.nested(CTA_PROTO.TUPLE)
      ?.number(CTA_PROTO.SRC_PORT);
    return isMeant({ protocol, port, address, server: sendersOf(connection)[1], serverPort });
  });
}

/** `wanted`: each connection that is meant contains one of these bytes. The addon then leaves the others out. */
async function forget(isMeant: (connection: Message) => boolean, wanted?: readonly Buffer[]): Promise<void> {
  const question = new MessageWriter();
  question.begin(CT_GET, NLM_F_REQUEST | NLM_F_DUMP, 0);
  const listed = accepted(await socket.exchange(question.end(), undefined, wanted));
  const found = listed.filter(isMeant);
  for (let at = 0; at < found.length; at += requestsPerWrite) {
    const deletions = new MessageWriter();
    for (const { body } of found.slice(at, at + requestsPerWrite))
      deletions.beginWith(CT_DELETE, NLM_F_REQUEST | NLM_F_ACK, body);
    accepted(await socket.exchange(deletions.end()));
  }
}

function sendersOf({ attributes }: Message): readonly string[] {
  return [CTA.TUPLE_ORIG, CTA.TUPLE_REPLY].flatMap((direction) => {
    const ends = attributes.nested(direction)?.nested(CTA.TUPLE_IP);
    return decodeIp(ends?.bytes(CTA.IP_V4_SRC) ?? ends?.bytes(CTA.IP_V6_SRC)) ?? [];
  });
}

/** A connection may end by itself before its deletion. */
function accepted({ messages, refusals }: Answer): readonly Message[] {
  const failure = refusals.map(({ errno }) => describeErrno(errno)).find(({ name }) => name !== "ENOENT");
  if (failure === undefined) return messages;
  const text = `cannot delete tracked connections: ${failure.text}. Check that the kernel has CONFIG_NF_CT_NETLINK`;
  throw hostError("HOST_NETLINK_REFUSED", text, { errno: failure.name });
}
