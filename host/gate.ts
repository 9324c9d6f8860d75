/**
 * The gate: BPF programs on our bridges and their ports, which drop each frame that the rules have not marked (decision 0117). So if
 * another program deletes the rules, no frame passes. `native/gate.bpf.c` has the programs, and `kernel/gate-keeper.ts` the rules.
 * Where the kernel refuses those programs, `native/classic_gate.h` stands in for all but `exit`.
 */
import { carryOutAttach } from "./attach-program.ts";
import { linkSummaries } from "./kernel/watch.ts";

/** The programs at the ingress and the egress of a device, as `native/attach.cc` names them. */
const roles = {
  /** For a bridge, the ingress is the way to the host, and the egress is the way from it. */
  bridge: ["ownExit", "ingress"],
  /** A TAP device, which leads to other hosts. */
  tap: ["ingress", "ownExit"],
  /** A port that may also carry frames without the mark, such as the router's hellos on a LAN. */
  port: ["ingress", "exit"],
  /** A VXLAN device. Frames reach it only by the steering, which checks the mark itself. */
  receivingPort: ["ingress", "none"],
  container: ["containerIngress", "containerExit"],
  /** Docker's bridge and the ports of other containers on it. These exits stop only the frames of our containers. */
  sharedBridge: ["exit", "none"],
  foreignPort: ["none", "exit"],
  none: ["none", "none"],
} as const;

/** The devices of this process's namespace on which the kernel refused a program: one of the gate, or the checksum guard. */
const lacking = { ungated: new Set<string>(), unchecked: new Set<string>() };

/** Gives a device the programs of its role, in place of earlier ones. The device may be gone. @throws HOST_COMMAND_FAILED */
export async function gateDevice(name: string, role: keyof typeof roles, netns?: string): Promise<void> {
  const [ingress, egress] = roles[role];
  const answer = await carryOutAttach(["gate", `outside ${name}`, `ingress ${ingress}`, `egress ${egress}`], netns);
  for (const [lack, devices] of Object.entries(lacking)) {
    if (answer.split(" ").includes(lack) && netns === undefined) devices.add(name);
    else devices.delete(name);
  }
}

/** Forgets the missing programs of devices that have been deleted. @throws HOST_NETLINK_REFUSED */
export async function forgetDeletedDevices(): Promise<void> {
  for (const devices of Object.values(lacking)) {
    if (devices.size === 0) continue;
    // A device that is added during the listing may be missing from it.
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
