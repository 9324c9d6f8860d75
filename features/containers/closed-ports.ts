/**
 * Keeps the port of a container closed until its labels are known, so that its policies and routes hold from the first packet
 * (decision 0079). ARP is dropped too: the container's kernel then holds its first packets back, and does not lose them.
 */
import { type Kernel, setOf, type TableSpec } from "../../host/kernel/state.ts";
import { drop, match, type NamedSet, set } from "../../host/nftables/rules.ts";

const closed: NamedSet = { name: "closed", key: "ifname" };
/** Before the anti-spoofing rules, which would report the packets. */
const priority = -320;

export class ClosedPorts {
  readonly #kernel: Kernel;
  readonly #ports = new Set<string>();

  constructor(kernel: Kernel) {
    this.#kernel = kernel;
  }

  /** In force when it returns. */
  close(ports: readonly string[]): Promise<void> {
    for (const port of ports) this.#ports.add(port);
    return this.#declare();
  }

  async open(port: string): Promise<void> {
    if (this.#ports.delete(port)) await this.#declare();
  }

  #declare(): Promise<void> {
    const chain = (hook: "prerouting" | "postrouting", port: "iifname" | "oifname") => ({
      name: hook,
      hook: { type: "filter", hook, priority } as const,
      rules: [[match(port, "==", set(closed.name)), drop]],
    });
    const table: TableSpec = {
      family: "bridge",
      name: "weave_closed",
      sets: [setOf(closed, this.#ports)],
      chains: this.#ports.size === 0 ? [] : [chain("prerouting", "iifname"), chain("postrouting", "oifname")],
    };
    return this.#kernel.set("closed ports", { tables: [table] });
  }
}
