/** The cases from Weave Net's tests of its NetworkPolicy controller, which its users relied on. */
import { a, all, b, type Case, egress, ingress } from "./case.ts";

const fromBOnPort80 = ingress(a, { from: [{ podSelector: b }], ports: [{ port: 80 }] });
const manyNamespaces = Array.from({ length: 12 }, (_, at) => `n${at}`);
const resolvers = { cidr: "8.8.8.0/24", except: ["8.8.8.4/32"] };

export const weaveCases: readonly Case[] = [
  {
    name: "a policy without pods does no harm",
    steps: [{ policies: [ingress({ matchLabels: { pod: "none" } })], reach: { "80/TCP": { open: ["outside > x"] } } }],
  },
  {
    name: "denied by default, allowed by label and port, denied again",
    steps: [
      { policies: [ingress(all)], reach: { "80/TCP": { cut: ["* > x", "outside > x"] } } },
      {
        policies: [ingress(all), fromBOnPort80],
        reach: {
          "80/TCP": { cut: ["* > x", "outside > x"], open: ["x/b > x/a"] },
          "81/TCP": { cut: ["* > x", "outside > x"] },
        },
      },
      { policies: [ingress(all)], reach: { "80/TCP": { cut: ["* > x", "outside > x"] } } },
    ],
  },
  {
    name: "from all of many namespaces",
    steps: [
      {
        policies: [ingress(all, { from: [{ namespaceSelector: {} }] })],
        namespaces: manyNamespaces,
        reach: { "80/TCP": { cut: ["outside > x"] } },
      },
    ],
  },
  {
    name: "from the block of an address that no pod has",
    steps: [
      {
        policies: [ingress(all, { from: [{ ipBlock: { cidr: "outside/32" } }] })],
        reach: { "80/TCP": { cut: ["* > x"], open: ["outside > x"] } },
      },
    ],
  },
  {
    name: "an empty rule allows all",
    steps: [{ policies: [ingress(all, {})], reach: { "80/TCP": { open: ["outside > x"] } } }],
  },
  {
    name: "out to a block with an exception, and to pods when they are selected",
    steps: [
      {
        policies: [egress(a, { to: [{ ipBlock: resolvers }] })],
        reach: { "80/TCP": { cut: ["x/a > *", "x/a > 8.8.8.4"], open: ["x/a > 8.8.8.8"] } },
      },
      {
        policies: [egress(a, { to: [{ ipBlock: resolvers }, { podSelector: b }] })],
        reach: { "80/TCP": { cut: ["x/a > *", "x/a > 8.8.8.4"], open: ["x/a > 8.8.8.8", "x/a > x/b"] } },
      },
      {
        policies: [egress(a, { to: [{ ipBlock: resolvers }, { podSelector: b }, { namespaceSelector: {} }] })],
        reach: { "80/TCP": { cut: ["x/a > 8.8.8.4"], open: ["x/a > 8.8.8.8"] } },
      },
    ],
  },
];
