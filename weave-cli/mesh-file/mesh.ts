/** The present state of the mesh as one host sees it, and which member a name in a mesh file means (decision 0182). Pure. */
import type { MemberView } from "../../api/members.ts";
import type { HostSettings, SettingsView } from "../../api/mesh-file.ts";
import { parseCidr } from "../../base/address.ts";
import { checkedName, nameFor, outsideName } from "../../features/containers/dns-name.ts";
import { readPorts, type Service } from "../../features/publish/ports.ts";
import { overlap } from "../../features/subnet-routes/destinations.ts";
import type { ReadFile } from "./read.ts";
import type { Host, Port } from "./schema.ts";

export interface Mesh extends SettingsView {
  /** Also ejected hosts. */
  readonly members: readonly MemberView[];
  /** The settings that other hosts claim to have, by key. Only an admin has them. Null: the host did not answer. */
  readonly others: ReadonlyMap<string, HostSettings | null>;
}

export const sameName = (a: string, b: string) => a.toLowerCase() === b.toLowerCase();
export const activeMembers = (mesh: Mesh) => mesh.members.filter(({ state }) => state !== "ejected");
export const memberWith = (mesh: Mesh, key: string | null) => mesh.members.find((member) => member.key === key);
export const isOnAdmin = (mesh: Mesh) => memberWith(mesh, mesh.self)?.state === "admin";

/** Names of hosts are compared without case. */
export function hostIn(file: ReadFile, name: string): readonly [name: string, host: Host] | undefined {
  return Object.entries(file.hosts).find(([given]) => sameName(given, name));
}

export type Identity =
  | { readonly member: MemberView; readonly isAccepted: boolean }
  /** `reason` completes the sentence "waits until ...". */
  | { readonly member: undefined; readonly reason: string };

/** Any invited host can take a free name, so a name alone proves nothing. Only the recovery phrase makes an admin. */
export function identityOf(file: ReadFile, mesh: Mesh, name: string): Identity {
  const key = hostIn(file, name)?.[1].key;
  const withKey = activeMembers(mesh).find((member) => member.key === key);
  if (withKey !== undefined && sameName(withKey.name, name)) return { member: withKey, isAccepted: true };
  if (withKey !== undefined)
    return {
      member: undefined,
      reason: `the host with the key of ${name} has that name. It is called ${withKey.name}: run weave host rename, or correct the file`,
    };
  const [member, ...namesakes] = activeMembers(mesh).filter((candidate) => sameName(candidate.name, name));
  if (member === undefined) return { member, reason: `a host joins as ${name}` };
  if (namesakes.length > 0)
    return { member: undefined, reason: `only one host is called ${name}. Run weave host rename, or give its key` };
  return { member, isAccepted: hasAcceptance(mesh, member) || member.state === "admin" };
}

/** Whether `weave apply --accept` has stored the member's key with its present name. */
export function hasAcceptance(mesh: Mesh, { key, name }: MemberView): boolean {
  return mesh.accepted.some((accepted) => accepted.key === key && sameName(accepted.name, name));
}

/** `printer` becomes `printer.weave.internal`, and a name outside the domain stays. @throws NAME_INVALID */
export function wholeName(text: string, { domain }: Mesh): string {
  return outsideName(text, domain) ?? checkedName(text, domain);
}

/** The shortest text for which `wholeName` returns this name. */
export function shortName(whole: string, { domain }: Mesh): string {
  const short = whole.endsWith(`.${domain}`) ? whole.slice(0, -domain.length - 1) : whole;
  return short.replace(/^\*\./, "").includes(".") ? whole : short;
}

/** A route within the mesh's range is only an approval: the host's containers route for it, and the host announces nothing. */
export function overlapsRange(destination: string, mesh: Mesh): boolean {
  const [network, range] = [parseCidr(destination), parseCidr(mesh.range)];
  return network !== undefined && range !== undefined && overlap(network, range);
}

/** With the container's name as the router stores it. */
export function serviceOf({ container, network, ports }: Port, { domain }: Mesh): Service {
  return { network, name: nameFor(container, domain).slice(0, -domain.length - 1), ports: ports.ports };
}

/** Reads the id of a published port's approval. */
export function serviceIn(id: string): Service | undefined {
  const [network = "", name = "", ...rest] = id.split("/");
  const ports = readPorts(rest.join("/"))?.ports;
  return ports && { network, name, ports };
}
