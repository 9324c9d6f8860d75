/**
 * The policy domain of this host's containers. Its objects are the policies of `weave apply`, and the
 * directory's containers.
 */

import { Revision } from "../../base/input.ts";
import type { TableSpec } from "../../host/kernel/state.ts";
import { parseAllowedAddress } from "../../host/spoofing/allowed-address.ts";
import type { DirectoryChange } from "../containers/directory.ts";
import { type EndpointRow, visibleContainerId } from "../containers/endpoint-row.ts";
import type { Closure } from "../requirement.ts";
import { closedPortWarnings } from "./closed-published-ports.ts";
import type { Compiled } from "./compiler/compile.ts";
import { contestedBy, subjectsOf } from "./compiler/subjects.ts";
import type { PolicyDeps } from "./deps.ts";
import { type Guarded, groupGuard } from "./group-guard.ts";
import type { PolicyMemberAddresses } from "./member-addresses.ts";
import { MeshObjects, uidOf } from "./mesh-objects.ts";
import { Objects } from "./objects/objects.ts";
import { OtherDomains } from "./other-domains.ts";
import { addressesByTag, egressAddressesOf, isAmong, withFloating } from "./pod-interface.ts";
import { type PolicyDomain, policyDomainOf } from "./policy-domain.ts";
import { proxyGuard } from "./proxy-guard.ts";
import { ResolvedAddresses } from "./resolved-addresses.ts";
import { StaleSubjects } from "./stale-subjects.ts";

export class MeshDomain implements PolicyDomain {
  readonly source = "mesh";
  readonly objects: Objects;
  readonly revision = new Revision();
  readonly alwaysFiltersBridge = false;
  readonly shared: MeshObjects;
  readonly resolved: ResolvedAddresses;
  readonly staleSubjects = new StaleSubjects();
  readonly #deps: PolicyDeps;
  readonly #hasAgent: () => boolean;
  readonly #others: OtherDomains;
  #closures: readonly Closure[] | undefined;

  /**
   * @param hasAgent tells whether this host has a Kubernetes agent, in which case its pods are in the cluster's domain
   */
  constructor(deps: PolicyDeps, hosts: PolicyMemberAddresses, hasAgent: () => boolean) {
    this.objects = new Objects(this.source, () => hosts.all());
    this.#deps = deps;
    this.#hasAgent = hasAgent;
    this.resolved = new ResolvedAddresses(deps);
    this.shared = new MeshObjects(this.objects, deps);
    this.#others = new OtherDomains(this.objects, deps.directory, this.objects);
  }

  get keepsEarlierRules(): boolean {
    return !this.shared.isUsed;
  }

  rows(): readonly EndpointRow[] {
    return this.#deps.endpoints.all().filter((row) => policyDomainOf(row, this.#hasAgent()) === this.source);
  }

  readAll(): void {
    this.shared.readAll();
    this.readClosures();
    this.#others.readAll();
    this.revision.advance();
  }

  /** Reads the changed shared values with these names. Returns false if none of them concerns policies. */
  readValues(names: Iterable<string>): boolean {
    if (!this.shared.read(names)) return false;
    this.revision.advance();
    return true;
  }

  /** Reads the scopes that hosts block, because they cannot read a record. Returns false if they are unchanged. */
  readClosures(): boolean {
    const closures = this.#deps.levels.closures.get();
    if (closures === this.#closures) return false;
    this.#closures = closures;
    this.shared.setClosures(closures);
    this.revision.advance();
    return true;
  }

  readDirectory(change: DirectoryChange): void {
    const hasContainers = this.shared.readContainers(change);
    const hasPods = this.#others.read(change);
    if (hasContainers || (hasPods && this.shared.hasPolicies)) this.revision.advance();
  }

  place(): void {
    const rows = this.rows();
    const here = addressesByTag(
      rows.map((row) => [uidOf(this.#deps.self, visibleContainerId(row)), withFloating(row)]),
    );
    this.objects.place(here, [...new Set(rows.flatMap(egressAddressesOf))]);
    this.objects.resolved = this.resolved.read(rows, this.objects.policies);
  }

  guarded({ closed, restricted }: Compiled): Guarded {
    const rows = this.rows();
    return {
      isMesh: true,
      closed: rows.filter((row) => isAmong(row, closed)),
      restricted: rows.filter((row) => mayUseNetwork(row) && isAmong(row, restricted)),
    };
  }

  guards(guarded: Guarded): readonly TableSpec[] {
    const published = guarded.closed.flatMap((row) => row.published ?? []);
    return [groupGuard(guarded), proxyGuard(published)];
  }

  /**
   * Returns this domain's warnings for `weave status`. `compiled` is the compiler's result that is currently in force.
   */
  warnings(compiled: Compiled | undefined): readonly string[] {
    const rows = this.rows();
    const { self, clusterOf, hasNodeRole } = this.#deps;
    const isDedicatedNode = clusterOf(self) !== undefined && !hasNodeRole(self);
    const isFiltering = compiled !== undefined && compiled.rules.size > 0;
    return [
      ...this.shared.warnings(rows),
      ...(isDedicatedNode ? nonPodWarnings(rows) : []),
      ...(isFiltering && rows.some(({ published }) => published)
        ? closedPortWarnings(this.objects, rows, this.#deps.platform.readHostNetwork())
        : []),
      ...(isFiltering && rows.some(({ allowed }) => allowed?.length)
        ? this.#allowedAddressWarnings(rows, compiled)
        : []),
    ];
  }

  #allowedAddressWarnings(rows: readonly EndpointRow[], { closed, restricted }: Compiled): readonly string[] {
    const contested = Object.values(subjectsOf(this.objects)).flatMap(contestedBy);
    const shared = contested.map(
      ({ text }) =>
        `all connections to and from ${text} are denied, because containers with different policies share that address. Apply the same policies to those containers`,
    );
    const networks = rows
      .filter((row) => mayUseNetwork(row) && [closed, restricted].some((all) => isAmong(row, all)))
      .map(
        ({ name }) =>
          `${name} cannot use an address range in --allow-address, because a policy restricts it. Allow individual addresses instead`,
      );
    return [...new Set([...shared, ...networks])];
  }
}

/**
 * Warns of a container that is not a pod. `rows` are the endpoints of a dedicated node, whose router the cluster runs.
 */
function nonPodWarnings(rows: readonly EndpointRow[]): readonly string[] {
  const name = rows.find(({ labelled, isPod }) => labelled && !isPod)?.name;
  if (name === undefined) return [];
  return [
    `${name} is running on a node but is not a pod, so it has no DNS name, and policies on other hosts treat it as an unknown address. Run it as a pod, or on another host`,
  ];
}

function mayUseNetwork({ allowed = [] }: EndpointRow): boolean {
  return allowed
    .map(parseAllowedAddress)
    .some((range) => range !== undefined && range.kind !== "mac" && range.from !== range.to);
}
