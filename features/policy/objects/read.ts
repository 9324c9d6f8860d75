/**
 * Reads a NetworkPolicy (networking.k8s.io/v1), with the checks of the API server (Kubernetes,
 * pkg/apis/networking/validation). An invalid field never allows anything. By default the whole policy is refused. If
 * the caller passes `tolerate`, the invalid rule, peer or port allows nothing, and the others apply.
 */
import * as v from "valibot";
import type { PolicyObject } from "../../../api/policy-types.ts";
import type { IpRange } from "../../../base/ip.ts";
import { type ReportInvalid, raise, read, readOr } from "../../../base/json/read.ts";
import { fieldsOf, oneOf, onlyFieldsOf, optionalListOf } from "../../../base/json/schema.ts";
import { IpBlockSchema, LabelSelectorSchema, NamespaceName, ObjectName, PortName, PortNumber } from "./fields.ts";
import { blockPeerOf, type Direction, type Policy, type PolicyRule, podPeerOf, portMax, protocols } from "./policy.ts";
import { selectorOf } from "./selector.ts";

const IpBlock = v.pipe(
  onlyFieldsOf({ cidr: IpBlockSchema, except: optionalListOf(IpBlockSchema) }),
  v.check(
    ({ cidr, except }) => except.every((part) => isPart(part, cidr)),
    'each block in "except" must be a smaller range within "cidr"',
  ),
  v.transform(({ cidr, except }) => blockPeerOf(cidr, except)),
);

const AnySelector = v.optional(LabelSelectorSchema);
const Peer = v.pipe(
  onlyFieldsOf({ podSelector: AnySelector, namespaceSelector: AnySelector, ipBlock: v.optional(IpBlock) }),
  v.check(
    ({ podSelector, namespaceSelector, ipBlock }) => !ipBlock !== !(podSelector ?? namespaceSelector),
    "must have either ipBlock or selectors (podSelector, namespaceSelector, or both)",
  ),
);

/**
 * A port's number or name. It is not a union of the two schemas, because for a quoted number such as "22" a union would
 * report only that the name is invalid.
 */
const NumberOrName = v.custom<number | string>(
  (port) => v.is(PortNumber, port) || v.is(PortName, port),
  `a whole number from 1 to ${portMax}, or a port name`,
);
const Port = v.pipe(
  onlyFieldsOf({
    // biome-ignore lint/plugin: The list is a constant.
    protocol: v.optional(oneOf(...protocols), "TCP"),
    port: v.optional(NumberOrName),
    endPort: v.optional(PortNumber),
  }),
  v.check(
    ({ port, endPort }) => endPort === undefined || (typeof port === "number" && port <= endPort),
    "endPort requires a numeric port and must be greater than or equal to that port",
  ),
  v.transform(({ protocol, port, endPort }) => ({
    protocol,
    port: typeof port === "string" ? port : { first: port ?? 0, last: endPort ?? port ?? portMax },
  })),
);

/** A list whose items are validated separately later, so that one invalid item does not invalidate the others. */
const parts = optionalListOf(v.unknown());
const Rules = {
  ingress: onlyFieldsOf({ from: parts, ports: parts }),
  egress: onlyFieldsOf({ to: parts, ports: parts }),
};
const specFields = {
  podSelector: v.optional(LabelSelectorSchema, {}),
  policyTypes: optionalListOf(oneOf("Ingress", "Egress")),
  ingress: parts,
  egress: parts,
};

/** All schemas of a NetworkPolicy, which test/compatibility.test.ts compares with those of the previous release. */
export const networkPolicySchemas = { spec: fieldsOf(specFields), ...Rules, peer: Peer, port: Port };

/**
 * Parses a NetworkPolicy.
 * @param tolerate called for each invalid rule, peer or port, which then allows nothing. The default throws instead
 * @throws FIELD_INVALID
 */
export function readPolicy({ metadata, spec: given }: PolicyObject, tolerate: ReportInvalid = raise): Policy {
  const { namespace, name } = read(fieldsOf({ namespace: NamespaceName, name: ObjectName }), metadata, "metadata");
  const id = `${namespace}/${name}`;
  const { podSelector, policyTypes: types, ...spec } = read(fieldsOf(specFields), given, "spec");
  const isUnderstood = readOr(tolerate, onlyFieldsOf(specFields), given, "spec") !== undefined;

  const ruleOf = (direction: Direction, value: unknown, at: number): PolicyRule | [] => {
    const where = `spec.${direction}[${at}]`;
    const rule = readOr(tolerate, Rules[direction], value, where);
    if (rule === undefined) return [];
    /**
     * Parses a list of peers or ports, and drops invalid items. Only an empty input gives undefined, which allows all.
     */
    const readParts = <Part>(schema: v.GenericSchema<unknown, Part>, field: string, all: readonly unknown[]) =>
      all.length === 0
        ? undefined
        : all.flatMap((part, n) => readOr(tolerate, schema, part, `${where}.${field}[${n}]`) ?? []);
    const peers = ("from" in rule ? readParts(Peer, "from", rule.from) : readParts(Peer, "to", rule.to))?.map(
      (peer) => peer.ipBlock ?? podPeerOf(peer.namespaceSelector ?? namespace, peer.podSelector ?? selectorOf({})),
    );
    const ports = readParts(Port, "ports", rule.ports);
    return isUnderstood
      ? { id: `${id} ${direction} ${at + 1}`, tier: "NetworkPolicy", action: "Accept", peers, ports }
      : [];
  };
  // Parse both directions, so that mistakes are also found in a direction that `policyTypes` does not list.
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
