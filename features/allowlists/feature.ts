/**
 * Enforces egress allowlists. Maintains the nftables rules of each container to which a list applies, and filters its DNS
 * queries.
 */
import { allowlistName } from "../../api/allowlists.ts";
import { apiError } from "../../api/error.ts";
import type { Cidr } from "../../base/address.ts";
import type { Controller } from "../../base/controller.ts";
import { isWildcard } from "../../base/domain-pattern.ts";
import { derived, type Input, Revision } from "../../base/input.ts";
import { familyOf } from "../../base/ip.ts";
import { abridged, areSameItems } from "../../base/lists.ts";
import { event } from "../../base/machine.ts";
import { isServerAddress } from "../../base/public-address.ts";
import type { Millis } from "../../base/time.ts";
import { type Attachment, sharedContainerId, startsClosed } from "../../host/containers/attachment.ts";
import { everyMsWhile, type Task } from "../../host/system/periodic.ts";
import {
  type Allowlist,
  type AppliedAllowlist,
  assertEnforceable,
  assertOutsideServiceRange,
  restrictionText,
} from "../containers/allowlist.ts";
import type { DirectoryView } from "../containers/directory.ts";
import { addressesOn, type EndpointRow, visibleContainerId } from "../containers/endpoint-row.ts";
import type { HostAllowlists } from "../containers/host-allowlists.ts";
import type { StoredContainers } from "../containers/stored-containers.ts";
import type { MeshNames } from "../dns/mesh-names.ts";
import { resolutionsMax } from "../dns/resolutions.ts";
import { ResolvedRules } from "../dns/resolved-rules.ts";
import { type Feature, type FeatureContext, rowsOf } from "../feature.ts";
import { numberOf } from "../networks/network.ts";
import { retainConnected, retainEveryMs } from "../policy/resolved-addresses.ts";
import { AddressReuse, sourcesOf } from "./address-reuse.ts";
import type { AllowlistFacts } from "./decision.ts";
import { allowlistHandlers } from "./edits.ts";
import { type AllowlistHostAddresses, followHostAddresses } from "./host-addresses.ts";
import { Narrowing } from "./narrowing.ts";
import { type Check, mayAllowHost, type PermissionSources, permissionsOf } from "./permissions.ts";
import type { AllowlistsPlatform } from "./platform.ts";
import { AllowlistScreen, type ScreenDeps } from "./query-screen.ts";
import { setResetRoute } from "./reset-route.ts";
import { type AllowlistSender, allowlistTables, type OwnRules, ownRules } from "./rules.ts";

interface Deps
  extends Pick<FeatureContext, "kernel" | "event" | "controllers" | "barrier">,
    Omit<ScreenDeps, "listsOf"> {
  readonly lists: HostAllowlists;
  readonly stored: Pick<StoredContainers, "get" | "existing">;
  readonly directory: Pick<DirectoryView, "all" | "revision">;
  /** Resolves when `lists` has those of the networks that the runtimes have now. Never rejects. */
  networksRead(): Promise<unknown>;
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

/** A container to which at least one list applies. */
interface Restricted {
  readonly rows: readonly EndpointRow[];
  readonly lists: readonly (AppliedAllowlist & { readonly neighbours: readonly string[] })[];
  /** The addresses of the mesh's names in its lists. */
  readonly replicas: ReadonlyMap<string, readonly string[]>;
  /** Changes whenever `lists`, `replicas` or the host's addresses do. */
  readonly version: string;
}

/** The rules of one container, with the rows and the version from which they were computed. */
interface Plan extends AllowlistSender, OwnRules {
  readonly rows: readonly EndpointRow[];
  readonly version: string | undefined;
  readonly checks: readonly Check[];
}

const rulesName = "the egress allowlist rules";
/** How often br_netfilter is checked. The kernel does not announce that another program has unloaded it. */
const checkBridgesEveryMs: Millis = 1_000;
const overflowShownMs: Millis = 3_600_000;
const gapsShown = 3;

export class AllowlistEnforcer implements Feature {
  readonly name = "allowlists";
  readonly warningKind = "policy";
  readonly tasks: readonly Task[];
  readonly handlers: ReturnType<typeof allowlistHandlers>;
  readonly screen: AllowlistScreen;
  readonly rules: ResolvedRules;
  readonly #deps: Deps;
  /** The restricted containers, by container id. */
  readonly #restricted: Input<ReadonlyMap<string, Restricted>>;
  readonly #host: AllowlistHostAddresses;
  readonly #bridges: Controller;
  readonly #resetRoute: Controller;
  readonly #bridgeChecks = new Revision();
  readonly #reuse: AddressReuse;
  readonly #narrowing: Narrowing;
  /** The rules that were last sent to the kernel, by container id. */
  #plans: ReadonlyMap<string, Plan> = new Map();
  /** Caches `permissionsOf` for the entries of each list. */
  readonly #derivers = new WeakMap<Allowlist, ReturnType<typeof permissionsOf>>();
  #reported: ReadonlySet<string> = new Set();

  constructor(deps: Deps) {
    this.#deps = deps;
    const { index, resolvedNames } = deps.names.server;
    const lists = deps.lists.revision;
    const restrictedRows = (all: readonly EndpointRow[]) => all.filter((row) => deps.lists.isRestricted(row));
    const rows = derived({ all: rowsOf(deps.endpoints), lists }, ({ all }) => restrictedRows(all), areSameItems);
    const mayReachHost = (row: EndpointRow) => deps.lists.of([row]).some(({ entries }) => entries.some(mayAllowHost));
    this.#host = followHostAddresses(
      deps,
      derived({ rows, lists }, ({ rows }) => rows.some(mayReachHost)),
    );
    const inputs = { rows, lists, names: index.revision, directory: deps.directory.revision, host: this.#host.all };
    this.#restricted = derived(inputs, ({ rows, host }) => restrictedAmong(rows, host, deps));
    this.rules = new ResolvedRules(deps, {
      name: rulesName,
      rows,
      sources: { restricted: this.#restricted, resolved: resolvedNames.revision },
      versionOf: (row) => this.#versionOf(row),
      apply: () => this.#write(),
    });
    const check = derived({ rows, checks: this.#bridgeChecks }, ({ rows, checks }) => rows.length > 0 && checks);
    this.#bridges = deps.controllers.add({
      name: "the allowlist filter for traffic between containers",
      warningKind: "policy",
      inputs: { check },
      apply: ({ check }) => check !== false && deps.filterBridgedFrames(),
    });
    const range = derived({ rows, ranges: deps.names.ranges }, ({ rows, ranges }) =>
      rows.some(({ ipv6 }) => ipv6.length > 0) ? ranges.find((one) => familyOf(one) === "IPv6") : undefined,
    );
    this.#resetRoute = deps.controllers.add({
      name: "the route used to reset denied connections",
      warningKind: "policy",
      inputs: { range },
      apply: ({ range }) => setResetRoute(deps.kernel, range),
    });
    const everyMs = everyMsWhile(checkBridgesEveryMs, rows, ({ length }) => length > 0);
    const retain = () => {
      const resolving = rows.get().filter((row) => resolvedNames.of(row).all().length > 0);
      return retainConnected(resolving, { ...deps, resolvedNames });
    };
    this.tasks = [
      { everyMs, run: async () => this.#bridgeChecks.advance() },
      { everyMs: everyMsWhile(retainEveryMs, rows, ({ length }) => length > 0), run: retain },
    ];
    this.#narrowing = new Narrowing({ ...deps, current: () => this.#plans, enforced: () => this.#applied() });
    this.#reuse = new AddressReuse(deps, rows);
    this.screen = new AllowlistScreen({ ...deps, listsOf: (row) => this.#restrictedOf(row)?.lists ?? [] }, (address) =>
      this.#hasRules(address),
    );
    this.handlers = allowlistHandlers({
      ...deps,
      assertEnforceable: (list) => this.#assertEnforceable(list.name, list, undefined),
      applied: async () => {
        await this.#applied();
        await this.#narrowing.controller.applied();
      },
    });
    const problem = () => describeGaps(this.#restricted.get());
    deps.barrier.track({
      name: "the containers under a mesh-wide allowlist",
      enforces: ["allowlists"],
      get problem() {
        return problem();
      },
      pending: () => undefined,
    });
  }

  async begin(): Promise<void> {
    this.#reuse.begin();
    await this.#start();
    // The launch does not wait for this check, which reads the whole connection table.
    void this.#narrowing.controller.start();
    this.screen.begin();
  }

  /** Refuses a container whose lists this host could not enforce. @throws NETWORK_REFUSED */
  async admit(row: Attachment & Partial<Pick<EndpointRow, "description" | "name">>): Promise<void> {
    // A port of Docker or podman stays closed until the container's labels are known, and is admitted again then.
    if (startsClosed(row) && row.description === undefined) return;
    const siblings = this.#deps.endpoints.all().filter((other) => sharedContainerId(other) === sharedContainerId(row));
    const lists = this.#deps.lists.of([row, ...siblings]);
    const name = row.name ?? row.containerId;
    const [first] = lists;
    if (first !== undefined && ![row, ...siblings].some(startsClosed)) {
      const text = `${restrictionText(name, first)}, which must be enforced from the moment the container starts. Create the container on a Docker or podman network that uses the weave driver`;
      throw apiError("NETWORK_REFUSED", text, { container: row.containerId });
    }
    for (const list of lists) this.#assertEnforceable(name, list, row.allowed);
  }

  #assertEnforceable(container: string, list: AppliedAllowlist, allowed: readonly string[] | undefined): void {
    assertOutsideServiceRange(list, this.#deps.serviceRange);
    assertEnforceable(container, list, { allowed, hasDns: this.#deps.names.servedDomain() !== undefined });
  }

  /**
   * Resolves when the container's lists, if it has any, are enforced.
   * @throws HOST_NFTABLES_REFUSED, HOST_REQUIREMENT_MISSING
   */
  async prepare(row: Attachment): Promise<void> {
    const current = this.#deps.endpoints.get(row.hostInterface);
    if (current === undefined || !this.#deps.lists.isRestricted(current)) return;
    await this.#applied();
    await this.#reuse.clearConnections(visibleContainerId(current));
  }

  async #applied(): Promise<void> {
    await this.#start();
    await this.#host.controller.applied();
    await Promise.all([this.#bridges.applied(), this.#resetRoute.applied(), this.rules.controller.applied()]);
  }

  warnings(): readonly string[] {
    const { clock, names, endpoints, lists, hasNamesInPolicy } = this.#deps;
    const overflowing = endpoints.all().flatMap((row) => {
      const at = names.server.resolvedNames.of(row).overflowedAt;
      if (at === undefined || clock.now() - at > overflowShownMs || !(lists.isRestricted(row) || hasNamesInPolicy(row)))
        return [];
      return `container ${row.name} resolved more than ${resolutionsMax} addresses within a minute, so connections to the oldest ones are denied until it resolves their names again. Add the address ranges to the allowlist as well as the names`;
    });
    return [...this.#ownNetworkWarnings(), ...new Set(overflowing)];
  }

  /** Returns the permissions that were last sent to the kernel, and those of containers that have just stopped. */
  facts(): readonly AllowlistFacts[] {
    const factsOf = (sources: readonly string[], { list: { scope, name, entries }, permissions }: Check) => ({
      sources,
      list: { scope, name },
      names: entries.filter((entry) => "name" in entry),
      permissions,
    });
    const running = [...this.#plans.values()].flatMap(({ addresses, checks }) =>
      checks.map((check) => factsOf(addresses, check)),
    );
    const ended = this.#reuse
      .endedAddresses()
      .flatMap((address) =>
        (this.#reuse.endedChecks(address) ?? []).map((check) => ({ ...factsOf([address], check), names: [] })),
      );
    return [...running, ...ended];
  }

  /** Starts the controllers once. `prepare` may need them before `begin`, while containers are being adopted. */
  async #start(): Promise<void> {
    // Read the host's addresses first, so that the first rules after a restart do not lack them.
    if (!this.#host.controller.isStarted) await this.#host.controller.start();
    const unstarted = [this.rules.controller, this.#bridges, this.#resetRoute].filter(({ isStarted }) => !isStarted);
    await Promise.all(unstarted.map((controller) => controller.start()));
  }

  #restrictedOf(row: EndpointRow): Restricted | undefined {
    return this.#deps.lists.isRestricted(row) ? this.#restricted.get().get(visibleContainerId(row)) : undefined;
  }

  #versionOf(row: EndpointRow): string | undefined {
    const restricted = this.#restrictedOf(row);
    return restricted && `${this.#deps.names.server.resolvedNames.of(row).revision} ${restricted.version}`;
  }

  /** Whether a restricted container has this address, or had it a moment ago. */
  #hasRules(address: string): boolean {
    const isRunning = [...this.#plans.values()].some(({ addresses }) => addresses.includes(address));
    return isRunning || this.#reuse.endedChecks(address) !== undefined;
  }

  async #write(): Promise<void> {
    const before = this.#plans;
    this.#plans = new Map(Array.from(this.#restricted.get(), ([id, one]) => [id, this.#plan(one, before.get(id))]));
    for (const [id, plan] of before) if (this.#plans.get(id)?.rows !== plan.rows) this.#reuse.release(plan);
    this.#reportOwnNetworks();
    const protection = this.#plans.size > 0 ? { protection: rulesName } : {};
    await this.#deps.kernel.set(this.name, { ...protection, tables: allowlistTables([...this.#plans.values()]) });
    this.#narrowing.noteWritten(this.#plans);
  }

  /** Computes a container's rules in O(its addresses). If nothing has changed, it returns `before`. */
  #plan({ rows, lists, replicas }: Restricted, before: Plan | undefined): Plan {
    const { names } = this.#deps;
    const first = rows[0] as EndpointRow;
    const version = this.#versionOf(first);
    const kept = before !== undefined && areSameItems(before.rows, rows) ? before : undefined;
    if (kept !== undefined && kept.version === version) return kept;
    const sources: PermissionSources = {
      inMesh: (name) => replicas.get(name) ?? [],
      resolutions: names.server.resolvedNames.of(first).all(),
      isOwn: (address) => names.isOwn(address),
      isPublic: (address) => names.isPublic(address),
      isServer: (address) => isServerAddress(address, names.ranges.get()),
      hostAddresses: this.#host.all.get(),
    };
    const checks = lists.map(({ neighbours, ...list }) => {
      const derive = this.#derivers.getOrInsertComputed(list.entries, () => permissionsOf(list.entries));
      const unsettled = allowsContainers(list, names) ? names.ranges.get() : [];
      return { list, permissions: { ...derive({ ...sources, neighbours }), unsettled } };
    });
    const key = first.hostInterface;
    const ports = rows.flatMap(({ hostInterface, egressInterface }) => [
      hostInterface,
      ...(egressInterface ? [egressInterface.port] : []),
    ]);
    const addresses = rows.flatMap(sourcesOf);
    const computed = {
      version,
      checks,
      ...ownRules(
        key,
        checks.map(({ permissions }) => permissions),
      ),
    };
    return { key, ports, addresses, rows: kept?.rows ?? rows, ...computed };
  }

  #ownNetworkWarnings(): readonly string[] {
    return [...this.#restricted.get().values()].flatMap(({ rows, lists: [list] }) => {
      const { name = "", description, ownNetworks = [] } = rows.find((row) => row.ownNetworks?.length) ?? rows[0] ?? {};
      const subject = `container ${restrictionText(name, list as AppliedAllowlist)}`;
      // The network got its list after the container was attached.
      if (!rows.some(startsClosed))
        return `${subject}, but was not started on a Docker or podman network that uses the weave driver, so its DNS queries can bypass the allowlist. Recreate it on such a network, or detach it`;
      return ownNetworks.map(
        ({ name: network }) =>
          `${subject}, but is also on network ${network}, where weave cannot enforce the allowlist. Rules inside the container block that network, but raw sockets can bypass them. Run ${description?.runtime} network disconnect ${network} ${name}`,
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

/**
 * Names the containers that can bypass a mesh-wide list, so that this host does not confirm the list to an admin. The
 * text is short enough for the barrier's answer; the host's warnings have the remedies.
 */
function describeGaps(restricted: ReadonlyMap<string, Restricted>): string | undefined {
  const gaps = [...restricted.values()].flatMap(({ rows, lists }) => {
    if (!lists.some(({ scope }) => scope === "mesh")) return [];
    const name = rows[0]?.name;
    if (!rows.some(startsClosed))
      return `${name} was added by weave attach or CNI, so its DNS queries can bypass the allowlist`;
    const [other] = rows.flatMap(({ ownNetworks = [] }) => ownNetworks);
    return other ? `${name} is also on network ${other.name}, which does not use the weave driver` : [];
  });
  return gaps.length === 0 ? undefined : abridged(gaps, gapsShown, "; ");
}

function allowsContainers({ scope, entries }: AppliedAllowlist, names: MeshNames): boolean {
  const isInMesh = (name: string) => !isWildcard(name) && names.qualifiedInMesh(name) !== undefined;
  return scope !== "container" || entries.some((entry) => "name" in entry && isInMesh(entry.name));
}

/** Groups restricted interfaces by container, and looks up the addresses in the mesh that each container may reach. */
function restrictedAmong(
  all: readonly EndpointRow[],
  hostAddresses: readonly string[],
  deps: Deps,
): ReadonlyMap<string, Restricted> {
  const found = new Map<string, readonly string[]>();
  const neighboursOf = (list: AppliedAllowlist) =>
    found.getOrInsertComputed(allowlistName(list), () => boundBy(list, all, deps.directory));
  return new Map(
    Array.from(Map.groupBy(all, visibleContainerId), ([id, rows]) => {
      const lists = deps.lists
        .of(rows)
        .map((list) => ({ ...list, neighbours: list.scope === "container" ? [] : neighboursOf(list) }));
      const named = lists.flatMap(({ entries }) => entries.filter((entry) => "name" in entry));
      const replicas = new Map(named.map(({ name }) => [name, deps.names.replicasOf(name, rows)]));
      const addresses = [hostAddresses, ...replicas.values(), ...lists.map(({ neighbours }) => neighbours)];
      return [id, { rows, lists, replicas, version: `${deps.lists.revision.get()} ${addresses.join(" ")}` }];
    }),
  );
}

/**
 * Returns the addresses, on the list's network, of the containers that a network's list binds. A list of this host does
 * not bind the network's containers on other hosts. They could relay traffic to anywhere, so they are left out.
 */
function boundBy({ scope, name }: AppliedAllowlist, rows: readonly EndpointRow[], directory: Deps["directory"]) {
  const number = numberOf(name);
  const here = rows.filter(({ network }) => network === number).flatMap(addressesOn);
  const entries = scope === "mesh" ? directory.all() : [];
  const anywhere = entries.filter(({ kind, network }) => kind === "container" && network === number);
  return [...new Set([...here, ...anywhere.flatMap(({ addresses }) => addresses)])];
}
