/**
 * The judge's reading of NetworkPolicy, sentence by sentence. In namespace `shop` are `web` and `db`, in `bank` is
 * `till`, which has the same label as `web`; `out` is not a pod.
 */
import { describe, expect, it } from "vitest";
import type { LabelExpression, PolicyObject, PolicyObjects, PolicySpec, Protocol } from "../../api/policy-types.ts";
import { isAllowed } from "./judge.ts";

const cluster: Omit<PolicyObjects, "policies"> = {
  namespaces: [
    { name: "shop", labels: { team: "sales" } },
    { name: "bank", labels: { team: "money", audited: "" } },
  ],
  pods: [
    {
      namespace: "shop",
      name: "web",
      uid: "1",
      labels: { app: "web", tier: "front" },
      addresses: ["10.0.0.1", "fd00::1"],
      ports: [
        { name: "main", protocol: "TCP", port: 80 },
        { name: "dns", protocol: "UDP", port: 53 },
      ],
    },
    {
      namespace: "shop",
      name: "db",
      uid: "2",
      labels: { app: "db" },
      addresses: ["10.0.0.2"],
      ports: [{ name: "main", protocol: "TCP", port: 5432 }],
    },
    {
      namespace: "bank",
      name: "till",
      uid: "3",
      labels: { app: "web" },
      addresses: ["10.0.1.1", "fd00::1:1"],
      ports: [],
    },
  ],
};
const addresses: Readonly<Record<string, string>> = {
  web: "10.0.0.1",
  db: "10.0.0.2",
  till: "10.0.1.1",
  out: "192.0.2.1",
};

/** A policy in namespace `shop`. */
function policy(spec: PolicySpec): PolicyObject {
  return { metadata: { namespace: "shop", name: "example" }, spec };
}

/** `web db 80` or `web db 53/UDP`, by name or address. */
function judged(policies: readonly PolicyObject[], probe: string): boolean {
  const [from = "", to = "", service = ""] = probe.split(" ");
  const [port, protocol = "TCP"] = service.split("/");
  return isAllowed(
    { ...cluster, policies },
    {
      from: addresses[from] ?? from,
      to: addresses[to] ?? to,
      protocol: protocol as Protocol,
      port: Number(port),
    },
  );
}

const db = { matchLabels: { app: "db" } };
const web = { matchLabels: { app: "web" } };
/** `db` accepts the pods of its namespace that match these expressions. */
const fromPodsWith = (...matchExpressions: LabelExpression[]) =>
  policy({ podSelector: db, ingress: [{ from: [{ podSelector: { matchExpressions } }] }] });

interface Example {
  readonly says: string;
  readonly policies: readonly PolicyObject[];
  readonly allowed?: readonly string[];
  readonly forbidden?: readonly string[];
}

const examples: readonly Example[] = [
  {
    says: "without policies all may connect to all",
    policies: [],
    allowed: ["web db 80", "till db 1/SCTP", "out web 80", "web out 53/UDP"],
  },
  {
    says: "a policy without rules isolates the pods that it selects, and no others",
    policies: [policy({ podSelector: db })],
    allowed: ["db web 80", "db till 80", "db out 80", "web till 80"],
    forbidden: ["web db 80", "till db 80", "out db 80"],
  },
  {
    says: "an empty selector, or none, is every pod of the policy's namespace",
    policies: [policy({ podSelector: {} })],
    allowed: ["web till 80"],
    forbidden: ["till web 80", "till db 80"],
  },
  { says: "an absent selector selects like an empty one", policies: [policy({})], forbidden: ["web db 80"] },
  {
    says: "a pod never cuts itself off from itself",
    policies: [policy({ policyTypes: ["Ingress", "Egress"] })],
    allowed: ["web web 80", "fd00::1 fd00::1 80"],
    forbidden: ["db web 80"],
  },
  {
    says: "policies add up",
    policies: [
      policy({ podSelector: db }),
      policy({ podSelector: db, ingress: [{ from: [{ podSelector: web }] }] }),
      policy({ podSelector: db, ingress: [{ from: [{ ipBlock: { cidr: "192.0.2.0/24" } }] }] }),
    ],
    allowed: ["web db 80", "out db 80"],
    forbidden: ["till db 80"],
  },
  {
    says: "both ends must agree",
    policies: [
      policy({ podSelector: web, policyTypes: ["Egress"], egress: [{ ports: [{ port: 80 }, { port: 81 }] }] }),
      policy({ podSelector: db, ingress: [{ ports: [{ port: 81 }, { port: 82 }] }] }),
    ],
    allowed: ["web db 81", "web till 80", "till db 82"],
    forbidden: ["web db 80", "web db 82"],
  },
  {
    says: "without types a policy is about ingress, whatever rules it has",
    policies: [policy({ podSelector: db, egress: [{}] })],
    allowed: ["db web 80"],
    forbidden: ["web db 80"],
  },
  {
    says: "without types it is about egress when there is an egress rule",
    policies: [policy({ podSelector: db, policyTypes: [], egress: [{ ports: [{ port: 80 }] }] })],
    allowed: ["db web 80"],
    forbidden: ["db web 81"],
  },
  {
    says: "an empty list of egress rules is none",
    policies: [policy({ podSelector: db, egress: [] })],
    allowed: ["db web 80"],
  },
  {
    says: "with types it is about these only, and rules for others say nothing",
    policies: [policy({ podSelector: db, policyTypes: ["Egress"], ingress: [{ ports: [{ port: 80 }] }] })],
    allowed: ["web db 81"],
    forbidden: ["db web 80"],
  },
  {
    says: "a rule without peers and ports allows everything",
    policies: [policy({ podSelector: db, ingress: [{}] })],
    allowed: ["out db 80", "till db 5/SCTP"],
  },
  {
    says: "empty lists of peers and ports are like absent ones",
    policies: [policy({ podSelector: db, ingress: [{ from: [], ports: [] }] })],
    allowed: ["out db 80", "till db 5/SCTP"],
  },
  {
    says: "peers and ports of one rule must both match, those of two rules do not mix",
    policies: [
      policy({
        podSelector: db,
        ingress: [
          { from: [{ podSelector: web }], ports: [{ port: 80 }] },
          { from: [{ ipBlock: { cidr: "192.0.2.1/32" } }], ports: [{ port: 81 }] },
        ],
      }),
    ],
    allowed: ["web db 80", "out db 81"],
    forbidden: ["web db 81", "out db 80"],
  },
  {
    says: "a pod selector alone is about the policy's namespace",
    policies: [policy({ podSelector: db, ingress: [{ from: [{ podSelector: {} }] }] })],
    allowed: ["web db 80"],
    forbidden: ["till db 80", "out db 80"],
  },
  {
    says: "a namespace selector alone matches every pod of the namespaces, and no address outside",
    policies: [policy({ podSelector: db, ingress: [{ from: [{ namespaceSelector: {} }] }] })],
    allowed: ["web db 80", "till db 80"],
    forbidden: ["out db 80"],
  },
  {
    says: "both selectors in one peer must match",
    policies: [
      policy({
        ingress: [{ from: [{ namespaceSelector: { matchLabels: { team: "sales" } }, podSelector: web }] }],
      }),
    ],
    allowed: ["web db 80"],
    forbidden: ["till db 80", "db web 80"],
  },
  {
    says: "selectors in two peers are one or the other",
    policies: [
      policy({
        ingress: [{ from: [{ namespaceSelector: { matchLabels: { team: "money" } } }, { podSelector: db }] }],
      }),
    ],
    allowed: ["till db 80", "db web 80"],
    forbidden: ["web db 80"],
  },
  {
    says: "In wants the label with one of the values",
    policies: [fromPodsWith({ key: "tier", operator: "In", values: ["back", "front"] })],
    allowed: ["web db 80"],
  },
  {
    says: "In fails without the label, and with another value",
    policies: [
      fromPodsWith({ key: "zone", operator: "In", values: ["front"] }),
      fromPodsWith({ key: "tier", operator: "In", values: ["back"] }),
    ],
    forbidden: ["web db 80"],
  },
  {
    says: "NotIn holds without the label",
    policies: [fromPodsWith({ key: "zone", operator: "NotIn", values: ["front"] })],
    allowed: ["web db 80"],
  },
  {
    says: "NotIn fails with one of the values",
    policies: [fromPodsWith({ key: "tier", operator: "NotIn", values: ["front"] })],
    forbidden: ["web db 80"],
  },
  {
    says: "Exists takes an empty value too",
    policies: [
      policy({
        ingress: [{ from: [{ namespaceSelector: { matchExpressions: [{ key: "audited", operator: "Exists" }] } }] }],
      }),
    ],
    allowed: ["till db 80"],
    forbidden: ["web db 80"],
  },
  {
    says: "DoesNotExist is the contrary",
    policies: [
      policy({
        ingress: [
          { from: [{ namespaceSelector: { matchExpressions: [{ key: "audited", operator: "DoesNotExist" }] } }] },
        ],
      }),
    ],
    allowed: ["web db 80"],
    forbidden: ["till db 80"],
  },
  {
    says: "labels and expressions must all match",
    policies: [
      policy({
        podSelector: db,
        ingress: [
          { from: [{ podSelector: { ...web, matchExpressions: [{ key: "tier", operator: "DoesNotExist" }] } }] },
        ],
      }),
    ],
    forbidden: ["web db 80"],
  },
  {
    says: "what every JavaScript object has is no label",
    policies: [fromPodsWith({ key: "constructor", operator: "Exists" })],
    forbidden: ["web db 80"],
  },
  {
    says: "a block is addresses but those excepted, of pods too",
    policies: [
      policy({
        podSelector: db,
        ingress: [{ from: [{ ipBlock: { cidr: "10.0.0.0/15", except: ["10.0.1.0/24", "10.1.0.0/16"] } }] }],
      }),
    ],
    allowed: ["web db 80", "10.0.2.0 db 80"],
    forbidden: ["till db 80", "10.1.255.255 db 80", "10.2.0.0 db 80", "out db 80"],
  },
  {
    says: "what one block excepts another may have",
    policies: [
      policy({
        podSelector: db,
        ingress: [
          { from: [{ ipBlock: { cidr: "0.0.0.0/0", except: ["10.0.0.0/8"] } }, { ipBlock: { cidr: "10.0.1.1/32" } }] },
        ],
      }),
    ],
    allowed: ["till db 80", "out db 80"],
    forbidden: ["web db 80"],
  },
  {
    says: "a block may be written with an address inside of it",
    policies: [policy({ podSelector: db, ingress: [{ from: [{ ipBlock: { cidr: "10.0.1.77/24" } }] }] })],
    allowed: ["till db 80"],
    forbidden: ["web db 80"],
  },
  {
    says: "a block has addresses of its own family only",
    policies: [policy({ podSelector: web, ingress: [{ from: [{ ipBlock: { cidr: "::/0" } }] }] })],
    allowed: ["fd00::1:1 fd00::1 80", "2001:db8::1 fd00::1 80"],
    forbidden: ["till web 80"],
  },
  {
    says: "two spellings of an IPv6 address are one address",
    policies: [policy({ podSelector: web, ingress: [{ from: [{ ipBlock: { cidr: "FD00:0:0:0::0.1.0.0/112" } }] }] })],
    allowed: ["fd00::1:1 fd00:0:0:0:0:0:0:1 80"],
    forbidden: ["fd00::2:1 FD00::0001 80"],
  },
  {
    says: "a port is one of TCP unless it says otherwise",
    policies: [policy({ podSelector: db, ingress: [{ ports: [{ port: 80 }, { port: 53, protocol: "UDP" }] }] })],
    allowed: ["web db 80", "web db 53/UDP"],
    forbidden: ["web db 80/UDP", "web db 80/SCTP", "web db 53", "web db 81"],
  },
  {
    says: "a protocol without port is all its ports",
    policies: [policy({ podSelector: db, ingress: [{ ports: [{ protocol: "SCTP" }] }] })],
    allowed: ["web db 7/SCTP"],
    forbidden: ["web db 7", "web db 7/UDP"],
  },
  {
    says: "a range has both its ends",
    policies: [policy({ podSelector: db, ingress: [{ ports: [{ port: 80, endPort: 90 }] }] })],
    allowed: ["web db 80", "web db 90"],
    forbidden: ["web db 79", "web db 91"],
  },
  {
    says: "a named port is that of the pod that is spoken to",
    policies: [policy({ ingress: [{ ports: [{ port: "main" }] }] })],
    allowed: ["till web 80", "till db 5432", "web db 5432"],
    forbidden: ["till web 5432", "till db 80"],
  },
  {
    says: "for egress too, and no address outside matches one",
    policies: [policy({ podSelector: web, policyTypes: ["Egress"], egress: [{ ports: [{ port: "main" }] }] })],
    allowed: ["web db 5432"],
    forbidden: ["web db 80", "web till 80", "web out 80", "web out 5432"],
  },
  {
    says: "a named port has the protocol that the policy says",
    policies: [
      policy({ podSelector: web, ingress: [{ ports: [{ port: "dns" }, { port: "main", protocol: "UDP" }] }] }),
    ],
    forbidden: ["db web 53/UDP", "db web 53", "db web 80", "db web 80/UDP"],
  },
];

describe("the judge", () => {
  it.each(examples)("$says", ({ policies, allowed = [], forbidden = [] }) => {
    expect(allowed.filter((probe) => !judged(policies, probe))).toEqual([]);
    expect(forbidden.filter((probe) => judged(policies, probe))).toEqual([]);
  });
});
