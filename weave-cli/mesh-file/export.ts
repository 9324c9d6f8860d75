/**
 * Writes the mesh's present settings as a mesh file. What a host reports about itself is only a claim, and applying the
 * file would approve everything in it. So a setting that needs an approval is written only if an admin has approved it
 * (features/mesh-file/README.md#trusted-keys-and-exports). Pure.
 */
import { Document, isMap, isPair, isScalar, visit } from "yaml";
import type { MemberView } from "../../api/members.ts";
import type { GrantView, HostSettings } from "../../api/mesh-file.ts";
import { WeaveError } from "../../base/error.ts";
import { isFields } from "../../base/json/values.ts";
import { pushAll } from "../../base/lists.ts";
import { defaultNetworkName } from "../../features/networks/network.ts";
import { publishedPortId, readPorts } from "../../features/publish/ports.ts";
import { cliError } from "../error.ts";
import { commentOf } from "../policy/manifest-text.ts";
import { checkFile } from "./check.ts";
import { grantText, includes, isInEffect } from "./grant-steps.ts";
import {
  activeMembers,
  lacksApproval,
  type MeshState,
  memberWith,
  namesTrustedBy,
  overlapsRange,
  sameName,
  shortName,
} from "./mesh.ts";
import { readMeshFile } from "./read.ts";
import { meshFileVersion } from "./schema.ts";
import { isBlankNamespace } from "./shared-steps.ts";

export interface Exported {
  /** The content of the file as data, for `--json`. `text` has the same content as YAML. */
  readonly file: object;
  readonly text: string;
  /** A sentence for each setting that was left out of the file, with the reason. */
  readonly leftOut: readonly string[];
}

const heading = "# yaml-language-server: $schema=/usr/share/weave/mesh.schema.json";
/** A list or mapping whose JSON has fewer characters than this is written on a single line. */
const inlineLengthMax = 90;
/** Each item of these fields has a line of its own, so that a change in git shows one item. */
const blockKeys: ReadonlySet<unknown> = new Set(["expose", "routes", "publish", "discovery", "egress"]);

/** @throws EXPORT_INCOMPLETE, PEER_AMBIGUOUS */
export function buildExport(mesh: MeshState): Exported {
  const members = activeMembers(mesh).toSorted((a, b) => (a.name < b.name ? -1 : 1));
  const settingsOf = ({ key }: MemberView) => (key === mesh.self ? mesh.own : mesh.others.get(key));
  const silent = members.flatMap((member) => (settingsOf(member) ? [] : member.name)).join(", ");
  if (silent !== "") {
    const text = `cannot export the mesh: no valid response from ${silent}. Start each of these hosts, or remove it with weave host rm`;
    throw cliError("EXPORT_INCOMPLETE", text, { hosts: silent });
  }
  const twin = members.find((member) => members.some((rival) => rival !== member && sameName(rival.name, member.name)));
  if (twin)
    throw new WeaveError("PEER_AMBIGUOUS", `several hosts are named ${twin.name}. Run weave host rename`, {
      peer: twin.name,
    });

  const entries = members.map((member) => new HostExport(mesh, member, settingsOf(member) as HostSettings));
  const targets = new Set(entries.flatMap((entry) => entry.targets));
  // List Kubernetes nodes and ephemeral hosts only if needed. They come and go, and would make each export differ.
  const isListed = ({ member, fields }: HostExport) =>
    (member.cluster === null && member.ephemeralSeconds === null) ||
    targets.has(member.name) ||
    Object.keys(fields).length > 0;
  const listed = entries.filter(isListed);
  // Applying a key approves its host, so the file must not have the key of a host that has merely taken a trusted name.
  const trusted = new Set(mesh.policies.flatMap(namesTrustedBy));
  const unapproved = members.filter((member) => trusted.has(member.name) && lacksApproval(mesh, member));
  const keyOf = (member: MemberView) => (unapproved.includes(member) ? {} : { key: member.key });
  const file = withoutEmpty({
    version: meshFileVersion,
    networks: networksOf(mesh, new Set(listed.flatMap((entry) => entry.networks))),
    hosts: Object.fromEntries(listed.map(({ member, fields }) => [member.name, { ...keyOf(member), ...fields }])),
    policies: mesh.policies
      .filter((policy) => !isBlankNamespace(policy))
      .toSorted((a, b) => (a.id < b.id ? -1 : 1))
      .map(manifestOf),
  });
  const leftOut = entries.flatMap((entry) => entry.leftOut);
  for (const { name } of unapproved)
    leftOut.push(`${name}: its key, because no admin has run weave host trust ${name}`);
  const text = [heading, ...leftOut.map((line) => commentOf(`Omitted: ${line}`)), yamlOf(file)].join("\n");
  assertValid(text, mesh);
  return { file, text, leftOut };
}

/**
 * Returns the networks that a user has created, that are `named`, or that have an allowlist. A list whose network was
 * removed is included, because `--prune` would otherwise delete it.
 * @throws EXPORT_INCOMPLETE
 */
function networksOf(mesh: MeshState, named: ReadonlySet<string>): object {
  const problem = mesh.allowlists.find((list) => list.problem !== null)?.problem;
  if (problem) throw cliError("EXPORT_INCOMPLETE", `cannot export the mesh: ${problem}`);
  const lists = new Map(mesh.allowlists.map(({ network, entries }) => [network, entries]));
  const existing = mesh.networks.flatMap(({ name, ofRuntime }) =>
    name !== defaultNetworkName && (!ofRuntime || named.has(name)) ? name : [],
  );
  return sortedFields(
    Array.from(new Set([...existing, ...lists.keys()]), (name) => {
      const { subnet, ipv6 } = mesh.networks.find((network) => network.name === name) ?? {};
      // An empty list is kept, because it allows nothing.
      return [name, { ...withoutEmpty({ subnet, ipv6 }), ...(lists.has(name) && { egress: lists.get(name) }) }];
    }),
  );
}

/**
 * Validates the exported file, because a host may have reported values that no router would store.
 * @throws EXPORT_INCOMPLETE
 */
function assertValid(text: string, mesh: MeshState): void {
  try {
    checkFile(readMeshFile("the export", text), mesh, false);
  } catch (error) {
    if (!(error instanceof WeaveError)) throw error;
    throw cliError("EXPORT_INCOMPLETE", `cannot export the mesh, because a setting is not valid: ${error.message}`);
  }
}

/** One host's entry in the file. */
class HostExport {
  readonly member: MemberView;
  /** The fields of the host's entry, except for its public key. */
  readonly fields: object;
  readonly leftOut: string[] = [];
  /** The names of the networks and hosts that the entry refers to. */
  readonly networks: string[] = [];
  readonly targets: string[] = [];
  readonly #mesh: MeshState;
  readonly #grants: readonly GrantView[];
  readonly #usedGrants = new Set<GrantView>();

  constructor(mesh: MeshState, member: MemberView, claimed: HostSettings) {
    this.member = member;
    this.#mesh = mesh;
    this.#grants = mesh.grants.filter((grant) => grant.host === member.key && isInEffect(grant, mesh));
    const confinement = member.networks?.map(({ name }) => name);
    pushAll(this.networks, confinement ?? []);
    const fields = withoutEmpty({
      expose: this.#exposure(claimed),
      routes: this.#routes(claimed),
      usesRoutes: this.#take("route-use").map(({ id }) => id),
      acceptsRoutes: claimed.acceptedRoutes.toSorted(),
      names: this.#names(claimed),
      publish: claimed.published.flatMap((port) => this.#port(port) ?? []),
      discovery: this.#discovery(claimed),
    });
    // Keep the confinement (the networks that the host may use) even if the list is empty, which permits no network.
    this.fields = { ...(confinement && { confinement }), ...fields };
    for (const grant of this.#grants.filter((grant) => !this.#usedGrants.has(grant)))
      this.#leaveOut(grantText(grant, mesh), "the host has no such setting");
  }

  #exposure({ exposed }: HostSettings): object {
    const entries = exposed.flatMap(({ network, from, names: claimed }) => {
      if (!this.#mayUse(network, `exposure on ${network}`)) return [];
      const names = claimed.filter((name) => !name.startsWith("*") || this.#isApproved("name", name, `name ${name}`));
      return [[network, withoutEmpty({ from, names: names.map((name) => shortName(name, this.#mesh)) })] as const];
    });
    return sortedFields(entries);
  }

  #routes({ routes }: HostSettings): object {
    const subnets = this.#grants.filter(({ kind, id }) => kind === "route" && overlapsRange(id, this.#mesh));
    const entries = [...routes, ...subnets.map(({ id }) => ({ network: id, twoWay: false }))].flatMap(
      ({ network, twoWay }) => {
        const setting = `route ${network}`;
        if (!this.#mayUse(defaultNetworkName, setting) || !this.#isApproved("route", network, setting)) return [];
        const names = this.#grants.find(({ kind, id }) => kind === "route" && id === network)?.names ?? [];
        return [[network, withoutEmpty({ twoWay, names: this.#addressesByName(names) })] as const];
      },
    );
    return sortedFields(entries);
  }

  #names({ names, exposed }: HostSettings): object {
    const isAdmin = this.member.state === "admin";
    const approved = names.filter(({ name }) => isAdmin || this.#isApproved("name", name, `name ${name}`));
    const wildcards = exposed.flatMap((exposure) => exposure.names).filter((name) => isAdmin && name.startsWith("*"));
    const reserved = [...this.#take("name").map(({ id }) => id), ...wildcards];
    const addresses = approved.flatMap(({ name, addresses }) => addresses.map((address) => ({ name, address })));
    return {
      ...sortedFields(reserved.map((name) => [shortName(name, this.#mesh), []])),
      ...this.#addressesByName(addresses),
    };
  }

  #port({ name, network, ports, masquerade, host }: HostSettings["published"][number]): object | undefined {
    const setting = `published port ${ports} to ${name}`;
    const target = memberWith(this.#mesh, host);
    const parsed = readPorts(ports);
    if (parsed === undefined) return this.#leaveOut(setting, "the ports are not valid");
    if (host !== null && target === undefined) return this.#leaveOut(setting, "its container's host is unknown");
    // Leave out a published port whose container's host was removed. Another host may have taken that name since, and
    // applying the file would trust the new host's key.
    if (target?.state === "removed") return this.#leaveOut(setting, `its container's host ${target.name} was removed`);
    if (!this.#mayUse(network, setting)) return undefined;
    const id = publishedPortId({ network, name, ports: parsed.ports });
    if (masquerade || host === this.member.key) this.#take("publish", id);
    else if (!this.#isApproved("publish", id, setting)) return undefined;
    if (target) this.targets.push(target.name);
    return withoutEmpty({
      ports: ports.replace(/\/tcp$/, ""),
      container: name,
      host: target?.name,
      mayMove: host === null,
      network: network === defaultNetworkName ? undefined : network,
      masquerade,
    });
  }

  #discovery({ discovery }: HostSettings): object {
    const lacks = ({ networks }: MemberView, network: string) => networks?.every(({ name }) => name !== network);
    const entries = discovery.flatMap(({ network, approved }) => {
      const setting = `discovery on ${network}`;
      if (lacks(this.member, network))
        return this.#leaveOut(setting, `the host is not allowed to use network ${network}`) ?? [];
      const approve = approved.flatMap((key) => {
        const other = memberWith(this.#mesh, key);
        const approval = `approval of ${other?.name ?? key} for ${setting}`;
        // Another host may have taken a removed host's name, and applying the file would approve that one.
        if (other === undefined || other.state === "removed")
          return this.#leaveOut(approval, "that host was removed") ?? [];
        if (lacks(other, network)) return this.#leaveOut(approval, "that host is not allowed to use the network") ?? [];
        return other.name;
      });
      pushAll(this.targets, approve);
      return [[network, withoutEmpty({ approve: approve.toSorted() })] as const];
    });
    return sortedFields(entries);
  }

  #addressesByName(names: GrantView["names"]): object {
    const groups = Map.groupBy(names, ({ name }) => shortName(name, this.#mesh));
    return sortedFields(
      Array.from(groups, ([name, all]) => [
        name,
        all.length === 1 ? all[0]?.address : all.map(({ address }) => address).toSorted(),
      ]),
    );
  }

  /**
   * Returns the host's approvals of this kind, or only those that permit `id`, and marks the exact matches as exported.
   */
  #take(kind: GrantView["kind"], id?: string): readonly GrantView[] {
    const found = this.#grants.filter((grant) => includes(grant, { kind, id: id ?? grant.id }));
    for (const grant of found) if (id === undefined || grant.id === id) this.#usedGrants.add(grant);
    return found.toSorted((a, b) => (a.id < b.id ? -1 : 1));
  }

  /**
   * Whether an admin has approved the setting. If not, records the setting as left out. The DNS names that an admin has
   * added count as approved, because that admin could approve them itself.
   */
  #isApproved(kind: GrantView["kind"], id: string, setting: string): boolean {
    if (this.#take(kind, id).length > 0 || (kind === "name" && this.member.state === "admin")) return true;
    this.#leaveOut(setting, "no admin has approved it");
    return false;
  }

  #mayUse(network: string, setting: string): boolean {
    const isNamed = ({ name }: { readonly name: string }) => name === network;
    const mayUse = this.#mesh.networks.some(isNamed) && this.member.networks?.some(isNamed) !== false;
    if (mayUse) this.networks.push(network);
    else this.#leaveOut(setting, `the host is not allowed to use network ${network}`);
    return mayUse;
  }

  #leaveOut(setting: string, reason: string): undefined {
    this.leftOut.push(`${this.member.name}: ${setting}, because ${reason}`);
  }
}

function manifestOf({ id, content }: MeshState["policies"][number]): object {
  const [kind, name, second] = id.split("/");
  if (kind === "policy")
    return {
      apiVersion: "networking.k8s.io/v1",
      kind: "NetworkPolicy",
      metadata: { name: second, namespace: name },
      spec: content,
    };
  if (kind === "cluster-policy")
    return {
      apiVersion: "policy.networking.k8s.io/v1alpha2",
      kind: "ClusterNetworkPolicy",
      metadata: { name },
      spec: content,
    };
  const { "kubernetes.io/metadata.name": _name, ...labels } = isFields(content) ? content : {};
  return { apiVersion: "v1", kind: "Namespace", metadata: { name, labels } };
}

function sortedFields(entries: readonly (readonly [string, unknown])[]): object {
  return Object.fromEntries(entries.toSorted(([a], [b]) => (a < b ? -1 : 1)));
}

/** Leaves out the fields that have their default: absent, false or empty. */
function withoutEmpty(fields: Readonly<Record<string, unknown>>): object {
  const isEmpty = (value: unknown) => !value || (typeof value === "object" && Object.keys(value).length === 0);
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => !isEmpty(value)));
}

/** Formats the file as YAML. Quotes strings that YAML 1.1 would read as another type, such as `no` or `2222:22`. */
function yamlOf(file: object): string {
  const document = new Document(file, { version: "1.1", aliasDuplicateObjects: false });
  visit(document, {
    Collection: (_key, node, path) => {
      const parent = path.at(-1);
      const isList = isPair(parent) && isScalar(parent.key) && blockKeys.has(parent.key.value);
      const isEntry = isMap(node) && path.length === 5 && (node.has("key") || node.has("egress"));
      const isSection = path.length <= 3 || isList || isEntry;
      node.flow = !isSection && JSON.stringify(node).length < inlineLengthMax;
    },
  });
  return document.toString({ lineWidth: 0, directives: false }).trimEnd();
}
