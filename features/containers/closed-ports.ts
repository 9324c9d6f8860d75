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
  readonly #held = new Map<string, readonly string[]>();

  constructor(kernel: Kernel) {
    this.#kernel = kernel;
  }

  /** In force when it returns. */
  close(ports: readonly string[]): Promise<void> {
    for (const port of ports) this.#ports.add(port);
    return this.#declare();
  }

  /**
   * Docker gives such a container a second way out, by a bridge of its own. Until `release`, no container starts a connection by
   * that bridge to these networks, because the unknown container may have to send them to its host.
   */
  hold(port: string, destinations: readonly string[]): Promise<void> {
    if (destinations.length > 0 && this.#ports.has(port)) this.#held.set(port, destinations);
    return this.#declare();
  }

  async release(port: string): Promise<void> {
    if (this.#held.delete(port)) await this.#declare();
  }

  async open(port: string): Promise<void> {
    this.#held.delete(port);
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
    const rules = [...new Set([...this.#held.values()].flat())].map((destination) => [
      match("iifname", "==", "docker_gwbridge"),
      match("ip daddr", "==", destination),
      match("ct state", "==", "new"),
      drop,
    ]);
    const hook = { type: "filter", hook: "forward", priority: -10 } as const;
    const held: TableSpec = {
      family: "ip",
      name: table.name,
      chains: rules.length === 0 ? [] : [{ name: "forward", hook, rules }],
    };
    return this.#kernel.set("closed ports", { tables: [table, held] });
  }
}
