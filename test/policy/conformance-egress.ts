/** The egress cases of Kubernetes' own tests of NetworkPolicy (`test/e2e/network/netpol` in its repository). */
import { a, all, b, type Case, egress, expression, ingress, policyOf } from "./case.ts";

const podAOf = (ns: string) => ({ namespaceSelector: { matchLabels: { ns } }, podSelector: a });
const fromPodAOfX = { policyTypes: ["Ingress"], ingress: [{ from: [podAOf("x")] }] } as const;

export const egressCases: readonly Case[] = [
  {
    name: "deny both by default, until the policy is gone",
    steps: [
      { policies: [ingress(all), egress(all)], reach: { "80/TCP": { cut: ["* > x", "x > *"] } } },
      { policies: [], reach: { "80/TCP": {} } },
    ],
  },
  {
    name: "deny both by default, in one policy",
    steps: [
      {
        policies: [policyOf("x", { podSelector: all, policyTypes: ["Ingress", "Egress"], ingress: [], egress: [] })],
        reach: { "80/TCP": { cut: ["* > x", "x > *"] } },
      },
    ],
  },
  { name: "deny for one pod", steps: [{ policies: [egress(a)], reach: { "80/TCP": { cut: ["x/a > *"] } } }] },
  { name: "deny for a namespace", steps: [{ policies: [egress(all)], reach: { "80/TCP": { cut: ["x > *"] } } }] },
  {
    name: "a named port",
    steps: [
      {
        policies: [egress(all, { ports: [{ port: "serve-80-tcp" }] })],
        reach: { "80/TCP": {}, "81/TCP": { cut: ["x > *"] } },
      },
    ],
  },
  {
    name: "ingress and egress in one policy",
    steps: [
      {
        policies: [
          policyOf("x", {
            podSelector: a,
            policyTypes: ["Egress", "Ingress"],
            ingress: [{ from: [{ podSelector: b }] }],
            egress: [{ ports: [{ port: 80 }] }],
          }),
        ],
        reach: {
          "80/TCP": { cut: ["* > x/a"], open: ["x/b > x/a"] },
          "81/TCP": { cut: ["* > x/a", "x/a > *"], open: ["x/b > x/a"] },
        },
      },
    ],
  },
  {
    name: "the sender's policy denies what the receiver's allows",
    steps: [
      {
        policies: [
          egress(a, { to: [podAOf("y")] }),
          policyOf("y", { podSelector: a, ...fromPodAOfX }),
          policyOf("y", { podSelector: b, ...fromPodAOfX }),
        ],
        reach: { "80/TCP": { cut: ["x/a > *", "* > y/a", "* > y/b"], open: ["x/a > y/a"] } },
      },
    ],
  },
  {
    name: "to a pod of another namespace",
    steps: [
      {
        policies: [egress(a, { to: [podAOf("y")] })],
        reach: { "80/TCP": { cut: ["x/a > *"], open: ["x/a > y/a"] } },
      },
    ],
  },
  {
    name: "to all namespaces but one, by the label that each has from Kubernetes",
    steps: [
      {
        policies: [egress(a, { to: [{ namespaceSelector: expression("kubernetes.io/metadata.name", "NotIn", "y") }] })],
        reach: { "80/TCP": { cut: ["x/a > y"] } },
      },
    ],
  },
  {
    name: "allow all wins over a port",
    steps: [
      { policies: [egress(all, { ports: [{ port: 80 }] })], reach: { "81/TCP": { cut: ["x > *"] } } },
      { policies: [egress(all, { ports: [{ port: 80 }] }), egress(all, {})], reach: { "81/TCP": {} } },
    ],
  },
  {
    name: "to a block",
    steps: [
      {
        policies: [egress(a, { to: [{ ipBlock: { cidr: "y/b/32" } }] })],
        reach: { "80/TCP": { cut: ["x/a > *"], open: ["x/a > y/b"] } },
      },
    ],
  },
  {
    name: "to a block with an exception, and to what was excepted",
    steps: [
      {
        policies: [egress(a, { to: [{ ipBlock: { cidr: "x/a/4", except: ["x/b/32"] } }] })],
        reach: { "80/TCP": { cut: ["x/a > x/b"] } },
      },
      {
        policies: [egress(a, { to: [{ ipBlock: { cidr: "x/b/32" } }] })],
        reach: { "80/TCP": { cut: ["x/a > *"], open: ["x/a > x/b"] } },
      },
    ],
  },
  {
    name: "egress and ingress of one pod are apart",
    steps: [
      { policies: [egress(a, {})], reach: { "80/TCP": {} } },
      { policies: [egress(a, {}), ingress(a)], reach: { "80/TCP": { cut: ["* > x/a"] } } },
    ],
  },
];
