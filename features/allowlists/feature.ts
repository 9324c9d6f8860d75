/**
 * Enforces the label `weave.egress`, a container's *allowlist* of destinations. Maintains the nftables rules of each
 * container with an allowlist, and filters its DNS queries.
 */
import { apiError } from "../../api/error.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { areSameItems } from "../../base/lists.ts";
import { event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import { type Attachment, identityOf, startsClosed } from "../../host/containers/attachment.ts";
import { linkLocalAddress } from "../../host/devices/bridge.ts";
import { coalesced } from "../../host/serialize.ts";
import type { Task } from "../../host/system/periodic.ts";
import { type Allowlist, allowlistOf, assertEnforceable, egressLabel } from "../containers/allowlist.ts";
import { addressesOn, type EndpointRow, idOf } from "../containers/endpoint-row.ts";
import type { MeshNames } from "../dns/mesh-names.ts";
import { resolutionsMax } from "../dns/resolutions.ts";
import type { Feature, FeatureContext } from "../feature.ts";
import type { Judge } from "../policy/judge.ts";
import { permissionsOf, permits } from "./permissions.ts";
import type { AllowlistsPlatform } from "./platform.ts";
import { AllowlistScreen, type ScreenDeps } from "./query-screen.ts";
import { allowlistTables, type OwnRules, ownRules, type Permissions, type Sender } from "./rules.ts";

interface Deps extends Pick<FeatureContext, "kernel" | "event">, ScreenDeps {
  readonly names: MeshNames;
  readonly platform: AllowlistsPlatform;
  /** Whether a policy rule with `domainNames` depends on the DNS responses that this container receives. */
  readonly hasNamesInPolicy: (row: EndpointRow) => boolean;
  /**
   * Resolves when bridged traffic between two containers passes through the host's IP filter rules too.
   * @throws HOST_REQUIREMENT_MISSING
   */
  filterBridgedFrames(): Promise<void>;
}

/** A container with an allowlist. */
interface Restricted extends Sender, OwnRules {
  readonly rows: readonly EndpointRow[];
  readonly permissions: Permissions;
  readonly derive: ReturnType<typeof permissionsOf>;
  /** The revision of the container's resolved DNS addresses from which `permissions` were derived. */
  readonly revision: number;
  /** The addresses of the mesh names in the container's allowlist, joined into one string to detect changes. */
  readonly inMesh: string;
}

/**
 * How often the rules are updated for changes of the mesh's DNS names. A stale rule does no harm meanwhile, because no
 * other container gets a released address for a minute (its quarantine).
 */
const checkEveryMs: Millis = 1_000;
/**
 * How long the permissions of a stopped container are kept. A connection is reported as allowed or denied only when the
 * kernel's counters are read, which may be after the container has stopped.
 */
const keptAfterEndMs: Millis = 60_000;
const overflowShownMs: Millis = 3_600_000;

export class HostAllowlists implements Feature {
  readonly name = "allowlists";
  readonly warningKind = "policy";
  readonly tasks: readonly Task[] = [{ everyMs: checkEveryMs, run: () => this.#check() }];
  readonly #deps: Deps;
  /** The containers that have an allowlist, by container id. */
  #restricted: ReadonlyMap<string, Restricted> = new Map();
  /** The last permissions of recently stopped containers, by the addresses that these containers had. */
  readonly #ended = new Map<string, { readonly permissions: Permissions; readonly at: Millis }>();
  /** The endpoint rows and the revision of the DNS name index from which `#restricted` was last computed. */
  #read: { readonly rows: readonly EndpointRow[]; readonly names: number } | undefined;
  /** Settles when the kernel has the rules for `#restricted`. Undefined if the rules still have to be submitted. */
  #declared: Promise<void> | undefined;
  /** The container states whose rules the kernel has accepted. */
  readonly #inForce = new WeakSet<Restricted>();
  /** The container addresses that are known to have no conntrack entries left from a previous user of the address. */
  #cleared = new Set<string>();
  /**
   * Updates the rules, which is O(addresses). Calls are coalesced, so that under a flood of DNS queries all responses
   * that arrive during one update share the next update.
   */
  readonly #reconcileBatch = coalesced(() => this.#reconcile());
  readonly screen: AllowlistScreen;
  #reported: ReadonlySet<string> = new Set();
  #problem: string | undefined;

  constructor(deps: Deps) {
    this.#deps = deps;
    this.screen = new AllowlistScreen(deps, (address) => this.#ended.has(address));
  }

  async begin(): Promise<void> {
    const declared = this.#reconcile();
    // These containers already had their allowlists before this router started, so their conntrack entries are kept.
    this.#cleared = this.#addresses();
    this.#deps.endpoints.watch(({ put, removed }) => {
      if (![...put, ...removed].some(allowlistOf)) return;
      this.#reconcile().catch(() => ignoreError("kernel-state-is-retried"));
      this.#reportOwnNetworks();
    });
    await declared.catch(() => ignoreError("kernel-state-is-retried"));
    await this.#check();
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
    const hasDns = this.#deps.names.servedDomain() !== undefined;
    assertEnforceable(row.name ?? row.containerId, { allowlist, allowed: row.allowed }, hasDns);
  }

  /**
   * Resolves when the container's allowlist, if it has one, is enforced.
   * @throws HOST_NFTABLES_REFUSED, HOST_REQUIREMENT_MISSING
   */
  async prepare(row: Attachment): Promise<void> {
    if (this.#allowlistAt(row) === undefined) return;
    await Promise.all([this.#deps.filterBridgedFrames(), this.#reconcile()]);
    // A previous user of an address may have left conntrack entries, which the rules would accept as established.
    const addresses = this.#restricted.get(idOf(this.#rowOf(row) as EndpointRow))?.addresses ?? [];
    await Promise.all(
      addresses.filter((address) => !this.#cleared.has(address)).map(this.#deps.platform.forgetConnections),
    );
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

  /** Wraps the policies' verdict function, so that it also denies connections that an allowlist does not permit. */
  judging(policies: Judge): Judge {
    return (from, to, service) =>
      this.refuses(from, to, service) ? { verdict: "denied", policies: [egressLabel] } : policies(from, to, service);
  }

  /** Whether the local container with the address `from` has an allowlist that forbids this new connection. */
  refuses(...[from, to, service]: Parameters<Judge>): boolean {
    if (to === linkLocalAddress) return false;
    const sender = [...this.#restricted.values()].find(({ addresses }) => addresses.includes(from));
    const isTaken = () => this.#deps.endpoints.all().some((row) => sourcesOf(row).includes(from));
    const ended = this.#ended.get(from);
    const permissions = sender?.permissions ?? (ended === undefined || isTaken() ? undefined : ended.permissions);
    return permissions !== undefined && !sender?.addresses.includes(to) && !permits(permissions, to, service);
  }

  /**
   * Resolves when the rules permit all addresses that this container has received in DNS responses. Returns undefined
   * if they do already, so that the response does not wait for updates that concern other containers.
   */
  enforceResponses(receiver: Attachment): Promise<void> | undefined {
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

  /**
   * Resolves when the rules permit everything that follows from the current containers, the mesh's DNS names and the
   * DNS responses so far. The call is cheap if nothing has changed.
   */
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

  /** Computes the state of each container with an allowlist. An unchanged container keeps its object identity. */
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
