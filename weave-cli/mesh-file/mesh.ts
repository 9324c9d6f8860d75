/**
 * The present state of the mesh as one host sees it, and which member a name in a mesh file means
 * (features/mesh-file/README.md#trusted-keys-and-exports). Pure.
 */
import type { MemberView } from "../../api/members.ts";
import type { HostSettings, SettingsView } from "../../api/mesh-file.ts";
import { parseCidr } from "../../base/address.ts";
import { checkedName, nameFor, outsideName } from "../../features/containers/dns-name.ts";
import { Objects } from "../../features/policy/objects/objects.ts";
import { objectsIn } from "../../features/policy/objects/shared-values.ts";
import { trustedNamesOf } from "../../features/policy/objects/trusted-names.ts";
import { type PublishedService, readPorts } from "../../features/publish/ports.ts";
import { destinationsOverlap } from "../../features/subnet-routes/destinations.ts";
import { similarWord } from "../similar-word.ts";
import type { ReadFile } from "./read.ts";
import type { Host, Port } from "./schema.ts";

export interface MeshState extends SettingsView {
  /** All hosts of the mesh, including those that were ejected. */
  readonly members: readonly MemberView[];
  /**
   * The settings that other hosts report, by public key, or null for a host that did not answer. Empty except on an
   * admin.
   */
  readonly others: ReadonlyMap<string, HostSettings | null>;
}

export const sameName = (a: string, b: string) => a.toLowerCase() === b.toLowerCase();
export const activeMembers = (mesh: MeshState) => mesh.members.filter(({ state }) => state !== "removed");
export const memberWith = (mesh: MeshState, key: string | null) => mesh.members.find((member) => member.key === key);
export const isOnAdmin = (mesh: MeshState) => memberWith(mesh, mesh.self)?.state === "admin";

/** Finds a host's entry in the mesh file. Host names are compared case-insensitively. */
export function hostIn(file: ReadFile, name: string): readonly [name: string, host: Host] | undefined {
  return Object.entries(file.hosts).find(([given]) => sameName(given, name));
}

export type MemberMatch =
  | { readonly member: MemberView; readonly isTrusted: boolean }
  /** `reason` is a complete clause that can follow "because". It may end with a remedy. */
  | { readonly member: undefined; readonly reason: string };

/**
 * Finds the member that a host name in the file refers to. Any invited host can take a free name, so a name alone
 * proves nothing. A member counts as trusted if the file has its key, if `--trust` has stored its key, or if it is an
 * admin, which only the recovery phrase can make it.
 */
export function findMember(file: ReadFile, mesh: MeshState, name: string): MemberMatch {
  const key = hostIn(file, name)?.[1].key;
  const withKey = activeMembers(mesh).find((member) => member.key === key);
  if (withKey !== undefined && sameName(withKey.name, name)) return { member: withKey, isTrusted: true };
  if (withKey !== undefined)
    return {
      member: undefined,
      reason: `the key listed for ${name} belongs to host ${withKey.name}. Correct the file, or run weave host rename`,
    };
  const [member, ...namesakes] = activeMembers(mesh).filter((candidate) => sameName(candidate.name, name));
  if (member === undefined) return { member, reason: unknownHostReason(file, mesh, name) };
  if (namesakes.length > 0)
    return {
      member: undefined,
      reason: `several hosts are named ${name}. Run weave host rename, or add the host's key to the file`,
    };
  return { member, isTrusted: hasTrustedKey(mesh, member) || member.state === "admin" };
}

/**
 * A file may name a host that joins later, so an unknown name is not an error. Members that have an entry of their own
 * are never suggested: in a file with web1 and web2, web3 is the next host and not a typo.
 */
function unknownHostReason(file: ReadFile, mesh: MeshState, name: string): string {
  const unlisted = activeMembers(mesh).filter((member) => hostIn(file, member.name) === undefined);
  const similar = similarWord(
    name.toLowerCase(),
    unlisted.map((member) => member.name.toLowerCase()),
  );
  return `no host named "${name}" has joined yet${similar === undefined ? "" : `; did you mean "${similar}"?`}`;
}

/** Whether `weave apply --trust` has stored the member's key with its present name. */
export function hasTrustedKey(mesh: MeshState, { key, name }: MemberView): boolean {
  return mesh.trusted.some((entry) => entry.key === key && sameName(entry.name, name) && !entry.implied);
}

/** Whether the member needs an approval before policies give access to its name. */
export function lacksApproval(mesh: MeshState, { key, name, state, cluster }: MemberView): boolean {
  const isTrusted = mesh.trusted.some((entry) => entry.key === key && sameName(entry.name, name));
  return !isTrusted && state !== "admin" && cluster === null;
}

/** Returns the host names to which a stored policy, or one in a file, gives access. */
export function namesTrustedBy({ id, content }: { readonly id: string; readonly content: unknown }): readonly string[] {
  const objects = new Objects("mesh", () => []);
  objects.replace(objectsIn([[id, Buffer.from(JSON.stringify(content))]]).objects);
  return [...objects.policies.values()].flatMap(trustedNamesOf);
}

/**
 * Qualifies a DNS name: `printer` becomes `printer.weave.internal`. A name outside the mesh's domain stays as it is.
 * @throws NAME_INVALID
 */
export function wholeName(text: string, { domain }: MeshState): string {
  return outsideName(text, domain) ?? checkedName(text, domain);
}

/** The shortest text for which `wholeName` returns this name. */
export function shortName(whole: string, { domain }: MeshState): string {
  const short = whole.endsWith(`.${domain}`) ? whole.slice(0, -domain.length - 1) : whole;
  return short.replace(/^\*\./, "").includes(".") ? whole : short;
}

/**
 * Whether a route's destination overlaps the mesh's range. The host does not announce such a route. Its entry stands
 * only for an admin's approval that the host's containers may act as routers for that subnet.
 */
export function overlapsRange(destination: string, mesh: MeshState): boolean {
  const network = parseCidr(destination);
  const range = parseCidr(mesh.range);
  return network !== undefined && range !== undefined && destinationsOverlap(network, range);
}

/** Returns the container, network and ports to which a published port leads, with the name as the router stores it. */
export function serviceOf({ container, network, ports }: Port, { domain }: MeshState): PublishedService {
  return { network, name: nameFor(container, domain).slice(0, -domain.length - 1), ports: ports.ports };
}

/** Parses the id of a published port's approval, which has the form `NETWORK/CONTAINER/PORTS`. */
export function serviceIn(id: string): PublishedService | undefined {
  const [network = "", name = "", ...rest] = id.split("/");
  const ports = readPorts(rest.join("/"))?.ports;
  return ports && { network, name, ports };
}
