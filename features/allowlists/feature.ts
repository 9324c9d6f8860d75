/** Enforces the label `weave.egress`: keeps the rules of each container with an allowlist, and screens its DNS queries. */
import { apiError } from "../../api/error.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { areSameItems } from "../../base/lists.ts";
import { event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import { type Attachment, identityOf, startsClosed } from "../../host/attachment.ts";
import { linkLocalAddress } from "../../host/bridge.ts";
import type { Task } from "../../host/periodic.ts";
import { coalesced } from "../../host/serialize.ts";
import { forgetConnections } from "../../host/tracked-connections.ts";
import { type Allowlist, allowlistOf, egressLabel } from "../containers/allowlist.ts";
import { addressesOn, type EndpointRow, idOf } from "../containers/endpoint-row.ts";
import type { MeshNames } from "../dns/mesh-names.ts";
import { resolutionsMax } from "../dns/resolutions.ts";
import type { Feature, FeatureContext } from "../feature.ts";
import type { Judge } from "../policy/judge.ts";
import { permissionsOf, permits } from "./permissions.ts";
import { AllowlistScreen, type ScreenDeps } from "./query-screen.ts";
import { allowlistTables, type OwnRules, ownRules, type Permissions, type Sender } from "./rules.ts";

interface Deps extends Pick<FeatureContext, "kernel" | "event">, ScreenDeps {
  readonly names: MeshNames;
  /** Whether a rule with `domainNames` depends on the responses that this container gets. */
  readonly hasNamesInPolicy: (row: EndpointRow) => boolean;
  /** Connections between two containers pass the rules of IP once this has resolved. @throws HOST_REQUIREMENT_MISSING */
  filterBridgedFrames(): Promise<void>;
}

/** A container with an allowlist. */
interface Restricted extends Sender, OwnRules {
  readonly rows: readonly EndpointRow[];
  readonly permissions: Permissions;
  readonly derive: ReturnType<typeof permissionsOf>;
  /** `Resolutions.revision` when `permissions` were derived. */
  readonly revision: number;
  /** The addresses of the mesh's names in its allowlist, as one text. */
  readonly inMesh: string;
}

/** How often the rules follow the mesh's names. An address is in quarantine for a minute before another container gets it. */
const checkEveryMs: Millis = 1_000;
/** Flows are judged when the kernel's counters are read, which may be after the container's end. */
const keptAfterEndMs: Millis = 60_000;
const overflowShownMs: Millis = 3_600_000;

export class HostAllowlists implements Feature {
  readonly name = "allowlists";
  readonly warningKind = "policy";
  readonly tasks: readonly Task[] = [{ everyMs: checkEveryMs, run: () => this.#check() }];
  readonly #deps: Deps;
  /** By the container's id. */
  #restricted: ReadonlyMap<string, Restricted> = new Map();
  /** By address, the containers that have ended. */
  readonly #ended = new Map<string, { readonly permissions: Permissions; readonly at: Millis }>();
  /** The rows and the revision of the mesh's names from which `#restricted` follows. */
  #read: { readonly rows: readonly EndpointRow[]; readonly names: number } | undefined;
  /** Settles when the rules of `#restricted` are in force. Undefined: they must be declared. */
  #declared: Promise<void> | undefined;
  /** The containers as the rules in force have them. */
  readonly #inForce = new WeakSet<Restricted>();
  /** The addresses whose earlier connections are forgotten. */
  #cleared = new Set<string>();
  /** Deriving the rules is O(addresses). So under a flood of queries, all responses that wait for one change share the next. */
  readonly #reconcileBatch = coalesced(() => this.#reconcile());
  readonly #screen: AllowlistScreen;
  #reported: ReadonlySet<string> = new Set();
  #problem: string | undefined;

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#screen = new AllowlistScreen(deps, (address) => this.#ended.has(address));
    deps.names.server.screen = this.#screen;
    deps.names.server.beforeResponse.push((row) => this.#enforceResponses(row));
  }

  async begin(): Promise<void> {
    const declared = this.#reconcile();
    // These containers were restricted before this launch, so their connections continue.
    this.#cleared = this.#addresses();
    this.#deps.endpoints.watch(({ put, removed }) => {
      if (![...put, ...removed].some(allowlistOf)) return;
      this.#reconcile().catch(() => ignoreError("kernel-state-is-retried"));
      this.#reportOwnNetworks();
    });
    await declared.catch(() => ignoreError("kernel-state-is-retried"));
    await this.#check();
    this.#screen.begin();
  }

  /** @throws NETWORK_REFUSED */
  async admit(row: Attachment & Partial<Pick<EndpointRow, "description" | "name">>): Promise<void> {
    const allowlist = allowlistOf(row);
    if (allowlist === undefined) return;
    const refusal = (text: string) =>
      apiError("NETWORK_REFUSED", `${row.name} has the label ${egressLabel}, ${text}`, { container: row.containerId });
    const isOfPlugin = (other: Attachment) => startsClosed(other) && identityOf(other) === identityOf(row);
    if (![row, ...this.#deps.endpoints.all()].some(isOfPlugin))
      throw refusal(
        "which must hold from the container's start. Create the container on a network with the driver weave",
      );
    if (row.allowed?.length)
      throw refusal("so it cannot send from further addresses. Remove weave.allow-address or --allow-address");
    if (this.#deps.names.servedDomain() === undefined && allowlist.some((entry) => "name" in entry))
      throw refusal("whose names need weave's DNS server. Launch the router without --no-dns, or list only addresses");
  }

  /** @throws HOST_NFTABLES_REFUSED, HOST_REQUIREMENT_MISSING */
  async prepare(row: Attachment): Promise<void> {
    if (this.#allowlistAt(row) === undefined) return;
    await Promise.all([this.#deps.filterBridgedFrames(), this.#reconcile()]);
    // An earlier holder of an address may have left connections, which the rules would take for established ones.
    const addresses = this.#restricted.get(idOf(this.#rowOf(row) as EndpointRow))?.addresses ?? [];
    await Promise.all(addresses.filter((address) => !this.#cleared.has(address)).map(forgetConnections));
    for (const address of addresses) this.#cleared.add(address);
  }

  warnings(): readonly string[] {
    const { clock, names, endpoints, hasNamesInPolicy } = this.#deps;
    const overflowing = endpoints.all().flatMap((row) => {
      const at = names.server.resolvedNames.of(row).overflowedAt;
      if (at === undefined || clock.now() - at > overflowShownMs || !(allowlistOf(row) ?? hasNamesInPolicy(row)))
        return [];
      return `the container ${row.name} got more than ${resolutionsMax} addresses by DNS within a minute, so connections to the oldest are refused until it queries their names again. Permit their networks too, not only their names`;
    });
    return [this.#problem ?? [], this.#ownNetworkWarnings(), [...new Set(overflowing)]].flat();
  }

  /** Returns a judge that also denies what an allowlist does not permit. */
  judging(policies: Judge): Judge {
    return (from, to, service) =>
      this.refuses(from, to, service) ? { verdict: "denied", policies: [egressLabel] } : policies(from, to, service);
  }

  /** Whether the allowlist of this host's container at `from` forbids a new connection. */
  refuses(...[from, to, service]: Parameters<Judge>): boolean {
    if (to === linkLocalAddress) return false;
    const sender = [...this.#restricted.values()].find(({ addresses }) => addresses.includes(from));
    const isTaken = () => this.#deps.endpoints.all().some((row) => sourcesOf(row).includes(from));
    const ended = this.#ended.get(from);
    const permissions = sender?.permissions ?? (ended === undefined || isTaken() ? undefined : ended.permissions);
    return permissions !== undefined && !sender?.addresses.includes(to) && !permits(permissions, to, service);
  }

  /** Resolves when the rules permit the addresses that this container has got. Undefined: they do, whatever other containers wait for. */
  #enforceResponses(receiver: Attachment): Promise<void> | undefined {
    const row = this.#rowOf(receiver);
    if (row === undefined || allowlistOf(row) === undefined) return undefined;
    const { names, endpoints } = this.#deps;
    const container = this.#restricted.get(idOf(row));
    const isCurrent =
      container?.revision === names.server.resolvedNames.of(row).revision &&
      this.#read?.rows === endpoints.all() &&
      this.#read.names === names.server.index.revision;
    return isCurrent && this.#inForce.has(container) ? undefined : this.#reconcileBatch();
  }

  #rowOf({ hostInterface }: Attachment): EndpointRow | undefined {
    return this.#deps.endpoints.get(hostInterface);
  }

  #allowlistAt(row: Attachment): Allowlist | undefined {
    return allowlistOf(this.#rowOf(row));
  }

  async #check(): Promise<void> {
    const now = this.#deps.clock.now();
    for (const [address, { at }] of this.#ended) if (now - at > keptAfterEndMs) this.#ended.delete(address);
    if (this.#restricted.size === 0) {
      this.#problem = undefined;
      return;
    }
    // The reconciler reports the rules that the kernel refuses.
    await this.#reconcile().catch(() => ignoreError("kernel-state-is-retried"));
    this.#problem = await this.#deps.filterBridgedFrames().then(
      () => undefined,
      ({ message }: Error) => `the label ${egressLabel} does not keep containers from others in the mesh: ${message}`,
    );
  }

  /** Resolves when the rules permit all that the rows, the mesh's names and the responses so far imply. Cheap if nothing has changed. */
  #reconcile(): Promise<void> {
    const before = this.#restricted;
    this.#restricted = this.#readRestricted();
    if (this.#declared !== undefined && areSameItems([...before.values()], [...this.#restricted.values()]))
      return this.#declared;
    if (!areSameItems([...before.values()], [...this.#restricted.values()], (a, b) => a.rows === b.rows))
      this.#noteEnded(before);
    const tables = allowlistTables([...this.#restricted.values()]);
    const protection = this.#restricted.size > 0 ? { protection: `the rules of the label ${egressLabel}` } : {};
    const declared = this.#deps.kernel.set(this.name, { ...protection, tables });
    this.#declared = declared;
    const containers = [...this.#restricted.values()];
    declared.then(
      () => {
        for (const container of containers) this.#inForce.add(container);
      },
      () => {
        if (this.#declared === declared) this.#declared = undefined;
      },
    );
    return declared;
  }

  /** A container without changes stays the same object. */
  #readRestricted(): ReadonlyMap<string, Restricted> {
    const { endpoints, names } = this.#deps;
    const read = { rows: endpoints.all(), names: names.server.index.revision };
    const isSameMesh = read.rows === this.#read?.rows && read.names === this.#read.names;
    this.#read = read;
    const groups = isSameMesh
      ? Array.from(this.#restricted, ([id, { rows }]) => [id, rows] as const)
      : [...Map.groupBy(read.rows.filter(allowlistOf), idOf)];
    return new Map(groups.map(([id, rows]) => [id, this.#readContainer(rows, this.#restricted.get(id), isSameMesh)]));
  }

  #readContainer(present: readonly EndpointRow[], before: Restricted | undefined, isSameMesh: boolean): Restricted {
    const { names } = this.#deps;
    const rows = before !== undefined && areSameItems(before.rows, present) ? before.rows : present;
    const first = rows[0] as EndpointRow;
    const allowlist = allowlistOf(first) ?? [];
    const resolutions = names.server.resolvedNames.of(first);
    const { revision } = resolutions;
    const isSame = before?.rows === rows && before.revision === revision;
    if (isSame && isSameMesh) return before;
    const replicas = new Map(
      allowlist.flatMap((entry) => ("name" in entry ? [[entry.name, names.replicasOf(entry.name, rows)]] : [])),
    );
    const inMesh = [...replicas.values()].join(" ");
    if (isSame && before.inMesh === inMesh) return before;
    const derive = before?.derive ?? permissionsOf(allowlist);
    const permissions = derive({
      inMesh: (name) => replicas.get(name) ?? [],
      resolutions: resolutions.all(),
      isOwn: (address) => names.isOwn(address),
      isPublic: (address) => names.isPublic(address),
    });
    const key = first.hostInterface;
    const ports = rows.flatMap(({ hostInterface, egressInterface }) => [
      hostInterface,
      ...(egressInterface ? [egressInterface.port] : []),
    ]);
    const addresses = rows.flatMap(sourcesOf);
    return { key, ports, addresses, rows, permissions, derive, revision, inMesh, ...ownRules(key, permissions) };
  }

  #addresses(): Set<string> {
    return new Set([...this.#restricted.values()].flatMap(({ addresses }) => addresses));
  }

  #noteEnded(before: ReadonlyMap<string, Restricted>): void {
    for (const [id, { addresses, permissions }] of before)
      for (const address of addresses) {
        if (this.#restricted.get(id)?.addresses.includes(address)) continue;
        this.#ended.set(address, { permissions, at: this.#deps.clock.now() });
        this.#cleared.delete(address);
      }
  }

  #ownNetworkWarnings(): readonly string[] {
    return [...this.#restricted.values()].flatMap(({ rows }) => {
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

function sourcesOf(row: EndpointRow): readonly string[] {
  return [...addressesOn(row), ...(row.egressInterface?.addresses ?? [])];
}
