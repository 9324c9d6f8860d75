/**
 * Enforces the label `weave.egress`, a container's *allowlist* of destinations. Maintains the nftables rules of each
 * container with an allowlist, and filters its DNS queries.
 */
import { apiError } from "../../api/error.ts";
import type { Cidr } from "../../base/address.ts";
import type { Controller } from "../../base/controller.ts";
import { derived, type Input, Revision } from "../../base/input.ts";
import { IpSet } from "../../base/ip-set.ts";
import { areSameItems } from "../../base/lists.ts";
import { event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import { type Attachment, identityOf, startsClosed } from "../../host/containers/attachment.ts";
import { everyMsWhile, type Task } from "../../host/system/periodic.ts";
import { allowlistOf, assertEnforceable, egressLabel } from "../containers/allowlist.ts";
import { type EndpointRow, idOf } from "../containers/endpoint-row.ts";
import type { MeshNames } from "../dns/mesh-names.ts";
import { resolutionsMax } from "../dns/resolutions.ts";
import { ResolvedRules } from "../dns/resolved-rules.ts";
import { type Feature, type FeatureContext, rowsOf } from "../feature.ts";
import { AddressReuse, sourcesOf } from "./address-reuse.ts";
import type { AllowlistFacts } from "./decision.ts";
import { permissionsOf } from "./permissions.ts";
import type { AllowlistsPlatform } from "./platform.ts";
import { AllowlistScreen, type ScreenDeps } from "./query-screen.ts";
import { allowlistTables, type OwnRules, ownRules, type Permissions, type Sender } from "./rules.ts";

interface Deps extends Pick<FeatureContext, "kernel" | "event" | "controllers">, ScreenDeps {
  readonly names: MeshNames;
  readonly platform: AllowlistsPlatform;
  /** The range of this host's service addresses. */
  readonly serviceRange: Cidr;
  /** Whether a policy rule with `domainNames` depends on the DNS responses that this container receives. */
  readonly hasNamesInPolicy: (row: EndpointRow) => boolean;
  /**
   * Resolves when bridged traffic between two containers passes through the host's IP filter rules too.
   * @throws HOST_REQUIREMENT_MISSING
   */
  filterBridgedFrames(): Promise<void>;
}

/** A container with an allowlist. */
interface Restricted {
  readonly rows: readonly EndpointRow[];
  /** The addresses of the mesh's names in its allowlist. `inMesh` has all of them in one string, to detect changes. */
  readonly replicas: ReadonlyMap<string, readonly string[]>;
  readonly inMesh: string;
}

/** The rules of one container, with the rows and the version from which they were computed. */
interface Plan extends Sender, OwnRules {
  readonly rows: readonly EndpointRow[];
  readonly version: string | undefined;
  readonly permissions: Permissions;
  readonly derive: ReturnType<typeof permissionsOf>;
}

/** How often br_netfilter is checked. The kernel does not announce that another program has unloaded it. */
const checkBridgesEveryMs: Millis = 1_000;
const overflowShownMs: Millis = 3_600_000;

export class HostAllowlists implements Feature {
  readonly name = "allowlists";
  readonly warningKind = "policy";
  readonly tasks: readonly Task[];
  readonly screen: AllowlistScreen;
  readonly rules: ResolvedRules;
  readonly #deps: Deps;
  /** The containers that have an allowlist, by container id. */
  readonly #restricted: Input<ReadonlyMap<string, Restricted>>;
  readonly #bridges: Controller;
  readonly #bridgeChecks = new Revision();
  readonly #reuse: AddressReuse;
  /** The rules that were last sent to the kernel, by container id. */
  #plans: ReadonlyMap<string, Plan> = new Map();
  #reported: ReadonlySet<string> = new Set();

  constructor(deps: Deps) {
    this.#deps = deps;
    const { index, resolvedNames } = deps.names.server;
    const rows = derived({ all: rowsOf(deps.endpoints) }, ({ all }) => all.filter(allowlistOf), areSameItems);
    this.#restricted = derived({ rows, names: index.revision }, ({ rows }) => restrictedAmong(rows, deps.names));
    this.rules = new ResolvedRules(deps, {
      name: `the rules of the label ${egressLabel}`,
      rows,
      sources: { restricted: this.#restricted, resolved: resolvedNames.revision },
      versionOf: (row) => this.#versionOf(row),
      apply: () => this.#write(),
    });
    const check = derived({ rows, checks: this.#bridgeChecks }, ({ rows, checks }) => rows.length > 0 && checks);
    this.#bridges = deps.controllers.add({
      name: `the filter that applies the label ${egressLabel} between containers`,
      warningKind: "policy",
      inputs: { check },
      apply: ({ check }) => check !== false && deps.filterBridgedFrames(),
    });
    const everyMs = everyMsWhile(checkBridgesEveryMs, rows, ({ length }) => length > 0);
    this.tasks = [{ everyMs, run: async () => this.#bridgeChecks.advance() }];
    this.#reuse = new AddressReuse(deps, rows);
    this.screen = new AllowlistScreen(deps, (address) => this.#permissionsAt(address) !== undefined);
  }

  async begin(): Promise<void> {
    this.#reuse.begin();
    await this.#start();
    this.screen.begin();
  }

  /** Refuses a container whose allowlist this host could not enforce. @throws NETWORK_REFUSED */
  async admit(row: Attachment & Partial<Pick<EndpointRow, "description" | "name">>): Promise<void> {
    const allowlist = allowlistOf(row);
    if (allowlist === undefined) return;
    const refusal = (text: string) =>
      apiError("NETWORK_REFUSED", `${row.name} has the label ${egressLabel}, ${text}`, { container: row.containerId });
    const isOfPlugin = (attachment: Attachment) =>
      startsClosed(attachment) && identityOf(attachment) === identityOf(row);
    if (![row, ...this.#deps.endpoints.all()].some(isOfPlugin))
      throw refusal(
        "which must hold from the container's start. Create the container on a network with the driver weave",
      );
    const serviceAddresses = IpSet.of([this.#deps.serviceRange]);
    for (const entry of allowlist)
      if ("network" in entry && serviceAddresses.covers(entry.network))
        throw refusal(
          `whose entry ${entry.network} is in the service range. It would permit nothing, because the label applies to the replica's own address. List the service's name`,
        );
    const hasDns = this.#deps.names.servedDomain() !== undefined;
    assertEnforceable(row.name ?? row.containerId, { allowlist, allowed: row.allowed }, hasDns);
  }

  /**
   * Resolves when the container's allowlist, if it has one, is enforced.
   * @throws HOST_NFTABLES_REFUSED, HOST_REQUIREMENT_MISSING
   */
  async prepare(row: Attachment): Promise<void> {
    const current = this.#deps.endpoints.get(row.hostInterface);
    if (current === undefined || allowlistOf(current) === undefined) return;
    await this.#start();
    await Promise.all([this.#bridges.applied(), this.rules.controller.applied()]);
    await this.#reuse.clearConnections(idOf(current));
  }

  warnings(): readonly string[] {
    const { clock, names, endpoints, hasNamesInPolicy } = this.#deps;
    const overflowing = endpoints.all().flatMap((row) => {
      const at = names.server.resolvedNames.of(row).overflowedAt;
      if (at === undefined || clock.now() - at > overflowShownMs || !(allowlistOf(row) ?? hasNamesInPolicy(row)))
        return [];
      return `the container ${row.name} got more than ${resolutionsMax} addresses by DNS within a minute, so connections to the oldest are refused until it queries their names again. Permit their networks too, not only their names`;
    });
    return [...this.#ownNetworkWarnings(), ...new Set(overflowing)];
  }

  /** Returns the permissions that were last sent to the kernel, and those of containers that have just stopped. */
  facts(): readonly AllowlistFacts[] {
    const running = Array.from(this.#plans.values(), ({ addresses, rows, permissions }) => {
      const names = (allowlistOf(rows[0]) ?? []).filter((entry) => "name" in entry);
      return { sources: addresses, names, permissions };
    });
    const ended = this.#reuse.endedAddresses().flatMap((address) => {
      const permissions = this.#reuse.endedPermissions(address);
      return permissions === undefined ? [] : { sources: [address], names: [], permissions };
    });
    return [...running, ...ended];
  }

  /** Starts the controllers once. `prepare` may need them before `begin`, while containers are being adopted. */
  async #start(): Promise<void> {
    const unstarted = [this.rules.controller, this.#bridges].filter(({ isStarted }) => !isStarted);
    await Promise.all(unstarted.map((controller) => controller.start()));
  }

  #versionOf(row: EndpointRow): string | undefined {
    if (allowlistOf(row) === undefined) return undefined;
    const { revision } = this.#deps.names.server.resolvedNames.of(row);
    return `${revision} ${this.#restricted.get().get(idOf(row))?.inMesh}`;
  }

  #planAt(address: string): Plan | undefined {
    return [...this.#plans.values()].find(({ addresses }) => addresses.includes(address));
  }

  /** Returns the permissions of the container with an allowlist that has this address, or had it a moment ago. */
  #permissionsAt(address: string): Permissions | undefined {
    return this.#planAt(address)?.permissions ?? this.#reuse.endedPermissions(address);
  }

  #write(): Promise<void> {
    const before = this.#plans;
    this.#plans = new Map(Array.from(this.#restricted.get(), ([id, one]) => [id, this.#plan(one, before.get(id))]));
    for (const [id, plan] of before) if (this.#plans.get(id)?.rows !== plan.rows) this.#reuse.release(plan);
    this.#reportOwnNetworks();
    const protection = this.#plans.size > 0 ? { protection: `the rules of the label ${egressLabel}` } : {};
    return this.#deps.kernel.set(this.name, { ...protection, tables: allowlistTables([...this.#plans.values()]) });
  }

  /** Computes a container's rules in O(its addresses). If nothing has changed, it returns `before`. */
  #plan({ rows, replicas }: Restricted, before: Plan | undefined): Plan {
    const { names } = this.#deps;
    const first = rows[0] as EndpointRow;
    const version = this.#versionOf(first);
    const kept = before !== undefined && areSameItems(before.rows, rows) ? before : undefined;
    if (kept !== undefined && kept.version === version) return kept;
    const derive = kept?.derive ?? permissionsOf(allowlistOf(first) ?? []);
    const permissions = derive({
      inMesh: (name) => replicas.get(name) ?? [],
      resolutions: names.server.resolvedNames.of(first).all(),
      isOwn: (address) => names.isOwn(address),
      isPublic: (address) => names.isPublic(address),
    });
    const key = first.hostInterface;
    const ports = rows.flatMap(({ hostInterface, egressInterface }) => [
      hostInterface,
      ...(egressInterface ? [egressInterface.port] : []),
    ]);
    const addresses = rows.flatMap(sourcesOf);
    const computed = { version, permissions, derive, ...ownRules(key, permissions) };
    return { key, ports, addresses, rows: kept?.rows ?? rows, ...computed };
  }

  #ownNetworkWarnings(): readonly string[] {
    return [...this.#restricted.get().values()].flatMap(({ rows }) => {
      const { name, description, ownNetworks = [] } = rows.find((row) => row.ownNetworks?.length) ?? {};
      return ownNetworks.map(
        ({ name: network }) =>
          `the container ${name} has the label ${egressLabel}, but is also on the network ${network}, where weave cannot enforce the label. Rules inside the container block that network, but not for raw sockets. Run ${description?.runtime} network disconnect ${network} ${name}`,
      );
    });
  }

  #reportOwnNetworks(): void {
    const warnings = new Set(this.#ownNetworkWarnings());
    for (const reason of warnings.difference(this.#reported))
      this.#deps.event(event("warn", "egress-not-enforced", { reason }));
    this.#reported = warnings;
  }
}

/** Groups interfaces with an allowlist by container, and looks up the mesh's names that each container may reach. */
function restrictedAmong(all: readonly EndpointRow[], names: MeshNames): ReadonlyMap<string, Restricted> {
  return new Map(
    Array.from(Map.groupBy(all, idOf), ([id, rows]) => {
      const named = (allowlistOf(rows[0]) ?? []).filter((entry) => "name" in entry);
      const replicas = new Map(named.map(({ name }) => [name, names.replicasOf(name, rows)]));
      return [id, { rows, replicas, inMesh: [...replicas.values()].join(" ") }];
    }),
  );
}
