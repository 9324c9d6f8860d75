/**
 * The gate (host/filter/gate.ts) blocks containers' packets while weave's firewall rules are missing. This feature
 * opens the gate when the rules are in force, and warns about devices on which the kernel cannot enforce the gate.
 */
import { linkLocalIpv6 } from "../../base/ip.ts";
import { abridged } from "../../base/lists.ts";
import { addressesOn } from "../../features/containers/endpoint-row.ts";
import type { Feature, FeatureContext } from "../../features/feature.ts";
import type { Attachment } from "../../host/containers/attachment.ts";
import type { Reconciler } from "../../host/kernel/reconciler.ts";
import { isAllowed } from "../../host/spoofing/allowed-address.ts";
import { isInUserNamespace, privilegeRemedy } from "../../host/system/user-namespace.ts";
import { rangesOf } from "../../ipam-crdt/range.ts";

const namesMax = 3;

/** Returns the advice for a BPF program that cannot be loaded. `options` names the kernel options that it needs. */
function remedy(options: string): string {
  if (isInUserNamespace) return `An unprivileged container cannot load eBPF programs: ${privilegeRemedy}`;
  return `Use a kernel with ${options}. The bandwidth CNI plugin also requires Linux 6.6 or later`;
}

function shown(devices: readonly string[]): string {
  return abridged(devices, namesMax);
}

/**
 * Creates the feature that keeps the gate. `restorePolicies` rewrites the policy rules after another program has
 * deleted them. The kernel reconciler restores all other rules by itself.
 */
export function gateFeature(
  { endpoints, ipam, controllers }: FeatureContext,
  kernel: Reconciler,
  restorePolicies: () => Promise<void>,
): Feature {
  const filtered = () => filteredAddresses(endpoints.all(), rangesOf(ipam()));
  const deletedDevices = controllers.add({
    name: "the list of devices that are missing a BPF program",
    warningKind: "protection",
    inputs: { interfaces: kernel.changes(({ interfaces }) => interfaces) },
    apply: () => kernel.refusedPrograms.forgetDeleted(),
  });
  return {
    name: "gate",
    begin() {
      void deletedDevices.start();
      return kernel.keepGate({ restore: restorePolicies, filtered });
    },
    warningKind: "protection",
    warnings() {
      const ports = endpoints.all().flatMap(({ isUngated, hostInterface }) => (isUngated ? hostInterface : []));
      const devices = [...kernel.refusedPrograms.devices("ungated"), ...ports];
      const unchecked = [
        ...endpoints
          .all()
          .flatMap(({ lacksChecksumGuard, hostInterface }) => (lacksChecksumGuard ? hostInterface : [])),
        ...kernel.refusedPrograms.devices("unchecked"),
      ];
      const flush = "if another program deletes weave's rules";
      const warnings: string[] = [];
      if (devices.length > 0)
        warnings.push(
          `the kernel rejected a BPF program on ${shown(devices)}. As a result, ${flush}, packets that should be denied can get through on those interfaces until the router restores the rules. ${remedy("CONFIG_NET_CLS_BPF and CONFIG_NET_SCH_INGRESS")}`,
        );
      if (unchecked.length > 0)
        warnings.push(
          `the checksum guard cannot run on ${shown(unchecked)}. These containers therefore send without offload, which is slower. In addition, a container with CAP_NET_ADMIN, or with CAP_NET_RAW on Docker's egress interface, can modify a packet after the rules have allowed it. ${remedy("CONFIG_DEBUG_INFO_BTF")}`,
        );
      if (kernel.gate.problem !== undefined)
        warnings.push(`${flush}, connections that should be denied may stay open: ${kernel.gate.problem}`);
      return warnings;
    },
  };
}

/**
 * Returns a function that tells whether weave's firewall rules apply to the connections of an address. `ranges` are the
 * mesh's address ranges, as prefixes.
 */
export function filteredAddresses(
  rows: readonly Attachment[],
  ranges: readonly string[],
): (address: string) => boolean {
  const own = new Set(rows.flatMap((row) => [...addressesOn(row), ...(row.egressInterface?.addresses ?? [])]));
  // Skip the prefix /0, which lets a container that acts as a router use any source address. It would also match the
  // host's own connections.
  const floating = rows.flatMap(({ allowed = [] }) => allowed).filter((prefix) => !prefix.endsWith("/0"));
  const networks = [...ranges, linkLocalIpv6, ...floating];
  return (address) => own.has(address) || isAllowed(networks, address);
}
