/**
 * Reads a NetworkPolicy (networking.k8s.io/v1), with the checks of the API server (Kubernetes,
 * pkg/apis/networking/validation). Errors name the field. An invalid field never allows anything: without `tolerate`
 * the whole policy is refused; with it the rule, peer or port allows nothing, and the others apply.
 */

import type { PolicyObject } from "../../../api/policy-types.ts";
import type { IpRange } from "../../../base/ip.ts";
import {
  dnsLabelOf,
  dnsSubdomainOf,
  FieldError,
  fieldsOf,
  labelKeyOf,
  labelsOf,
  labelValueOf,
  listOf,
  oneOf,
  wrong,
} from "./fields.ts";
import { parseBlock } from "./ip.ts";
import {
  blockPeerOf,
  type Direction,
  type Peer,
  type Policy,
  type Port,
  podPeerOf,
  portMax,
  protocols,
  type Rule,
} from "./policy.ts";
import { type Selector, selectorOf } from "./selector.ts";

const matchLabelsMax = 1_000;

/** Called for each invalid part, which then allows nothing. */
export type Tolerate = (error: FieldError) => void;

/** @throws FieldError */
export function readPolicy({ metadata: { namespace, name }, spec: value }: PolicyObject, tolerate?: Tolerate): Policy {
  dnsLabelOf(namespace, "metadata.namespace");
  dnsSubdomainOf(name, "metadata.name");
  const id = `${namespace}/${name}`;
  const forgive = forgiving(tolerate);
  let isUnderstood = true;
  const names = ["podSelector", "policyTypes", "ingress", "egress"] as const;
  const spec = fieldsOf(value, "spec", names, (error) => {
    forgive(error);
    isUnderstood = false;
  });
  const given = listOf(spec.policyTypes, "spec.policyTypes");
  const types = given.map((type, at) => oneOf(type, `spec.policyTypes[${at}]`, ["Ingress", "Egress"]));
  const rules = (direction: Direction) => {
    const all = listOf(spec[direction], `spec.${direction}`).flatMap((rule, at) =>
      forgiven(forgive, () => [readRule(rule, { id, namespace, direction, at }, forgive)]),
    );
    return isUnderstood ? all : [];
  };
  // Both, so that a mistake is found in the direction too that does not count.
  const [ingress, egress] = [rules("ingress"), rules("egress")];
  const hasEgress = types.length === 0 ? listOf(spec.egress, "spec.egress").length > 0 : types.includes("Egress");
  return {
    id,
    tier: "NetworkPolicy",
    priority: 0,
    subjects: podPeerOf(namespace, readSelector(spec.podSelector ?? {}, "spec.podSelector")),
    ingress: types.length === 0 || types.includes("Ingress") ? ingress : undefined,
    egress: hasEgress ? egress : undefined,
  };
}

/** Throws, or returns when the error is tolerated. */
type Forgive = (error: unknown) => void;

export function forgiving(tolerate: Tolerate | undefined): Forgive {
  return (error) => {
    if (tolerate === undefined || !(error instanceof FieldError)) throw error;
    tolerate(error);
  };
}

/** Returns `fallback` if `read` throws an error that is tolerated. */
export function forgiven<T>(forgive: Forgive, read: () => readonly T[], fallback: readonly T[] = []): readonly T[] {
  try {
    return read();
  } catch (error) {
    forgive(error);
    return fallback;
  }
}

interface Place {
  readonly id: string;
  readonly namespace: string;
  readonly direction: Direction;
  readonly at: number;
}

function readRule(value: unknown, { id, namespace, direction, at }: Place, forgive: Forgive): Rule {
  const where = `spec.${direction}[${at}]`;
  const end = direction === "ingress" ? "from" : "to";
  const rule = fieldsOf(value, where, [end, "ports"]);
  /** Undefined, which allows all, only where nothing was written. */
  const partsOf = <T>(name: typeof end | "ports", read: (one: unknown, where: string) => T) => {
    const parts = listOf(rule[name], `${where}.${name}`);
    if (parts.length === 0) return undefined;
    return parts.flatMap((one, n) => forgiven(forgive, () => [read(one, `${where}.${name}[${n}]`)]));
  };
  return {
    id: `${id} ${direction} ${at + 1}`,
    tier: "NetworkPolicy",
    action: "Accept",
    peers: partsOf(end, (peer, place) => readPeer(peer, namespace, place)),
    ports: partsOf("ports", readPort),
  };
}

function readPeer(value: unknown, namespace: string, where: string): Peer {
  const { podSelector, namespaceSelector, ipBlock } = fieldsOf(value, where, [
    "podSelector",
    "namespaceSelector",
    "ipBlock",
  ]);
  const isOfPods = podSelector !== undefined || namespaceSelector !== undefined;
  if (ipBlock !== undefined && isOfPods)
    throw new FieldError(where, "ipBlock excludes podSelector and namespaceSelector");
  if (ipBlock !== undefined) return readBlock(ipBlock, `${where}.ipBlock`);
  if (!isOfPods) throw new FieldError(where, "must have podSelector, namespaceSelector or ipBlock");
  const pods = readSelector(podSelector ?? {}, `${where}.podSelector`);
  const namespaces =
    namespaceSelector === undefined ? namespace : readSelector(namespaceSelector, `${where}.namespaceSelector`);
  return podPeerOf(namespaces, pods);
}

function readBlock(value: unknown, where: string): Peer {
  const fields = fieldsOf(value, where, ["cidr", "except"]);
  const block = cidrOf(fields.cidr, `${where}.cidr`);
  const except = listOf(fields.except, `${where}.except`).map((text, n) => {
    const part = cidrOf(text, `${where}.except[${n}]`);
    if (isPart(part, block)) return part;
    throw wrong(`${where}.except[${n}]`, text, "a smaller block inside cidr");
  });
  return blockPeerOf(block, except);
}

function isPart(part: IpRange, { family, first, last }: IpRange): boolean {
  return part.family === family && part.first >= first && part.last <= last && part.last - part.first < last - first;
}

export function cidrOf(value: unknown, where: string): IpRange {
  const block = typeof value === "string" ? parseBlock(value) : undefined;
  if (block === undefined) throw wrong(where, value, "a block of addresses, such as 10.0.0.0/8");
  return block;
}

function readPort(value: unknown, where: string): Port {
  const { protocol: given = "TCP", port, endPort } = fieldsOf(value, where, ["protocol", "port", "endPort"]);
  const protocol = oneOf(given, `${where}.protocol`, protocols);
  if (endPort !== undefined && typeof port !== "number")
    throw new FieldError(`${where}.endPort`, "needs a port number in port");
  if (port === undefined) return { protocol, port: { first: 0, last: portMax } };
  if (typeof port === "string" && isPortName(port)) return { protocol, port };
  if (!isPort(port)) throw wrong(`${where}.port`, port, `a number from 1 to ${portMax}, or a port's name`);
  const last = endPort ?? port;
  if (isPort(last) && last >= port) return { protocol, port: { first: port, last } };
  throw wrong(`${where}.endPort`, last, `a number from ${port} to ${portMax}`);
}

/** An IANA service name (RFC 6335), which has a letter: "80" is not one. */
export function isPortName(text: string): boolean {
  return /^(?=.{1,15}$)(?=.*[a-z])[a-z0-9]+(-[a-z0-9]+)*$/.test(text);
}

export function isPort(value: unknown): value is number {
  return Number.isInteger(value) && (value as number) >= 1 && (value as number) <= portMax;
}

export function readSelector(value: unknown, where: string): Selector {
  const { matchLabels = {}, matchExpressions } = fieldsOf(value, where, ["matchLabels", "matchExpressions"]);
  const expressions = listOf(matchExpressions, `${where}.matchExpressions`).map((expression, at) => {
    const of = `${where}.matchExpressions[${at}]`;
    const fields = fieldsOf(expression, of, ["key", "operator", "values"]);
    const operator = oneOf(fields.operator, `${of}.operator`, ["In", "NotIn", "Exists", "DoesNotExist"]);
    const values = listOf(fields.values, `${of}.values`).map((text, n) => labelValueOf(text, `${of}.values[${n}]`));
    if (values.length > 0 !== (operator === "In" || operator === "NotIn"))
      throw new FieldError(
        `${of}.values`,
        `${operator} ${values.length > 0 ? "takes no values" : "needs at least one value"}`,
      );
    return { key: labelKeyOf(fields.key, `${of}.key`), operator, values };
  });
  return selectorOf({
    matchLabels: labelsOf(matchLabels, `${where}.matchLabels`, matchLabelsMax),
    matchExpressions: expressions,
  });
}
