/**
 * Opens sockets that are bound to an uplink, and probes an uplink by dialling members' addresses (witnesses) through
 * it.
 */
import { Socket } from "node:net";
import { familyOf } from "../../base/ip.ts";
import type { Millis } from "../../base/time.ts";
import { loadAddon } from "../../host/addon.ts";
import { describeErrno } from "../../host/netlink/socket.ts";
import type { TcpTransport } from "../../mesh/tcp.ts";
import type { Witness } from "./witnesses.ts";

/** The timeout of a probe's TCP connect. It allows for three or four SYNs. */
export const connectMs: Millis = 3_500;
/** The timeout of a whole probe. A slow modem needs seconds for the 4 kB of a TLS handshake. */
const probeMs: Millis = 10_000;
/**
 * Upper bounds for the bytes of one dial that a socket's counters miss: SYNs, ICMP errors and address resolution, and
 * for an established connection also all packet headers.
 */
export const overheadBytes = { unanswered: 1_000, connected: 2_000 };

/**
 * Returns an unconnected TCP socket of the address's IP family, bound to the interface with this index. If `index` is
 * undefined, the kernel chooses the interface.
 * @throws if the socket cannot be bound
 */
export function socketOn(index: number | undefined, address: string): Socket {
  if (index === undefined) return new Socket();
  const fd = loadAddon().openOnDevice(familyOf(address) === "IPv6", index);
  if (fd < 0) throw new Error(`cannot bind a socket to interface ${index}: ${describeErrno(-fd).text}`);
  return new Socket({ fd, readable: true, writable: true });
}

/**
 * Dials all witnesses at once, and returns the first one at which a router answers, with the bytes that all dials cost.
 * Never throws.
 * `indexFor` returns the index of the interface through which to dial an address, or undefined to let the kernel
 * choose.
 */
export async function probeWitnesses(
  transport: Pick<TcpTransport, "probe">,
  witnesses: readonly Witness[],
  indexFor: (address: string) => number | undefined,
  signal: AbortSignal,
): Promise<{ readonly witness: Witness | undefined; readonly bytes: number }> {
  const end = new AbortController();
  const timer = setTimeout(() => end.abort(), probeMs).unref();
  const sockets: Socket[] = [];
  let answered: Witness | undefined;
  const socketFor = (address: string) => {
    const socket = socketOn(indexFor(address), address);
    sockets.push(socket);
    setTimeout(() => socket.connecting && socket.destroy(new Error("no answer")), connectMs).unref();
    return socket;
  };
  const dial = async (witness: Witness) => {
    const egress = { socketFor, lookup: async () => [witness.address] };
    if (!(await transport.probe(witness.target, egress, AbortSignal.any([signal, end.signal])))) return;
    answered ??= witness;
    end.abort();
  };
  await Promise.all(witnesses.map(dial));
  clearTimeout(timer);
  const costOf = ({ bytesRead, bytesWritten }: Socket) =>
    bytesWritten === 0 ? overheadBytes.unanswered : overheadBytes.connected + bytesRead + bytesWritten;
  return { witness: answered, bytes: sockets.reduce((sum, socket) => sum + costOf(socket), 0) };
}
