/** Arbitrary JSON in the shape of specs of policies, of labels and of lists of containers: much of it valid, and wrong in any place. */
import * as fc from "fast-check";

/** Mostly as it should be, else anything, absent or with an unknown field. */
function near<T>(valid: fc.Arbitrary<T>): fc.Arbitrary<unknown> {
  return fc.oneof({ weight: 12, arbitrary: valid }, { weight: 1, arbitrary: fc.jsonValue({ maxDepth: 3 }) });
}

function object(fields: Readonly<Record<string, fc.Arbitrary<unknown>>>): fc.Arbitrary<unknown> {
  const optional = fc.record(fields, { requiredKeys: [] });
  return near(
    fc.oneof(
      { weight: 12, arbitrary: optional },
      { weight: 1, arbitrary: optional.map((one) => ({ ...one, form: [] })) },
    ),
  );
}

const list = (item: fc.Arbitrary<unknown>) => near(fc.array(item, { maxLength: 3 }));
const text = near(fc.constantFrom("app", "web", "example.com/app", "", "a b", "http", "80"));
const port = near(fc.oneof(fc.integer({ min: 0, max: 65_536 }), fc.constantFrom("http", "80")));
const block = near(fc.constantFrom("10.0.0.0/8", "10.1.0.0/16", "fd00::/8", "10.0.0.1", "0.0.0.0/0"));
const labels = near(fc.dictionary(fc.constantFrom("app", "tier", "__proto__", "a b"), text, { maxKeys: 2 }));
const operator = near(fc.constantFrom("In", "NotIn", "Exists", "DoesNotExist"));
const selector = object({
  matchLabels: labels,
  matchExpressions: list(object({ key: text, operator, values: list(text) })),
});
const peer = object({
  podSelector: selector,
  namespaceSelector: selector,
  ipBlock: object({ cidr: block, except: list(block) }),
});
const ports = list(object({ protocol: near(fc.constantFrom("TCP", "UDP", "SCTP")), port, endPort: port }));

export const nearSpec = object({
  podSelector: selector,
  policyTypes: list(fc.constantFrom("Ingress", "Egress")),
  ingress: list(object({ from: list(peer), ports })),
  egress: list(object({ to: list(peer), ports })),
});

const containers = list(
  object({
    id: text,
    namespace: text,
    name: text,
    labels,
    addresses: list(fc.constantFrom("10.32.0.1", "fd00::1", "x")),
  }),
);

export const nearSaid = fc.oneof(nearSpec, labels, containers);
