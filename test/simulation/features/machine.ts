/** A model of one host's kernel, as the features see it. It outlives the router, and a power cut empties it. */
import { isDeepStrictEqual } from "node:util";
import type { Millis } from "../../../base/time.ts";
import { rowFilesInMemory } from "../../../features/containers/testing/memory-mesh.ts";
import type { RuleSet } from "../../../features/policy/compiler/rule-set.ts";
import type { GatewayRoutes } from "../../../features/subnet-routes/gateway-routes.ts";
import type { Attachment } from "../../../host/containers/attachment.ts";
import type { RoutingState, TableSpec } from "../../../host/kernel/state.ts";
import { tableId } from "../../../host/kernel/tables.ts";
import type { InterfaceAddress } from "../../../host/netlink/address.ts";
import { netnsOfName } from "../../../host/netns.ts";
import type { Element } from "../../../host/nftables/rules.ts";
import type { Disk } from "../durable.ts";
import { Veths } from "./veths.ts";

export interface Container {
  readonly attachment: Attachment;
  /** Its DNS name, without the domain. */
  readonly name: string;
  /** The value of its label `app`. */
  readonly app: string;
  readonly isService?: boolean;
}

/** An Ethernet interface with a cable to the LAN. */
export interface Port {
  readonly name: string;
  isPlugged: boolean;
  /** It is a LAN port. */
  isTaken: boolean;
  /** Its bridge. */
  master?: string | undefined;
  /** By the name of a set of its table, until when the set contains the port, on the host's clock. */
  readonly sets: Map<string, Millis>;
  /** Hellos that the router has not read. */
  inbox: Uint8Array[];
  /** The hellos in a row that it sent while it and another port forwarded. */
  overlapHellos: number;
}

/** How many changes netlink has announced, of each kind and in all. */
export type Announced = Readonly<Record<"interfaces" | "devices" | "routes" | "all", number>>;

export const portNames = ["lan0", "lan1"];

export class Machine {
  readonly ports = portNames.map((name): Port => {
    return { name, isPlugged: true, isTaken: false, sets: new Map(), inbox: [], overlapHellos: 0 };
  });
  /** Those for which `weave attach` has returned. */
  readonly containers = new Map<string, Container>();
  readonly veths = new Veths(
    () => this.announce("interfaces"),
    (part) => this.#changed(part),
  );
  /** The number of changes after which it refuses one. Undefined: it refuses none. */
  refusesAfter: number | undefined;
  /** Until this virtual time it refuses all changes of declared state. */
  refusesRulesUntil: Millis = 0;
  /** The DNS server's files. */
  readonly journals = new Map<string, string>();
  /** As /run, they are in no backup. */
  readonly rowFiles = rowFilesInMemory();
  /** By the host's key. */
  readonly valueCopies = new Map<string, Disk>();
  /** The numbers of the separate networks that have devices. */
  readonly bridges = new Set<number>();
  /** The nftables tables and sections, by `tableId`. */
  readonly tables = new Map<string, TableSpec>();
  /** By owner. */
  readonly routing = new Map<string, RoutingState>();
  policyRules: RuleSet = new Map();
  routes: GatewayRoutes | undefined;
  announced: Announced = { interfaces: 0, devices: 0, routes: 0, all: 0 };
  /** The running router's netlink socket. */
  onAnnouncement = () => {};
  /** Counts all calls of routers. */
  calls = 0;
  readonly #changed: (part: string) => void;

  /** @param changed is called after each change of the state that routers declare */
  constructor(changed: (part: string) => void) {
    this.#changed = changed;
  }

  announce(...kinds: readonly (keyof Announced)[]): void {
    const announced = { ...this.announced };
    for (const kind of [...kinds, "all"] as const) announced[kind]++;
    this.announced = announced;
    this.onAnnouncement();
  }

  /** @param contents undefined removes the table */
  setTable(table: TableSpec, contents: TableSpec | undefined): void {
    const before = this.tables.get(tableId(table));
    if (contents === undefined) this.tables.delete(tableId(table));
    else this.tables.set(tableId(table), contents);
    // A new revision only renews timeouts, which is periodic work.
    if (before && contents && isDeepStrictEqual({ ...before, revision: 0 }, { ...contents, revision: 0 })) return;
    this.#changed(`table ${table.section ?? table.name}`);
  }

  setRouting(owner: string, state: RoutingState): void {
    this.routing.set(owner, state);
    this.announce("routes");
    this.#changed(`state for "${owner}"`);
  }

  setPolicyRules(rules: RuleSet): void {
    const before = this.policyRules;
    this.policyRules = rules;
    if (!isDeepStrictEqual(before, rules)) this.#changed("policy rules");
  }

  setBridge(network: number, isPresent: boolean): void {
    if (this.bridges.has(network) === isPresent) return;
    if (isPresent) this.bridges.add(network);
    else this.bridges.delete(network);
    this.announce("interfaces", "devices");
    this.#changed("bridges");
  }

  /** The addresses on its bridges. */
  addresses(): readonly InterfaceAddress[] {
    return [...this.routing.values()].flatMap(({ addresses = [] }) => addresses);
  }

  hasAddress(address: string): boolean {
    return this.addresses().some((own) => own.address.startsWith(`${address}/`));
  }

  attached(): readonly Attachment[] {
    return Array.from(this.containers.values(), ({ attachment }) => attachment);
  }

  /** Finds a table or a section. Without `family`, it may be of any. */
  table(name: string, family?: TableSpec["family"]): TableSpec | undefined {
    for (const table of this.tables.values())
      if ((table.section ?? table.name) === name && table.family === (family ?? table.family)) return table;
    return undefined;
  }

  /** Returns the keys in a set of a table or a section. */
  keysOf(name: string, set: string, family: TableSpec["family"] = "bridge"): readonly Element["key"][] {
    const elements = this.table(name, family)?.sets?.find((named) => named.name === set)?.elements ?? [];
    return elements.map(({ key }) => key);
  }

  changePort(name: string, changes: Partial<Port>): void {
    const port = this.ports.find((one) => one.name === name) as Port;
    if (Object.entries(changes).some(([key, value]) => port[key as keyof Port] !== value))
      this.announce("interfaces", "devices");
    Object.assign(port, changes);
  }

  removeContainer(id: string): void {
    this.containers.delete(id);
    this.veths.removeNamespace(this.veths.namespaceAt(netnsOfName(id)));
  }
}
