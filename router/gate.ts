/** Opens the gate (host/gate.ts) when the router's rules are in force, and warns where the kernel cannot shut it. */
import { linkLocalIpv6 } from "../base/ip.ts";
import { abridged } from "../base/lists.ts";
import { addressesOn } from "../features/containers/endpoint-row.ts";
import type { Feature, FeatureContext } from "../features/feature.ts";
import { isAllowed } from "../host/allowed-address.ts";
import type { Attachment } from "../host/attachment.ts";
import { devicesWithoutChecksumGuard, forgetDeletedDevices, ungatedDevices } from "../host/gate.ts";
import { kernelOf } from "../host/kernel/reconciler.ts";
import { isInUserNamespace, privilegeRemedy } from "../host/user-namespace.ts";
import { rangesOf } from "../ipam-crdt/range.ts";

const namesMax = 3;

/** `options`: what the kernel needs for the missing program. */
function remedy(options: string): string {
  if (isInUserNamespace) return `An unprivileged container cannot load eBPF programs: ${privilegeRemedy}`;
  return `Use a kernel with ${options}; with the CNI plugin bandwidth, use Linux 6.6 or later`;
}

function shown(devices: readonly string[]): string {
  return abridged(devices, namesMax);
}

/** `restorePolicies`: writes the only rules that the reconciler does not keep. */
export function gateFeature({ endpoints, ipam }: FeatureContext, restorePolicies: () => Promise<void>): Feature {
  const kernel = kernelOf();
  const judged = () => judgedAddresses(endpoints.all(), rangesOf(ipam()));
  return {
    name: "gate",
    begin() {
      kernel.watch(({ interfaces }) => (interfaces ? forgetDeletedDevices() : undefined));
      return kernel.keepGate({ restore: restorePolicies, judged });
    },
    warningKind: "protection",
    warnings() {
      const ports = endpoints.all().flatMap(({ isUngated, hostInterface }) => (isUngated ? hostInterface : []));
      const devices = [...ungatedDevices(), ...ports];
      const unchecked = [
        ...endpoints
          .all()
          .flatMap(({ lacksChecksumGuard, hostInterface }) => (lacksChecksumGuard ? hostInterface : [])),
        ...devicesWithoutChecksumGuard(),
      ];
      const flush = "if another program deletes weave's rules";
      return [
        ...(devices.length === 0
          ? []
          : [
              `the kernel refuses a BPF program on ${shown(devices)}. So ${flush}, forbidden packets pass there until the router has restored the rules. ${remedy("CONFIG_NET_CLS_BPF and CONFIG_NET_SCH_INGRESS")}`,
            ]),
        ...(unchecked.length === 0
          ? []
          : [
              `the checksum guard cannot run on ${shown(unchecked)}. So these containers send without offload, which is slower, and a container with CAP_NET_ADMIN, or with CAP_NET_RAW on Docker's egress interface, can change a packet after the rules have accepted it. ${remedy("CONFIG_DEBUG_INFO_BTF")}`,
            ]),
        ...(kernel.gate.problem === undefined
          ? []
          : [`${flush}, forbidden connections may survive: ${kernel.gate.problem}`]),
      ];
    },
  };
}

/** Returns a function that tells whether the rules judge the connections of an address. `ranges`: the mesh's, as prefixes. */
export function judgedAddresses(rows: readonly Attachment[], ranges: readonly string[]): (address: string) => boolean {
  const own = new Set(rows.flatMap((row) => [...addressesOn(row), ...(row.egressInterface?.addresses ?? [])]));
  // A container that routes may use all addresses, but the host's own connections are not its.
  const floating = rows.flatMap(({ allowed = [] }) => allowed).filter((one) => !one.endsWith("/0"));
  const networks = [...ranges, linkLocalIpv6, ...floating];
  return (address) => own.has(address) || isAllowed(networks, address);
}
