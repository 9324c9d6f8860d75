/**
 * An attachment is a container's interface on the mesh: a veth pair whose host end, the *port*, is on a bridge. Its row
 * in the endpoint table (endpoint-files.ts) is written last. So a port without a row is left over from an attach during
 * which the router or the machine stopped.
 *
 * A port's name is `vethwepl` and 7 characters of a hash of the container's id and the interface's name. So the name is
 * stable, and has 15 characters.
 */

import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import * as v from "valibot";
import type { Frozen } from "../../base/json/values.ts";
import { networkOfBridge } from "../devices/network-devices.ts";
import { type Link, listLinks } from "../netlink/link.ts";

/** The prefix of the names of host-side veths. */
export const namePrefix = "vethwepl";
export const containerIdPattern = /^[A-Za-z0-9_.:@/+-]{1,128}$/;

const text = v.optional(v.string());
const flag = v.optional(v.boolean());

/** The second interface, on the bridge `docker_gwbridge`, that Docker gives a container on a weave network. */
export type EgressInterface = Frozen<v.InferOutput<typeof EgressInterfaceSchema>>;
const EgressInterfaceSchema = v.object({
  port: v.string(),
  mac: v.string(),
  /** The IPv4 and IPv6 addresses, without prefix lengths. Empty until Docker has reported them. */
  addresses: v.array(v.string()),
});

/**
 * A port's state in its life cycle. docs/design/architecture.md has the diagram, and
 * features/containers/life-cycle/steps.ts has the transitions.
 */
export type Phase = (typeof attachmentPhases)[number];
export const attachmentPhases = [
  /** The container's addresses are allocated, but its veth pair does not exist yet. */
  "allocated",
  /**
   * The veth pair exists, but a rule drops the port's frames, because the container's labels or the interface's
   * addresses are not known yet.
   */
  "plugged",
  /** The rules of all features are in force for the port, which carries no packet yet. */
  "enforced",
  "open",
  /** The veth pair is being removed. The port's rules stay until that has succeeded. */
  "leaving",
] as const;

/** Docker's network namespace for a container, and what the router answered to Docker's call `Join`. */
export type Sandbox = Frozen<v.InferOutput<typeof SandboxSchema>>;
const SandboxSchema = v.object({
  /** The namespace's path as dockerd sees it (Docker's "sandbox key"). All interfaces of a container share it. */
  key: v.string(),
  /** A number that distinguishes this interface from the container's other interfaces. It starts at 0. */
  rank: v.number(),
  /**
   * Greater than that of each interface that the container had when Docker connected this one. With `precedence`, it is
   * 0 for all interfaces that the container started with.
   */
  order: v.optional(v.number(), 0),
  /**
   * The interface's `--gw-priority`, and its Docker network, as of `Join` (features/docker/address-order.ts). Absent if
   * the container was running by then, or if this release of Docker lets only `order` decide.
   */
  precedence: v.optional(v.object({ priority: v.number(), isInternal: v.boolean(), network: v.string() })),
  /** The networks that the reply to `Join` routed through the host, in the format of `Attachment.routes`. */
  routes: v.array(v.string()),
  /** The reply to `Join` included the multicast routes. */
  hasMulticast: v.boolean(),
  /** The namespace did not exist yet at `Join`, so the container started before the DNS server could listen in it. */
  isDnsLate: v.boolean(),
  /** The reply to `Join`, which a repeated call gets too. Absent until that call has succeeded. */
  response: v.optional(v.record(v.string(), v.unknown())),
});

/** The fields of an attachment that are specific to its container runtime. */
const RuntimeSchema = v.variant("kind", [
  v.object({
    kind: v.literal("cni"),
    /** The field `name` of the CNI network configuration. */
    networkName: v.string(),
    /** The destinations of the routes in the CNI network configuration. */
    configuredRoutes: v.array(v.string()),
    /** The CNI network configuration has `"hairpinMode": false`. */
    isHairpinOff: flag,
  }),
  v.object({ kind: v.literal("podman") }),
  v.object({
    kind: v.literal("docker"),
    /** Docker's id for the interface. */
    endpoint: v.string(),
    /**
     * Docker's id of the container, once it is known. Docker's plugin calls do not name the container, so the row's
     * `containerId` is a generated value.
     */
    container: text,
    /**
     * Further endpoints that Docker has created for the same address, each with the fields of its `CreateEndpoint`.
     * Only one endpoint is not left from an abandoned start, and `Join` shows which. Absent from then on.
     */
    rivals: v.optional(
      v.array(
        v.object({
          NetworkID: text,
          EndpointID: text,
          Interface: v.object({ Address: text, AddressIPv6: text, MacAddress: text }),
        }),
      ),
    ),
    /** Absent before Docker's call `Join`. */
    sandbox: v.optional(SandboxSchema),
  }),
]);

export type Attachment = Frozen<v.InferOutput<typeof AttachmentSchema>>;
export const AttachmentSchema = v.object({
  containerId: v.pipe(v.string(), v.regex(containerIdPattern)),
  /** The interface's name inside the container. */
  interface: v.string(),
  hostInterface: v.string(),
  /** The number of the network that the interface is attached to (network-devices.ts). */
  network: v.number(),
  /** The MAC of the veth pair's host end. `mac` is the MAC of the container's end. */
  hostMac: text,
  mac: v.string(),
  addresses: v.array(v.object({ address: v.number(), prefixLength: v.number() })),
  /** The IPv6 addresses with their prefix length, such as `fd00::a20:1/96`. */
  ipv6: v.array(v.string()),
  /** Additional source addresses that the container may use (`allowed-address.ts`). */
  allowed: v.optional(v.array(v.string())),
  /** Absent if `weave attach` created the interface. */
  runtime: v.optional(RuntimeSchema),
  /** A short hash (`recordTag`) of the Kubernetes pod's id. Undefined for other containers and for static pods. */
  pod: text,
  /** All networks of the container were created with Docker's option `--internal`. */
  isInternal: flag,
  /** Docker's `--gw-priority`, by default 0. DNS names are looked up first in separate networks of higher priority. */
  priority: v.optional(v.number()),
  /** The host masquerades (source NAT) the traffic that leaves it from this attachment's subnet. */
  masquerade: flag,
  /**
   * The networks that the container routes through its host, which forwards the packets along the mesh's announced
   * routes (gateway-routes.ts). Absent if there are none; never empty.
   */
  routes: v.optional(v.array(v.string())),
  /**
   * From a pod's annotation: the networks for which the node forwards the pod's packets along the mesh's announced
   * routes. `0.0.0.0/0` stands for the route `default`.
   */
  podRoutes: v.optional(v.array(v.string())),
  /** The kernel refused to attach the gate's BPF programs, which block the port while no rules exist (gate.ts). */
  isUngated: flag,
  /**
   * The kernel refused the BPF checksum guard on the port, so checksum offload is off
   * (docs/design/kernel.md#the-checksum-guard).
   */
  lacksChecksumGuard: flag,
  /** The container's interface on `docker_gwbridge`. All attachments of a container have the same value. */
  egressInterface: v.optional(v.object({ ...EgressInterfaceSchema.entries, phase: v.picklist(attachmentPhases) })),
});

/** An attachment with its life-cycle phase, as the endpoint table stores it. */
export type TrackedAttachment = Frozen<v.InferOutput<typeof TrackedAttachmentSchema>>;
export const TrackedAttachmentSchema = v.object({
  ...AttachmentSchema.entries,
  phase: v.picklist(attachmentPhases),
  /**
   * The location of the veth pair's container end. Docker moves that end itself, so a Docker row has this field only
   * while Docker reports the container as running.
   */
  inside: v.optional(
    v.object({
      /** The interface's name inside the container. */
      name: v.string(),
      /** The `NetnsIdentity` of the container's namespace. `netns` is a path to it, which may have vanished since. */
      identity: v.string(),
      netns: v.string(),
    }),
  ),
});

/**
 * Whether a new port is blocked at first. Docker and podman need the interface before they report the container's
 * labels, on which its policies depend (features/containers/README.md#closed-ports).
 */
export function startsClosed({ runtime }: Pick<Attachment, "runtime">): boolean {
  return runtime?.kind === "docker" || runtime?.kind === "podman";
}

/**
 * Whether a rule must drop the port's frames for now. Only the ports of Docker and podman need such a rule: other
 * runtimes' ports are created after their policies are in force.
 */
export function isClosed(row: Pick<TrackedAttachment, "runtime" | "phase">): boolean {
  return startsClosed(row) && row.phase !== "open";
}

/** Returns the row's Docker-specific fields, or undefined if the container belongs to another runtime. */
export function dockerPartOf({ runtime }: Pick<Attachment, "runtime">) {
  return runtime?.kind === "docker" ? runtime : undefined;
}

/** Returns the path of a Docker container's namespace. Undefined for other runtimes and before Docker's call `Join`. */
export function sandboxOf(row: Pick<Attachment, "runtime">): string | undefined {
  return dockerPartOf(row)?.sandbox?.key;
}

/** The host-side veth's name for a container's interface. */
export function hostInterfaceName(containerId: string, containerInterface: string): string {
  const hash = createHash("sha256").update(`${containerId}\0${containerInterface}`).digest();
  const digits = hash.readBigUInt64BE(0).toString(36).padStart(7, "0");
  return namePrefix + digits.slice(-7);
}

/**
 * Returns an id that all interfaces of a container share, even if Docker created one and `weave attach` another.
 * A runtime's id is shortened to 12 characters, as the runtime's own commands do.
 */
export function sharedContainerId(row: Pick<Attachment, "containerId" | "runtime">): string {
  const id = dockerPartOf(row)?.container ?? row.containerId;
  return isRuntimeId(id) ? id.slice(0, 12) : id;
}

/** Whether `id` is a full container id of Docker, podman or containerd: 64 hexadecimal digits. */
export function isRuntimeId(id: string): boolean {
  return id.length === 64 && /^[0-9a-f]+$/.test(id);
}

/** A port's traffic since its creation, from the container's point of view. A GSO super-frame counts as one packet. */
export interface PortCounts {
  readonly bytesIn: number;
  readonly bytesOut: number;
  /** The sum of sent and received packets. */
  readonly packets: number;
}

/** Reads the traffic counters of all containers' ports, by port name. */
export function readPortCounts(): ReadonlyMap<string, PortCounts> {
  const ports = new Map<string, PortCounts>();
  for (const line of readFileSync("/proc/self/net/dev", "utf8").split("\n")) {
    const [name = "", ...columns] = line.trim().split(/[:\s]+/);
    const count = (column: number) => Number(columns[column]);
    // The port receives what the container sends.
    if (name.startsWith(namePrefix))
      ports.set(name, { bytesOut: count(0), bytesIn: count(8), packets: count(1) + count(9) });
  }
  return ports;
}

/** Returns the total number of packets that the existing container interfaces have sent and received. */
export function countAttachedPackets(): number {
  return [...readPortCounts().values()].reduce((sum, { packets }) => sum + packets, 0);
}

/** Whether any container of this host is attached, according to the kernel. */
export function hasAttachments(): boolean {
  return readFileSync("/proc/self/net/dev", "utf8").includes(namePrefix);
}

/** A short hash of a name or an id. */
export function recordTag(name: string): string {
  return createHash("sha256").update(name).digest("hex").slice(0, 8);
}

/** Lists the containers' ports on all networks, and ports that another program took off their bridge. O(veths). */
export async function listPorts(netns?: string): Promise<readonly Link[]> {
  const isOurs = ({ name, master }: Link) =>
    name.startsWith(namePrefix) && (master === undefined || networkOfBridge(master) !== undefined);
  return (await listLinks("veth", netns)).filter(isOurs);
}

/**
 * Whether the port's veth peer is in the host's namespace: Docker has not moved the peer into the container yet, or has
 * moved it back.
 */
export function isWaiting(port: Link): boolean {
  return port.parent !== undefined && port.parent.netns === undefined;
}
