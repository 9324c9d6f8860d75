/** The native half of this module (`native/`): kernel interfaces that Node lacks. */
import { createRequire } from "node:module";
import { fileURLToPath } from "node:url";

interface Addon {
  /** 0, or an errno. Call it once. `changed` is called when `takeChanges` has something to report. */
  openWatch(changed: () => void): number;
  /** Bits, which kernel/watch.ts names; netlink messages about interfaces; the nftables tables that other programs changed. */
  takeChanges(): readonly [bits: number, messages: Buffer, ...tables: string[]];
  /**
   * A descriptor, or a negative errno. `netns`: a path, empty for our own namespace. `isForChanges`: `takeChanges` does
   * not report changes made through it.
   */
  openNetlink(netns: string, protocol: number, isForChanges: boolean): number;
  /** A descriptor, or a negative errno. With an empty `peer` it does not connect, and a TCP socket listens. */
  openSocket(
    netns: string,
    isStream: boolean,
    address: string,
    port: number,
    mark: number,
    isShared: boolean,
    peer: string,
    peerPort: number,
  ): number;
  /** A TCP socket that is bound to the interface with this index and not connected yet, or a negative errno. */
  openOnDevice(isIpv6: boolean, device: number): number;
  /** Sets SO_REUSEADDR. */
  sharePort(socket: number, isShared: boolean): void;
  /** Sends a datagram without content, if that is possible at once. */
  sendEmpty(socket: number, address: string, port: number): void;
  /** `NAMESPACE udp ADDRESS PORT`, the same with `tcp` for a listener, or `NAMESPACE nftables`. Empty for other descriptors. */
  describeSocket(descriptor: number): string;
  /** The kernel's messages in answer, or an errno. One at a time for each descriptor. */
  askNetlink(
    descriptor: number,
    messages: Buffer,
    isLast: boolean,
    wanted?: readonly Buffer[],
  ): Promise<Buffer | number>;
  /** 0, or a negative errno. */
  writeSysctl(netns: string, file: string, value: string): number;
  /** Creates a persistent TAP device with several queues. Returns a negative errno if it fails. */
  createTap(netns: string, name: string): number;
  /** 0, or an errno. */
  packetsGone(): Promise<number>;
  /** A descriptor, or a negative errno. It receives frames of this EtherType, and sends with this mark. */
  openPacketSocket(device: number, etherType: number, mark: number): number;
  takeFrames(socket: number, count: number): readonly Uint8Array[];
  /** 0, or an errno. */
  sendFrame(socket: number, device: number, frame: Uint8Array): number;
  /** 1 or 0. */
  hasCarrier(socket: number, device: number): number;
  /** A descriptor that does not block and reads the trace messages of nftables, or a negative errno. */
  openTrace(): number;
  /** A descriptor, or a negative errno. `program`: the descriptor of native/probe.bpf.c. */
  openInjector(program: number): number;
  /** Descriptors by name; a negative errno if the kernel refuses `NAME.bpf.o`; undefined if weave-bpf does not reply. */
  loadBpf(folder: string, name: string): Readonly<Record<string, number>> | number | undefined;
  /** These three return 0, or a negative errno. */
  setBpfElement(map: number, key: Uint8Array, value: Uint8Array): number;
  readBpfElement(map: number, key: Uint8Array, value: Uint8Array): number;
  deleteBpfElement(map: number, key: Uint8Array): number;
  /** A descriptor, or a negative errno. */
  linkBpf(program: number, device: number, attachType: number, flags: number): number;
  /** Sends an IP packet with its header. 0, or a negative errno. */
  sendPacket(netns: string, packet: Uint8Array): number;
  /** 0, or an errno. Another process that opens the file for writing then waits until the descriptor is closed, for up to 45 seconds. */
  takeReadLease(file: number): number;
  /** 1 if such a process waits, or has stopped waiting; else 0. */
  isLeaseBroken(file: number): number;
  /** Begins a collection that V8 does in steps, and that also compacts the heap and returns its free pages. */
  beginCompaction(): void;
  /** Returns the free pages of the C library's heap to the kernel. */
  returnFreeMemory(): void;
}

let loaded: Addon | undefined;

export function loadAddon(): Addon {
  // Cached, because `require` takes a quarter of a millisecond even for a loaded module.
  loaded ??= createRequire(import.meta.url)(fileURLToPath(new URL("../build/host.node", import.meta.url))) as Addon;
  return loaded;
}
