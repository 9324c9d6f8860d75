/**
 * Lists and aborts the TCP and UDP sockets in a container's network namespace (sock_diag(7)). The sockets inside a
 * virtual machine or gVisor are not visible there.
 */
import { ipFromBytes } from "../../base/ip.ts";
import { hostError } from "../error.ts";
import { ipProtocols, type TrackedEnd } from "../filter/tracked-connections.ts";
import { MessageWriter, type NetlinkMessage } from "../netlink/message.ts";
import { requestsPerWrite } from "../netlink/rtnetlink.ts";
import {
  describeErrno,
  type NetlinkRefusal,
  NetlinkSocket,
  NLM_F_ACK,
  NLM_F_DUMP,
  NLM_F_REQUEST,
  type Visitor,
} from "../netlink/socket.ts";

const NETLINK_SOCK_DIAG = 4;
const SOCK_DIAG_BY_FAMILY = 20;
const SOCK_DESTROY = 21;
const AF_INET = 2;
const AF_INET6 = 10;
/** The kernel's numbers of the TCP states to list. An unconnected UDP socket has the state TCP_CLOSE. */
const states = { established: 1, finWait1: 4, finWait2: 5, close: 7, closeWait: 8, listen: 10 };
const maskOf = (some: readonly number[]) => some.reduce((mask, state) => mask | (1 << state), 0);
const stateMasks = { all: maskOf(Object.values(states)), unconnected: maskOf([states.close, states.listen]) };
/** The size of struct inet_diag_sockid. */
const idBytes = 48;
/** The first 12 bytes of an IPv4 address in an IPv6 socket. */
const mappedPrefix = Buffer.from("00000000000000000000ffff", "hex");

export interface ContainerSocket {
  /** IPPROTO_TCP or IPPROTO_UDP. */
  readonly protocol: number;
  readonly local: TrackedEnd;
  /** Undefined if the socket is listening or not connected. */
  readonly remote: TrackedEnd | undefined;
  readonly family: number;
  /** The raw struct inet_diag_sockid. Its cookie keeps the kernel from mistaking another socket for this socket. */
  readonly id: Buffer;
}

const netlink = new NetlinkSocket(NETLINK_SOCK_DIAG);

/**
 * Passes the sockets of a protocol to `visit`, in slices and for both families. With "unconnected", the kernel skips the
 * sockets that have a connection.
 * @throws HOST_NAMESPACE_INVALID, HOST_NETLINK_REFUSED
 */
export async function scanSockets(
  netns: string,
  protocol: number,
  which: keyof typeof stateMasks,
  visit: Visitor<ContainerSocket>,
): Promise<void> {
  for (const family of [AF_INET, AF_INET6]) {
    const request = new MessageWriter();
    const header = requestOf(family, protocol, stateMasks[which], Buffer.of());
    request.beginWith(SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST | NLM_F_DUMP, header);
    const socketIn = ({ body }: NetlinkMessage): ContainerSocket => {
      // Copy the id, so that a socket that the visitor keeps does not hold a whole part of the dump in memory.
      const id = Buffer.from(body.subarray(4, 4 + idBytes));
      const local = { address: addressOf(family, id.subarray(4, 20)), port: id.readUInt16BE(0) };
      const remote = { address: addressOf(family, id.subarray(20, 36)), port: id.readUInt16BE(2) };
      return { protocol, local, remote: remote.port === 0 ? undefined : remote, family, id };
    };
    assertAccepted(await netlink.scan(request.end(), (slice) => visit(slice.map(socketIn)), { netns }), "list");
  }
}

/**
 * Aborts TCP sockets, as `ss --kill` does: the program gets ECONNABORTED, and the other end a reset.
 * @throws HOST_NAMESPACE_INVALID; HOST_NETLINK_REFUSED, also without CONFIG_INET_DIAG_DESTROY
 */
export async function abortSockets(netns: string, sockets: readonly ContainerSocket[]): Promise<void> {
  for (let at = 0; at < sockets.length; at += requestsPerWrite) {
    const requests = new MessageWriter();
    for (const { family, id } of sockets.slice(at, at + requestsPerWrite))
      requests.beginWith(
        SOCK_DESTROY,
        NLM_F_REQUEST | NLM_F_ACK,
        requestOf(family, ipProtocols.TCP, stateMasks.all, id),
      );
    assertAccepted((await netlink.exchange(requests.end(), netns)).refusals, "abort");
  }
}

/** Returns a struct inet_diag_req_v2. */
function requestOf(family: number, protocol: number, stateMask: number, id: Buffer): Buffer {
  const request = Buffer.alloc(8 + idBytes);
  request.set([family, protocol]);
  request.writeUInt32LE(stateMask, 4);
  request.set(id, 8);
  return request;
}

function addressOf(family: number, bytes: Buffer): string {
  if (family === AF_INET) return ipFromBytes(bytes.subarray(0, 4));
  return ipFromBytes(bytes.subarray(0, 12).equals(mappedPrefix) ? bytes.subarray(12) : bytes);
}

/**
 * Throws if the kernel refused a request. ENOENT and ESTALE are ignored: they mean
 * that the socket has been closed, or that the kernel lacks the protocol or the address family.
 */
function assertAccepted(refusals: readonly NetlinkRefusal[], verb: string): void {
  const ESTALE = 116;
  const failures = refusals.filter(({ errno }) => errno !== ESTALE).map(({ errno }) => describeErrno(errno));
  const failure = failures.find(({ name }) => name !== "ENOENT");
  if (failure === undefined) return;
  const text = `cannot ${verb} a container's sockets: ${failure.text}`;
  throw hostError("HOST_NETLINK_REFUSED", text, { errno: failure.name });
}
