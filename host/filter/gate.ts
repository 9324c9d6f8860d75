/**
 * The gate: BPF programs on our bridges and their ports, which drop each frame that weave's nftables rules have not
 * marked as accepted (decision 0117). So if another program deletes the rules, no frame passes. `native/gate.bpf.c` has
 * the programs, and `kernel/gate-keeper.ts` the rules. If the kernel refuses those programs, the classic BPF in
 * `native/classic_gate.h` replaces all of them except the program named `exit`.
 */
import { carryOutAttach } from "../containers/attach-program.ts";
import { linkSummaries } from "../kernel/watch.ts";

/** For each role of a device, its programs at tc ingress and tc egress, by their names in `native/attach.cc`. */
const roles = {
  /** On a bridge device, tc ingress sees the frames to the host, and tc egress sees the frames from the host. */
  bridge: ["ownExit", "ingress"],
  /** A TAP device, which leads to other hosts. */
  tap: ["ingress", "ownExit"],
  /** A port that may also carry frames without the mark, such as the router's hellos on a LAN. */
  port: ["ingress", "exit"],
  /** A VXLAN device. It needs no egress program: only the fast path's rule sends to it, and that checks the mark. */
  receivingPort: ["ingress", "none"],
  container: ["containerIngress", "containerExit"],
  /**
   * Docker's bridge, and the ports on it of containers that are not weave's. Here the program `exit` checks only the
   * frames that come from weave's containers.
   */
  sharedBridge: ["exit", "none"],
  foreignPort: ["none", "exit"],
  none: ["none", "none"],
} as const;

/** The devices in this process's namespace on which the kernel refused a gate program, or the checksum guard. */
const lacking = { ungated: new Set<string>(), unchecked: new Set<string>() };

/**
 * Attaches the BPF programs of a role to a device, and replaces earlier ones. A missing device is not an error.
 * @throws HOST_COMMAND_FAILED
 */
export async function gateDevice(name: string, role: keyof typeof roles, netns?: string): Promise<void> {
  const [ingress, egress] = roles[role];
  const answer = await carryOutAttach(["gate", `outside ${name}`, `ingress ${ingress}`, `egress ${egress}`], netns);
  for (const [lack, devices] of Object.entries(lacking)) {
    if (answer.split(" ").includes(lack) && netns === undefined) devices.add(name);
    else devices.delete(name);
  }
}

/** Removes deleted devices from the lists of devices that lack a BPF program. @throws HOST_NETLINK_REFUSED */
export async function forgetDeletedDevices(): Promise<void> {
  for (const devices of Object.values(lacking)) {
    if (devices.size === 0) continue;
    // Take a snapshot first, because a device that is added during the listing may be missing from the listing.
    const earlier = new Set(devices);
    const present = new Set(Array.from((await linkSummaries()).values(), ({ name }) => name));
    for (const name of earlier.difference(present)) devices.delete(name);
  }
}

export function ungatedDevices(): readonly string[] {
  return [...lacking.ungated];
}

export function devicesWithoutChecksumGuard(): readonly string[] {
  return [...lacking.unchecked];
}
