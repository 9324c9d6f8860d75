/** Two hosts with real tables, records and directories. They have each other's values at once. */

import { type Cidr, parseAddressWithPrefix } from "../../../base/address.ts";
import { Barrier } from "../../../base/barrier.ts";
import { Controllers } from "../../../base/controller.ts";
import type { PeerKey } from "../../../base/host-id.ts";
import { Revision, Variable } from "../../../base/input.ts";
import type { DurableWrite } from "../../../base/machine.ts";
import { seededRandom } from "../../../base/random.ts";
import { hostInterfaceName } from "../../../host/containers/attachment.ts";
import { systemClock } from "../../../host/system/clock.ts";
import type { FeatureContext } from "../../feature.ts";
import { ContainerNames } from "../container-names.ts";
import { Directory } from "../directory.ts";
import type { EndpointRow } from "../endpoint-row.ts";
import { EndpointTable, type RowFiles } from "../endpoint-table.ts";
import { ExposedFlag } from "../exposed-flag.ts";
import { HostRecord } from "../host-record.ts";
import { rowHandlers } from "../life-cycle/handlers.ts";
import { type EffectHandlers, LifeCycle } from "../life-cycle/shell.ts";
import { StoredContainers } from "../stored-containers.ts";
import { StoredNames } from "../stored-names.ts";

export const [a, b] = ["a", "b"].map((digit) => digit.repeat(64) as PeerKey) as [PeerKey, PeerKey];
export const domain = "weave.internal";
/** `fd00::/96` */
const ipv6Prefix = Uint8Array.of(0xfd, ...new Uint8Array(11));

export function rowFilesInMemory(): RowFiles {
  const rows = new Map<string, EndpointRow>();
  return {
    read: () => [...rows.values()],
    write: (row) => void rows.set(row.hostInterface, row),
    remove: (row) => void rows.delete(row.hostInterface),
  };
}

/** A container whose DNS name is its id. */
export function rowOf(id: string, address: string, more: Partial<EndpointRow> = {}): EndpointRow {
  const name = more.interface ?? "ethwe";
  return {
    containerId: id,
    interface: name,
    hostInterface: hostInterfaceName(id, name),
    network: 0,
    mac: "02:00:00:00:00:01",
    addresses: [parseAddressWithPrefix(`${address}/12`) as Cidr],
    ipv6: [],
    phase: "open",
    inside: { name, identity: `of ${id}`, netns: `/run/netns/${id}` },
    name: id,
    names: [{ name: `${(more.name ?? id).replace("/", "-")}.${domain}`, source: "runtime" }],
    ...more,
  };
}

/** The fields of a row whose labels are not known yet. */
export const closedPort = { phase: "plugged", runtime: { kind: "podman" } } as const;

/** The part of a row for a container of Docker. */
export function inSandbox(key: string, container?: string): Pick<EndpointRow, "runtime"> {
  return {
    runtime: {
      kind: "docker",
      endpoint: "",
      container,
      sandbox: { key, rank: 0, order: 0, routes: [], hasMulticast: false, isDnsLate: false },
    },
  };
}

/** An endpoint machine for a test that needs only some effects. */
export function lifeCycleOver(table: EndpointTable, handlers: Partial<EffectHandlers>): LifeCycle {
  return new LifeCycle({ clock: systemClock, event: () => {} }, table, handlers as EffectHandlers);
}

export type MemoryHost = ReturnType<MemoryMesh["launch"]>;

/** At first `a` owns 10.32.0.0/16, and `b` owns 10.40.0.0/16. */
export class MemoryMesh {
  readonly values = new Map<string, Uint8Array | undefined>();
  /** The signed names of the members. */
  readonly members = new Map([
    [a, "home"],
    [b, "office"],
  ]);
  /** The clusters of the members that are nodes. */
  readonly clusters = new Map<PeerKey, string>();
  readonly admins = new Set<PeerKey>();
  /** The next calls of `share` throw it. */
  refusal: Error | undefined;
  /** No value may grow. */
  isDiskFull = false;
  readonly revisions = {
    members: new Revision(),
    present: new Revision(),
    owners: new Revision(),
    ipam: new Revision(),
  };
  readonly #routers = new Map<
    PeerKey,
    {
      readonly controllers: Controllers;
      readonly barrier: Barrier;
      readonly watchers: ((names: ReadonlySet<string>) => void)[];
    }
  >();
  readonly #moved = new Map<string, PeerKey>();
  #owners = this.#newOwners();

  /** Replaces the host's router. With the same `files` it is a restart. */
  launch(self: PeerKey, files = rowFilesInMemory(), stored = new Map<string, Uint8Array>()) {
    const allocations: ReturnType<FeatureContext["ipam"]>["allocations"][number][] = [];
    const barrier = new Barrier(systemClock);
    const controllers = new Controllers({ clock: systemClock, event: () => {}, barrier });
    const watchers: ((names: ReadonlySet<string>) => void)[] = [];
    this.#routers.get(self)?.controllers.close();
    this.#routers.set(self, { controllers, barrier, watchers });
    const context = {
      controllers,
      barrier,
      clock: systemClock,
      revisions: this.revisions,
      watchValues: (changed: (names: ReadonlySet<string>) => void) => void watchers.push(changed),
      ...this.#contextOf(self, stored),
      ipam: () => ({ addressOwners: this.#owners, allocations, ipv6Prefix }),
    } as unknown as FeatureContext;
    const [table, storedNames] = [new EndpointTable(files), new StoredNames(context.store)];
    const containers = new StoredContainers(
      {
        ...context,
        imageLabels: async () => undefined,
        unixMs: () => Date.now(),
        uptimeMs: () => Number.POSITIVE_INFINITY,
        isSelected: () => true,
      },
      table,
    );
    const isExposed = new ExposedFlag(context.store);
    const record = new HostRecord(
      { ...context, isExposed, testedKeys: new Variable(new Set<string>()) },
      table,
      storedNames,
      containers,
    );
    const directory = new Directory(context, record);
    void directory.begin();
    const put = (row: EndpointRow) => {
      table.commit(row);
      return record.publish(row.containerId);
    };
    const lifeCycle = lifeCycleOver(table, rowHandlers({ table, record }));
    const names = new ContainerNames(domain, { table, record, run: (request) => lifeCycle.run(request) }, storedNames);
    return {
      context: { ...context, endpoints: table },
      controllers,
      isExposed,
      files,
      stored,
      containers,
      allocations,
      table,
      record,
      directory,
      names,
      put,
    };
  }

  set(name: string, value: Uint8Array | undefined): void {
    this.values.set(name, value);
    for (const { watchers } of this.#routers.values()) for (const changed of watchers) changed(new Set([name]));
  }

  async move(address: string, owner: PeerKey): Promise<void> {
    this.#moved.set(address, owner);
    this.#owners = this.#newOwners();
    this.revisions.owners.advance();
    await this.settled();
  }

  /** Tells the routers that `members`, `clusters` or `admins` have changed. */
  membersChanged(): void {
    this.revisions.members.advance();
  }

  /** Waits until all routers have applied everything, or have failed to. */
  async settled(): Promise<void> {
    const barriers = Array.from(this.#routers.values(), ({ barrier }) => barrier);
    while (!barriers.every((barrier) => barrier.isIdle()))
      for (const barrier of barriers) await barrier.settled(10_000);
  }

  #newOwners() {
    const ownerOf = (address: string) => this.#moved.get(address) ?? (address.startsWith("10.32.") ? a : b);
    return {
      isOwner: (host: PeerKey, address: string) => (address.startsWith("10.") ? ownerOf(address) === host : undefined),
    };
  }

  #contextOf(self: PeerKey, stored: Map<string, Uint8Array>) {
    return {
      self,
      values: { get: (name: string) => this.values.get(name), all: () => this.values.entries() },
      share: async (name: string, value: Uint8Array | undefined) => {
        if (this.refusal !== undefined) throw this.refusal;
        if (this.isDiskFull && (value?.length ?? 0) > (this.values.get(name)?.length ?? 0)) throw new Error("full");
        this.set(name, value);
      },
      store: {
        get: (key: string) => stored.get(key),
        keys: (prefix: string) => [...stored.keys()].filter((key) => key.startsWith(prefix)),
        write(writes: readonly DurableWrite[]) {
          for (const { key, value } of writes)
            if (value === undefined) stored.delete(key);
            else stored.set(key, value);
        },
      },
      members: () => ({
        hosts: Array.from(this.members, ([peer, name]) => ({
          peer,
          id: peer.slice(0, 2),
          name,
          terms: { cluster: this.clusters.get(peer) },
        })),
      }),
      mayUseNetwork: (host: PeerKey) => this.members.has(host),
      clusterOf: (host: PeerKey) => this.clusters.get(host),
      hasNodeRole: () => false,
      isAdmin: (host: PeerKey) => this.admins.has(host),
      confinement: () => undefined,
      host: (key: PeerKey) => ({ isAway: false, name: this.members.get(key) }),
      check: () => {},
      random: seededRandom(1),
      event: () => {},
    };
  }
}
