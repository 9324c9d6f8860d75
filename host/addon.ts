/**
 * The native addon (`native/`), for kernel interfaces that Node lacks. A parameter `netns` is the path of a network
 * namespace, or empty for the process's own. A parameter `device` is an interface index.
 */
import { createRequire } from "node:module";
import { fileURLToPath } from "node:url";

interface Addon {
  /**
   * Subscribes to the kernel's netlink notifications. Call it once. `changed` is called when `takeChanges` has
   * something to report. Returns 0, or an errno.
   */
  openWatch(changed: () => void): number;
  /**
   * Returns the changes since the last call: a bit mask of their kinds (kernel/watch.ts), the raw netlink messages
   * about interfaces, and the names of the nftables tables that other programs changed.
   */
  takeChanges(): readonly [bits: number, messages: Buffer, ...tables: string[]];
  /**
   * Opens a netlink socket. With `isForChanges`, `takeChanges` does not report the nftables changes that are made
   * through this socket. Returns a descriptor, or a negative errno.
   */
  openNetlink(netns: string, protocol: number, isForChanges: boolean): number;
  /**
   * Opens and binds a TCP or UDP socket, and connects it to `peer`. If `peer` is empty, a TCP socket listens instead.
   * Returns a descriptor, or a negative errno.
   */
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
  /**
   * Opens a listening unix stream socket. Unlike a socket that Node opens, it accepts no connection yet, and its file
   * stays when it is closed. Returns a descriptor, or a negative errno.
   */
  listenAtPath(path: string): number;
  /** Opens an unconnected TCP socket that is bound to an interface. Returns its descriptor, or a negative errno. */
  openOnDevice(isIpv6: boolean, device: number): number;
  /** Sets SO_REUSEADDR. */
  sharePort(socket: number, isShared: boolean): void;
  /** Sends an empty UDP datagram without blocking. Errors are ignored. */
  sendEmpty(socket: number, address: string, port: number): void;
  /**
   * Describes a descriptor: `NAMESPACE udp ADDRESS PORT`, `NAMESPACE tcp ADDRESS PORT` or `NAMESPACE unix FILE` for a
   * listener, or `NAMESPACE nftables` for a netfilter netlink socket. `FILE` has no directory. Returns an empty string
   * for any other descriptor.
   */
  describeSocket(descriptor: number): string;
  /**
   * Sends netlink messages, and resolves to the kernel's reply or to an errno. Calls on a descriptor must not overlap.
   * @param messages the requests, or an empty buffer to read the next part of a dump
   * @param isLast close the descriptor afterwards
   * @param wanted keep only the reply messages that contain one of these byte strings
   * @param enoughBytes resolve as soon as this much of a dump has arrived. The result may be up to 32 KiB longer
   */
  askNetlink(
    descriptor: number,
    messages: Buffer,
    isLast: boolean,
    wanted?: readonly Buffer[],
    enoughBytes?: number,
  ): Promise<Buffer | number>;
  /** Writes a file below /proc/sys in a network namespace. Returns 0, or a negative errno. */
  writeSysctl(netns: string, file: string, value: string): number;
  /** Creates a persistent TAP device with several queues. Returns a negative errno if it fails. */
  createTap(netns: string, name: string): number;
  /** Waits until netfilter has finished with all packets that it is evaluating now. Resolves to 0, or to an errno. */
  packetsGone(): Promise<number>;
  /**
   * Opens a packet socket that receives the frames of one EtherType, and sends frames with the packet mark `mark`.
   * Returns a descriptor, or a negative errno.
   */
  openPacketSocket(device: number, etherType: number, mark: number): number;
  takeFrames(socket: number, count: number): readonly Uint8Array[];
  /** Sends an Ethernet frame through a packet socket. Returns 0, or an errno. */
  sendFrame(socket: number, device: number, frame: Uint8Array): number;
  /** Returns 1 if the interface is up and has a carrier, and 0 otherwise. */
  hasCarrier(socket: number, device: number): number;
  /** Opens a non-blocking socket for the trace messages of nftables. Returns its descriptor, or a negative errno. */
  openTrace(): number;
  /**
   * Creates a TAP device for test packets. `program` is the descriptor of the BPF program in native/probe.bpf.c.
   * Returns the device's descriptor, or a negative errno.
   */
  openInjector(program: number): number;
  /**
   * Loads `NAME.bpf.o`, and returns the descriptors of its programs and maps by name. Returns a negative errno if the
   * kernel refuses the object, and undefined if the loader weave-bpf does not reply.
   */
  loadBpf(directory: string, name: string): Readonly<Record<string, number>> | number | undefined;
  /** The functions that set, read and delete an element of a BPF map return 0, or a negative errno. */
  setBpfElement(map: number, key: Uint8Array, value: Uint8Array): number;
  readBpfElement(map: number, key: Uint8Array, value: Uint8Array): number;
  deleteBpfElement(map: number, key: Uint8Array): number;
  /** Attaches a BPF program to an interface (BPF_LINK_CREATE). Returns the link's descriptor, or a negative errno. */
  linkBpf(program: number, device: number, attachType: number, flags: number): number;
  /** Sends a raw IP packet, which includes its IP header. Returns 0, or a negative errno. */
  sendPacket(netns: string, packet: Uint8Array): number;
  /**
   * Takes a read lease (fcntl(2)). Another process that opens the file for writing then blocks until the descriptor is
   * closed, for up to 45 seconds. Returns 0, or an errno.
   */
  takeReadLease(file: number): number;
  /** Returns 1 if another process waits to write the leased file, or has stopped waiting. Returns 0 otherwise. */
  isLeaseBroken(file: number): number;
  /** Starts an incremental garbage collection in V8, which also compacts the heap and returns its free pages. */
  beginCompaction(): void;
  /** Returns the free pages of the C library's heap to the kernel. */
  returnFreeMemory(): void;
  /** Returns the event loop's longest delay since the last call, in milliseconds. The first call starts measuring. */
  takeLoopDelay(): number;
}

let loaded: Addon | undefined;

export function loadAddon(): Addon {
  // Cached, because `require` takes a quarter of a millisecond even for a loaded module.
  loaded ??= createRequire(import.meta.url)(fileURLToPath(new URL("../build/host.node", import.meta.url))) as Addon;
  return loaded;
}
