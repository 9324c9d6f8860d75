/**
 * Reads a NetworkPolicy (networking.k8s.io/v1), with the checks of the API server (Kubernetes,
 * pkg/apis/networking/validation). An invalid field never allows anything: without `tolerate` the whole policy is refused; with it
 * the rule, peer or port allows nothing, and the others apply.
 */
import * as v from "valibot";
import type { PolicyObject } from "../../../api/policy-types.ts";
import type { IpRange } from "../../../base/ip.ts";
import { fieldsOf, listOf, oneOf, onlyFieldsOf, type Report, raise, read, readOr } from "../../../base/json-schema.ts";
import { Block, LabelSelector, NamespaceName, ObjectName, PortName, PortNumber } from "./fields.ts";
import { blockPeerOf, type Direction, type Policy, podPeerOf, portMax, protocols, type Rule } from "./policy.ts";
import { selectorOf } from "./selector.ts";

const IpBlock = v.pipe(
  onlyFieldsOf({ cidr: Block, except: listOf(Block) }),
  v.check(
    ({ cidr, except }) => except.every((part) => isPart(part, cidr)),
    "except must have smaller blocks inside cidr",
  ),
  v.transform(({ cidr, except }) => blockPeerOf(cidr, except)),
);

const AnySelector = v.optional(LabelSelector);
const Peer = v.pipe(
  onlyFieldsOf({ podSelector: AnySelector, namespaceSelector: AnySelector, ipBlock: v.optional(IpBlock) }),
  v.check(
    ({ podSelector, namespaceSelector, ipBlock }) => !ipBlock !== !(podSelector ?? namespaceSelector),
    "must have either ipBlock, or podSelector and namespaceSelector or one of them",
  ),
);

const NumberOrName = v.union([PortNumber, PortName], `a number from 1 to ${portMax}, or a port's name`);
const Port = v.pipe(
  onlyFieldsOf({
    protocol: v.optional(oneOf(...protocols), "TCP"),
    port: v.optional(NumberOrName),
    endPort: v.optional(PortNumber),
  }),
  v.check(
    ({ port, endPort }) => endPort === undefined || (typeof port === "number" && port <= endPort),
    "endPort needs a number in port that is not greater",
  ),
  v.transform(({ protocol, port, endPort }) => ({
    protocol,
    port: typeof port === "string" ? port : { first: port ?? 0, last: endPort ?? port ?? portMax },
  })),
);

/** Each of them is read on its own. */
const parts = listOf(v.unknown());
const Rules = {
  ingress: onlyFieldsOf({ from: parts, ports: parts }),
  egress: onlyFieldsOf({ to: parts, ports: parts }),
};
const specFields = {
  podSelector: v.optional(LabelSelector, {}),
  policyTypes: listOf(oneOf("Ingress", "Egress")),
  ingress: parts,
  egress: parts,
};

/** `tolerate` is called for each invalid part, which then allows nothing. @throws FIELD_INVALID */
export function readPolicy({ metadata, spec: given }: PolicyObject, tolerate: Report = raise): Policy {
  const { namespace, name } = read(fieldsOf({ namespace: NamespaceName, name: ObjectName }), metadata, "metadata");
  const id = `${namespace}/${name}`;
  const { podSelector, policyTypes: types, ...spec } = read(fieldsOf(specFields), given, "spec");
  const isUnderstood = readOr(tolerate, onlyFieldsOf(specFields), given, "spec") !== undefined;

  const ruleOf = (direction: Direction, value: unknown, at: number): Rule | [] => {
    const where = `spec.${direction}[${at}]`;
    const rule = readOr(tolerate, Rules[direction], value, where);
    if (rule === undefined) return [];
    /** Undefined, which allows all, only where nothing was written. */
    const each = <Part>(schema: v.GenericSchema<unknown, Part>, field: string, all: readonly unknown[]) =>
      all.length === 0
        ? undefined
        : all.flatMap((one, n) => readOr(tolerate, schema, one, `${where}.${field}[${n}]`) ?? []);
    const peers = ("from" in rule ? each(Peer, "from", rule.from) : each(Peer, "to", rule.to))?.map(
      (peer) => peer.ipBlock ?? podPeerOf(peer.namespaceSelector ?? namespace, peer.podSelector ?? selectorOf({})),
    );
    const ports = each(Port, "ports", rule.ports);
    return isUnderstood
      ? { id: `${id} ${direction} ${at + 1}`, tier: "NetworkPolicy", action: "Accept", peers, ports }
      : [];
  };
  // Both, so that a mistake is found in the direction too that does not count.
  const ingress = spec.ingress.flatMap((rule, at) => ruleOf("ingress", rule, at));
  const egress = spec.egress.flatMap((rule, at) => ruleOf("egress", rule, at));
  const hasEgress = types.length === 0 ? spec.egress.length > 0 : types.includes("Egress");
  return {
    id,
    tier: "NetworkPolicy",
    priority: 0,
    subjects: podPeerOf(namespace, podSelector),
    ingress: types.length === 0 || types.includes("Ingress") ? ingress : undefined,
    egress: hasEgress ? egress : undefined,
  };
}

function isPart(part: IpRange, { family, first, last }: IpRange): boolean {
  return part.family === family && part.first >= first && part.last <= last && part.last - part.first < last - first;
}
