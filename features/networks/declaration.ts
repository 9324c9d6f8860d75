/**
 * The shared value `KEY/networks`: the networks that a host created or used, and the declarations of other hosts that it removed.
 * Any member writes one, so the reader makes new objects with known fields and limits. A bad entry costs only that entry.
 */
import { type Cidr, formatCidr, parseCidr } from "../../base/address.ts";
import { isFields, jsonIn } from "../../base/fields.ts";
import { defaultNetworkName, isNetworkName, prefixLengthMax } from "./network.ts";

export interface Declaration {
  /** Random, 8 hex digits. A removal names it, so a network that is created again is not removed again. */
  readonly id: string;
  readonly name: string;
  readonly subnet: Cidr;
  /** The host has containers or other ports on the network. */
  readonly used: boolean;
}

export interface HostDeclarations {
  readonly networks: readonly Declaration[];
  /** Ids of declarations. */
  readonly removed: readonly string[];
}

/** Of one host. With both at their limit, the value is still small enough to share. */
export const declarationsMax = 256;
export const removalsMax = 4_096;

export const noDeclarations: HostDeclarations = { networks: [], removed: [] };

/** Never throws. */
export function readDeclarations(value: Uint8Array | undefined): HostDeclarations {
  const { networks, removed } = fieldsOf(value);
  const valid = firstOf(networks, declarationsMax).flatMap((one) => readDeclaration(one) ?? []);
  return {
    networks: [...new Map(valid.map((one) => [one.name, one])).values()],
    removed: firstOf(removed, removalsMax).filter(isId),
  };
}

/** Undefined if there is nothing to declare. */
export function writeDeclarations({ networks, removed }: HostDeclarations): Uint8Array | undefined {
  if (networks.length + removed.length === 0) return undefined;
  const written = networks.map(({ id, name, subnet, used }) => ({ id, name, subnet: formatCidr(subnet), used }));
  return Buffer.from(JSON.stringify({ networks: written, removed }));
}

function fieldsOf(value: Uint8Array | undefined): { readonly networks?: unknown; readonly removed?: unknown } {
  const parsed = jsonIn(value);
  return isFields(parsed) ? parsed : {};
}

function firstOf(list: unknown, count: number): readonly unknown[] {
  return Array.isArray(list) ? list.slice(0, count) : [];
}

function readDeclaration(entry: unknown): Declaration | undefined {
  if (!isFields(entry)) return undefined;
  const { id, name, subnet: text, used } = entry;
  if (!isId(id) || typeof name !== "string" || !isNetworkName(name) || name === defaultNetworkName) return undefined;
  const subnet = typeof text === "string" ? parseCidr(text) : undefined;
  if (subnet === undefined || subnet.prefixLength > prefixLengthMax) return undefined;
  return { id, name, subnet, used: used === true };
}

function isId(value: unknown): value is string {
  return typeof value === "string" && /^[0-9a-f]{8}$/.test(value);
}
