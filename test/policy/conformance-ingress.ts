/** The ingress cases of Kubernetes' own tests of NetworkPolicy (`test/e2e/network/netpol` in its repository). */
import { a, all, b, type Case, c, expression, ingress } from "./case.ts";

const y = { matchLabels: { ns: "y" } };
const fromY = { cut: ["* > x/a"], open: ["y > x/a"] };
const port80FromY = ingress(a, { from: [{ namespaceSelector: y }], ports: [{ port: 80, protocol: "TCP" }] });
const port81FromY = ingress(a, { from: [{ namespaceSelector: y }], ports: [{ port: 81, protocol: "TCP" }] });

export const ingressCases: readonly Case[] = [
  { name: "deny by default", steps: [{ policies: [ingress(all)], reach: { "80/TCP": { cut: ["* > x"] } } }] },
  {
    name: "from a pod of the same namespace",
    steps: [
      {
        policies: [ingress(a, { from: [{ podSelector: b }] })],
        reach: { "80/TCP": { cut: ["* > x/a"], open: ["x/b > x/a"] } },
      },
    ],
  },
  {
    name: "to one pod, from everywhere",
    steps: [
      {
        policies: [ingress(all), ingress(a, { from: [{ podSelector: {}, namespaceSelector: {} }] })],
        reach: { "80/TCP": { cut: ["* > x/b", "* > x/c"] } },
      },
    ],
  },
  {
    name: "from all namespaces",
    steps: [
      { policies: [ingress(a, { from: [{ namespaceSelector: { matchLabels: {} } }] })], reach: { "80/TCP": {} } },
    ],
  },
  {
    name: "from another namespace only",
    steps: [{ policies: [ingress(a, { from: [{ namespaceSelector: y }] })], reach: { "80/TCP": fromY } }],
  },
  {
    name: "from another namespace, by the label that each has from Kubernetes",
    steps: [
      {
        policies: [
          ingress(a, { from: [{ namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": "y" } } }] }),
        ],
        reach: { "80/TCP": fromY },
      },
    ],
  },
  {
    name: "pods by expression",
    steps: [
      {
        policies: [ingress(a, { from: [{ podSelector: expression("pod", "In", "b") }] })],
        reach: { "80/TCP": { cut: ["* > x/a"], open: ["x/b > x/a"] } },
      },
    ],
  },
  {
    name: "namespaces by expression",
    steps: [
      {
        policies: [ingress(a, { from: [{ namespaceSelector: expression("ns", "In", "y") }] })],
        reach: { "80/TCP": fromY },
      },
    ],
  },
  {
    name: "pods or namespaces",
    steps: [
      {
        policies: [ingress(a, { from: [{ namespaceSelector: expression("ns", "NotIn", "x") }, { podSelector: b }] })],
        reach: { "80/TCP": { cut: ["x/c > x/a"] } },
      },
    ],
  },
  {
    name: "pods of namespaces",
    steps: [
      {
        policies: [ingress(a, { from: [{ namespaceSelector: expression("ns", "NotIn", "x"), podSelector: b }] })],
        reach: { "80/TCP": { cut: ["* > x/a"], open: ["y/b > x/a", "z/b > x/a"] } },
      },
    ],
  },
  {
    name: "several pods of several namespaces",
    steps: [
      {
        policies: [
          ingress(a, {
            from: [
              { namespaceSelector: expression("ns", "NotIn", "x"), podSelector: expression("pod", "In", "b", "c") },
            ],
          }),
        ],
        reach: { "80/TCP": { cut: ["x > x/a", "y/a > x/a", "z/a > x/a"] } },
      },
    ],
  },
  {
    name: "any of several pods",
    steps: [
      {
        policies: [ingress(a, { from: [{ podSelector: b }, { podSelector: c }] })],
        reach: { "80/TCP": { cut: ["* > x/a"], open: ["x > x/a"] } },
      },
    ],
  },
  {
    name: "from pods of other namespaces to none",
    steps: [
      {
        policies: [ingress(all, { from: [{ podSelector: { matchLabels: {} } }] })],
        reach: { "80/TCP": { cut: ["y > x", "z > x"] } },
      },
    ],
  },
  ...(["TCP", "UDP", "SCTP"] as const).flatMap((protocol): readonly Case[] => [
    {
      name: `from a pod of another namespace, ${protocol}`,
      steps: [
        {
          policies: [ingress(a, { from: [{ namespaceSelector: y, podSelector: a }] })],
          reach: { [`80/${protocol}`]: { cut: ["* > x/a"], open: ["y/a > x/a"] } },
        },
      ],
    },
    {
      name: `by port, ${protocol}`,
      steps: [
        {
          policies: [ingress(a, { from: [{ namespaceSelector: y }], ports: [{ port: 81, protocol }] })],
          reach: { [`81/${protocol}`]: fromY },
        },
      ],
    },
  ]),
  ...(["UDP", "SCTP"] as const).map((protocol) => ({
    name: `deny by default, ${protocol}`,
    steps: [{ policies: [ingress(all)], reach: { [`80/${protocol}`]: { cut: ["* > x"] } } }],
  })),
  {
    name: "policies for one pod add up",
    steps: [
      { policies: [port81FromY], reach: { "81/TCP": fromY, "80/TCP": { cut: ["* > x/a"] } } },
      { policies: [port81FromY, port80FromY], reach: { "80/TCP": fromY } },
    ],
  },
  { name: "allow all", steps: [{ policies: [ingress(all, {})], reach: { "80/TCP": {}, "81/TCP": {} } }] },
  {
    name: "allow all wins over a port",
    steps: [
      { policies: [ingress(all, { ports: [{ port: 80 }] })], reach: { "81/TCP": { cut: ["* > x"] } } },
      { policies: [ingress(all, { ports: [{ port: 80 }] }), ingress(all, {})], reach: { "81/TCP": {} } },
    ],
  },
  {
    name: "a named port",
    steps: [
      {
        policies: [ingress(all, { ports: [{ port: "serve-81-tcp" }] })],
        reach: { "81/TCP": {}, "80/TCP": { cut: ["* > x"] } },
      },
    ],
  },
  {
    name: "a named port from a namespace",
    steps: [
      {
        policies: [
          ingress(a, { from: [{ namespaceSelector: y }], ports: [{ port: "serve-80-tcp", protocol: "TCP" }] }),
        ],
        reach: { "80/TCP": fromY, "81/TCP": { cut: ["* > x/a"] } },
      },
    ],
  },
  {
    name: "every port of a protocol",
    steps: [
      {
        policies: [ingress(a, { ports: [{ protocol: "TCP" }] })],
        reach: { "80/TCP": {}, "80/UDP": { cut: ["* > x/a"] } },
      },
    ],
  },
  {
    name: "SCTP is not TCP",
    steps: [
      {
        policies: [ingress(all), ingress(a, { ports: [{ port: 81, protocol: "SCTP" }] })],
        reach: { "81/TCP": { cut: ["* > x"] } },
      },
    ],
  },
  {
    name: "a rule for SCTP isolates from TCP",
    steps: [
      {
        policies: [ingress(a, { ports: [{ port: 80, protocol: "SCTP" }] })],
        reach: { "81/TCP": { cut: ["* > x/a"] } },
      },
    ],
  },
  {
    name: "UDP is not TCP",
    steps: [
      {
        policies: [ingress(a, { ports: [{ port: 81, protocol: "UDP" }] })],
        reach: { "81/TCP": { cut: ["* > x/a"] } },
      },
    ],
  },
  {
    name: "a policy changes",
    steps: [
      { policies: [ingress(all, {})], reach: { "81/TCP": {} } },
      { policies: [ingress(all)], reach: { "81/TCP": { cut: ["* > x"] } } },
    ],
  },
  {
    name: "a namespace gets the label",
    steps: [
      {
        policies: [ingress(a, { from: [{ namespaceSelector: { matchLabels: { ns2: "updated" } } }] })],
        reach: { "80/TCP": { cut: ["* > x/a"] } },
      },
      {
        policies: [ingress(a, { from: [{ namespaceSelector: { matchLabels: { ns2: "updated" } } }] })],
        labels: { y: { ns2: "updated" } },
        reach: { "80/TCP": fromY },
      },
    ],
  },
  {
    name: "a peer gets the label",
    steps: [
      {
        policies: [ingress(a, { from: [{ podSelector: { matchLabels: { pod: "b", pod2: "updated" } } }] })],
        reach: { "80/TCP": { cut: ["* > x/a"] } },
      },
      {
        policies: [ingress(a, { from: [{ podSelector: { matchLabels: { pod: "b", pod2: "updated" } } }] })],
        labels: { "x/b": { pod2: "updated" } },
        reach: { "80/TCP": { cut: ["* > x/a"], open: ["x/b > x/a"] } },
      },
    ],
  },
  {
    name: "a pod gets the label that isolates it",
    steps: [
      { policies: [ingress({ matchLabels: { target: "isolated" } })], reach: { "80/TCP": {} } },
      {
        policies: [ingress({ matchLabels: { target: "isolated" } })],
        labels: { "x/a": { target: "isolated" } },
        reach: { "80/TCP": { cut: ["* > x/a"] } },
      },
    ],
  },
];
