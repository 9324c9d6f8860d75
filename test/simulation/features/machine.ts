/** A model of one host's kernel, as the features see it. It outlives the router, and a power cut empties it. */
import type { Millis } from "../../../base/time.ts";
import { rowFilesInMemory } from "../../../features/containers/testing/memory-mesh.ts";
import type { RuleSet } from "../../../features/policy/compiler/rule-set.ts";
import type { GatewayRoutes } from "../../../features/subnet-routes/gateway-routes.ts";
import type { Attachment } from "../../../host/containers/attachment.ts";
import type { KernelState, TableSpec } from "../../../host/kernel/state.ts";
import { netnsOfName } from "../../../host/netns.ts";
import type { Disk } from "../durable.ts";
import { Veths } from "./veths.ts";

export interface Container {
  readonly attachment: Attachment;
  /** Its DNS name, without the domain. */
  readonly name: string;
  /** The value of its label `app`. */
  readonly app: string;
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

export const portNames = ["lan0", "lan1"];

export class Machine {
  readonly ports = portNames.map((name): Port => {
    return { name, isPlugged: true, isTaken: false, sets: new Map(), inbox: [], overlapHellos: 0 };
  });
  /** Those for which `weave attach` has returned. */
  readonly containers = new Map<string, Container>();
  readonly veths = new Veths(() => this.announcements++);
  /** The number of changes after which it refuses one. Undefined: it refuses none. */
  refusesAfter: number | undefined;
  /** As /run, they are in no backup. */
  readonly rowFiles = rowFilesInMemory();
  /** By the host's key. */
  readonly valueCopies = new Map<string, Disk>();
  /** The numbers of the separate networks that have devices. */
  readonly bridges = new Set<number>();
  /** By owner. */
  readonly declared = new Map<string, KernelState>();
  policyRules: RuleSet = new Map();
  routes: GatewayRoutes | undefined;
  /** Counts the changes that netlink would announce. */
  announcements = 0;
  /** Counts all calls of routers. */
  calls = 0;

  attached(): readonly Attachment[] {
    return Array.from(this.containers.values(), ({ attachment }) => attachment);
  }

  table(name: string): TableSpec | undefined {
    const tables = [...this.declared.values()].flatMap(({ tables = [] }) => tables);
    return tables.find((table) => (table.section ?? table.name) === name && table.chains.length > 0);
  }

  changePort(name: string, changes: Partial<Port>): void {
    const port = this.ports.find((one) => one.name === name) as Port;
    if (Object.entries(changes).some(([key, value]) => port[key as keyof Port] !== value)) this.announcements++;
    Object.assign(port, changes);
  }

  removeContainer(id: string): void {
    this.containers.delete(id);
    this.veths.removeNamespace(this.veths.namespaceAt(netnsOfName(id)));
  }
}
