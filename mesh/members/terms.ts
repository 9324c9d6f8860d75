/**
 * The terms on which a host is a member (mesh/members/README.md#terms-of-membership). An invitation sets them, an admin
 * may change them (mesh/members/README.md#demoting-a-server), and every other record that an admin signs about the host
 * repeats them. The host itself signs none of this.
 */

import * as v from "valibot";
import { featureLevel, firstLevel } from "../../api/feature-level.ts";
import type { NetworksView } from "../../api/members.ts";
import { type Cidr, formatCidr, networkOf } from "../../base/address.ts";
import { toHex } from "../../base/bytes.ts";
import { members as wire } from "../../base/generated/members.js";
import { maxOf, minOf } from "../../base/lists.ts";
import { anyBytes, numberIn, printableUpTo, unlessDefault } from "../../base/wire-fields.ts";

/** A network that a host may use, as the admin knew the network at the time of the grant. */
export interface GrantedNetwork {
  readonly name: string;
  readonly number: number;
  /** The subnet from which the host may get addresses in this network. */
  readonly subnet: Cidr;
}

export interface Terms {
  /** The networks to which the host is confined. Undefined if it may use all networks. */
  readonly networks: readonly GrantedNetwork[] | undefined;
  /** An admin ejects the host after it has been absent for this time. Undefined if the host is permanent. */
  readonly ephemeralSeconds: number | undefined;
  /** The Kubernetes cluster of which the host is a dedicated node, if any. The cluster's token may eject the host. */
  readonly cluster?: string | undefined;
  /** Present if a newer release wrote terms that this one cannot enforce. They are signed again as they are. */
  readonly unknown?: UnknownTerms | undefined;
}

interface UnknownTerms {
  /** The field `level`, as it was signed. */
  readonly level: number;
  /** The encoded protobuf fields that this release does not know. */
  readonly fields: Uint8Array;
}

export const noTerms: Terms = { networks: undefined, ephemeralSeconds: undefined };

/** The limit on encoded terms. A host presents its record in each handshake, whose size is limited (mesh/wire.ts). */
const termsBytesMax = 512;
const nameBytesMax = 128;

/** Terms whose networks may not exist yet, as in a mesh file. */
type NamedTerms = Omit<Terms, "networks"> & { readonly networks: readonly { readonly name: string }[] | undefined };

/**
 * The terms that releases after the first have added, each with the level that added it
 * (docs/design/compatibility.md#feature-levels).
 */
const addedTerms: readonly { readonly level: number; isUsedBy(terms: NamedTerms): boolean }[] = [];

/** Returns the lowest feature level at which a host can enforce the terms that this release knows. */
export function levelOfTerms(terms: NamedTerms): number {
  return maxOf(
    addedTerms.flatMap((added) => (added.isUsedBy(terms) ? added.level : [])),
    firstLevel,
  );
}

/** Returns the terms that this host enforces. An unknown term may forbid anything, so its host gets no network. */
export function enforceable(signed: Terms): Terms {
  return signed.unknown === undefined ? signed : { ...signed, networks: [] };
}

/** Combines the terms that several admins signed, so that the host gets only the rights that all of them grant. */
export function strictestOf(all: readonly Terms[]): Terms {
  const known = all.reduce(stricter, noTerms);
  const byText = new Map(
    all.flatMap(({ unknown }) => (unknown ? [[`${unknown.level} ${toHex(unknown.fields)}`, unknown]] : [])),
  );
  if (byText.size === 0) return known;
  // Sorted, so that all hosts choose the same whatever the order of the records.
  const terms = { ...known, unknown: byText.get([...byText.keys()].toSorted()[0] as string) };
  // Unknown terms cannot be combined with each other. No network at all is at least as strict as each of them.
  return byText.size === 1 && fitsRecord(terms) ? terms : { ...terms, networks: [] };
}

function stricter(a: Terms, b: Terms): Terms {
  if (a === noTerms) return b;
  const times = [a.ephemeralSeconds, b.ephemeralSeconds].filter((seconds) => seconds !== undefined);
  const isInB = (network: GrantedNetwork) => b.networks?.some((granted) => isSameNetwork(network, granted)) ?? true;
  return {
    networks: a.networks?.filter(isInB) ?? b.networks,
    ephemeralSeconds: times.length > 0 ? minOf(times) : undefined,
    // Sorted, so that all hosts choose the same name whatever the order of the records.
    cluster: [a, b].flatMap(({ cluster }) => cluster ?? []).toSorted()[0],
  };
}

export function isSameNetwork(a: Omit<GrantedNetwork, "number">, b: Omit<GrantedNetwork, "number">): boolean {
  return a.name === b.name && a.subnet.address === b.subnet.address && a.subnet.prefixLength === b.subnet.prefixLength;
}

/** Whether a host's `networks` include the network with this number. Undefined `networks` allow every network. */
export function grantsNetwork(networks: Terms["networks"], network: number): boolean {
  return networks?.some(({ number }) => number === network) ?? true;
}

/** Whether a confined host's `networks` include this name. Its number is not enough, because names can share one. */
export function grantsName(networks: readonly GrantedNetwork[], name: string): boolean {
  return networks.some((granted) => granted.name === name);
}

/** Whether a confined host may declare the network: its name and its subnet must be those of a grant. */
export function grantsDeclaration(
  networks: readonly GrantedNetwork[],
  network: Omit<GrantedNetwork, "number">,
): boolean {
  return networks.some((granted) => isSameNetwork(network, granted));
}

export function grantsDefaultNetwork(networks: Terms["networks"]): boolean {
  return grantsNetwork(networks, 0);
}

/**
 * Converts granted networks for the API. Network 0 is always shown as `weave`: the number decides which network a grant
 * opens, so a grant of the default network must not hide behind another name.
 */
export function networksView(networks: Terms["networks"]): NetworksView {
  const view = ({ name, number, subnet }: GrantedNetwork) =>
    number === 0 ? { name: "weave", subnet: null } : { name, subnet: formatCidr(subnet) };
  return networks?.map(view) ?? null;
}

/** Whether the text is a valid cluster name: a DNS label in lower case, like the name of a Kubernetes namespace. */
export function isClusterName(text: string): boolean {
  return /^[a-z\d]([a-z\d-]{0,61}[a-z\d])?$/.test(text);
}

/** Whether a record has room for the terms. */
export function fitsRecord(terms: Terms): boolean {
  return wire.Terms.encode(termsOut(terms) ?? {}).finish().length <= termsBytesMax;
}

/** Converts terms to their protobuf fields. Returns null if no term is set, so that nothing is encoded. */
export function termsOut(terms: Terms): wire.Terms.$Properties | null {
  const { networks, ephemeralSeconds, cluster, unknown } = terms;
  const level = unknown?.level ?? levelOfTerms(terms);
  if ([networks, ephemeralSeconds, cluster, unknown].every((term) => term === undefined)) return null;
  return {
    confined: networks !== undefined,
    networks: (networks ?? []).map(({ name, number, subnet }) => ({ name, number, ...subnet })),
    ephemeralSeconds: ephemeralSeconds ?? 0,
    ...(cluster !== undefined && { cluster }),
    level: level === firstLevel ? 0 : level,
    $unknowns: unknown ? [unknown.fields] : [],
  };
}

const grantedNetwork = v.pipe(
  v.object({
    name: printableUpTo(nameBytesMax),
    number: numberIn(0, 0xffff),
    address: v.number(),
    prefixLength: numberIn(0, 32),
  }),
  v.check((subnet) => networkOf(subnet) === subnet.address),
  v.transform(({ name, number, ...subnet }) => ({ name, number, subnet })),
);
const givenTerms = v.pipe(
  v.object({
    confined: v.boolean(),
    networks: v.array(grantedNetwork),
    ephemeralSeconds: unlessDefault(v.number()),
    cluster: unlessDefault(v.pipe(v.string(), v.check(isClusterName))),
    level: v.number(),
    $unknowns: v.optional(v.array(anyBytes), []),
  }),
  v.transform(
    ({ confined, networks, ephemeralSeconds, cluster, level, $unknowns }): Terms => ({
      networks: confined ? networks : undefined,
      ephemeralSeconds,
      cluster,
      ...((level > featureLevel || $unknowns.length > 0) && {
        unknown: { level, fields: Uint8Array.from($unknowns.flatMap((field) => [...field])) },
      }),
    }),
  ),
  v.check(fitsRecord),
);
/** Reads the terms in a statement that was decoded with its unknown fields. */
export const termsField = v.pipe(
  v.nullable(givenTerms),
  v.transform((terms) => terms ?? noTerms),
);
