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

/**
 * Attaches the BPF programs of a role to a device, and replaces earlier ones. A missing device is not an error.
 * @throws HOST_COMMAND_FAILED
 */
export async function gateDevice(
  kernel: { readonly netns: string | undefined; readonly refusedPrograms: RefusedPrograms },
  name: string,
  role: keyof typeof roles,
): Promise<void> {
  const [ingress, egress] = roles[role];
  const request = ["gate", `outside ${name}`, `ingress ${ingress}`, `egress ${egress}`];
  kernel.refusedPrograms.record(name, (await carryOutAttach(request, kernel.netns)).split(" "));
}

/** The devices on which the kernel refused a gate program (`ungated`), or the checksum guard (`unchecked`). */
export class RefusedPrograms {
  readonly #devices = { ungated: new Set<string>(), unchecked: new Set<string>() };

  /** @param answer the words of `weave-attach`'s reply */
  record(device: string, answer: readonly string[]): void {
    for (const [lack, devices] of Object.entries(this.#devices)) {
      if (answer.includes(lack)) devices.add(device);
      else devices.delete(device);
    }
  }

  devices(lack: "ungated" | "unchecked"): readonly string[] {
    return [...this.#devices[lack]];
  }

  /** Forgets the devices that no longer exist in the process's own namespace. @throws HOST_NETLINK_REFUSED */
  async forgetDeleted(): Promise<void> {
    for (const devices of Object.values(this.#devices)) {
      if (devices.size === 0) continue;
      // Take a snapshot first, because a device that is added during the listing may be missing from the listing.
      const earlier = new Set(devices);
      const present = new Set(Array.from((await linkSummaries()).values(), ({ name }) => name));
      for (const name of earlier.difference(present)) devices.delete(name);
    }
  }
}
