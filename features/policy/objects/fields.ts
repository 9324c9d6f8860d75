/** Schemas of the fields that all kinds of objects have, with Kubernetes' limits. */
import * as v from "valibot";
import type { LabelExpression } from "../../../api/policy-types.ts";
import {
  mapOf,
  oneOf,
  onlyFieldsOf,
  optionalListOf,
  parsed,
  textThat,
  wholeNumber,
} from "../../../base/json/schema.ts";
import { isLabelKey, isLabelValue, isNamespace, isSubdomain } from "../../../base/labels.ts";
import { parseBlock } from "./ip.ts";
import { portMax } from "./policy.ts";
import { selectorOf } from "./selector.ts";

const matchLabelsMax = 1_000;

export const NamespaceName = textThat(isNamespace, "up to 63 lowercase letters, digits and hyphens, such as shop");
export const ObjectName = textThat(isSubdomain, "up to 253 lowercase letters, digits, hyphens and dots, such as db.v1");
export const IpBlockSchema = parsed(parseBlock, "an address range, such as 10.0.0.0/8");
export const PortNumber = wholeNumber(1, portMax);
/** A port name is an IANA service name (RFC 6335). It must contain a letter, so "80" is not a valid name. */
export const PortName = textThat((text) => /^(?=.{1,15}$)(?=.*[a-z])[a-z0-9]+(-[a-z0-9]+)*$/.test(text), "a port name");

const LabelKey = textThat(isLabelKey, "a label key, such as app or example.com/app");
const LabelValue = textThat(isLabelValue, "a label value of up to 63 letters, digits, hyphens, dots and underscores");

/**
 * An object's labels. Their number is unlimited, as in Kubernetes. With a limit, the owner of a pod or a namespace
 * could add labels until the router refuses the object, and then no Deny rule would match it.
 */
export const LabelMap = mapOf(LabelKey, LabelValue);

const Expression = v.pipe(
  onlyFieldsOf({
    key: LabelKey,
    operator: oneOf("In", "NotIn", "Exists", "DoesNotExist"),
    values: optionalListOf(LabelValue),
  }),
  v.check(
    ({ operator, values }) => values.length > 0 === (operator === "In" || operator === "NotIn"),
    ({ input }) => `${input.operator} ${input.values.length > 0 ? "takes no values" : "requires at least one value"}`,
  ),
);

export const LabelSelectorSchema = v.pipe(
  onlyFieldsOf({
    matchLabels: v.optional(LabelMap, {}),
    matchExpressions: optionalListOf<LabelExpression>(Expression),
  }),
  v.check(
    ({ matchLabels }) => Object.keys(matchLabels).length <= matchLabelsMax,
    `has more than ${matchLabelsMax} labels`,
  ),
  v.transform((given) => selectorOf(given)),
);
