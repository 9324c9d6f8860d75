/**
 * A cluster like those of real deployments, to measure NetworkPolicy: a hundred namespaces with the same ten
 * applications, five pods of each. Each application has a policy with its allowed clients and servers. One pod of each
 * namespace is on the first host.
 */
import type { PodObject, PolicyObject, PolicyObjects } from "../../../api/policy-types.ts";

export const policyCounts = [10, 100, 1_000] as const;

/** The port that the policies allow from each application to the next one of its namespace. */
export const servicePort = 8_080;
/** A port that no policy allows. */
export const forbiddenPort = 8_081;

const namespacesMax = 100;
const replicas = 5;
const applications = ["web", "shop", "search", "cart", "orders", "payments", "mail", "users", "stock", "files"];
const frontends = 3;
const environments = ["production", "staging", "test", "review"];
/** The measured connection belongs to a policy in the middle, so that the order of rules cannot favour it. */
const [middleNamespace, middleApplication] = [namespacesMax / 2, applications.length / 2];

/** A thousand policies, five thousand pods. */
export function policyCluster(): PolicyObjects {
  const numbers = Array.from({ length: namespacesMax }, (_, number) => number);
  return {
    namespaces: numbers.map((number) => ({
      name: namespaceName(number),
      labels: { "kubernetes.io/metadata.name": namespaceName(number), environment: environmentOf(number) },
    })),
    pods: numbers.flatMap((number) =>
      applications.flatMap((_, at) => Array.from({ length: replicas }, (_, replica) => podOf(number, at, replica))),
    ),
    policies: numbers.flatMap((number) => applications.map((_, at) => policyOf(number, at))),
  };
}

/** So many of the policies, those of the pods that are measured in their middle. */
export function someOf(policies: readonly PolicyObject[], count: number): readonly PolicyObject[] {
  const first = Math.ceil(middleNamespace - (middleNamespace * count) / policies.length) * applications.length;
  return policies.slice(first, first + count);
}

/** Those of the first host; the one that calls `calledPods` comes first. */
export function podsHere(): readonly PodObject[] {
  return Array.from({ length: namespacesMax }, (_, at) => {
    const number = (middleNamespace + at) % namespacesMax;
    return podOf(number, (number + middleApplication) % applications.length, 0);
  });
}

/** The pods of the second host that the first pod of the first host may call. */
export function calledPods(): readonly PodObject[] {
  const application = (middleNamespace + middleApplication + 1) % applications.length;
  return [0, 1].map((replica) => podOf(middleNamespace, application, replica));
}

function podOf(namespace: number, application: number, replica: number): PodObject {
  const app = applicationName(application);
  const number = (namespace * applications.length + application) * replicas + replica;
  // The mesh's own range, where the lab's hosts give out no addresses.
  const [third, fourth] = [number >> 8, number & 255];
  const hash = (0x5c000000 + namespace * 7_919 + application * 104_729).toString(36);
  return {
    namespace: namespaceName(namespace),
    name: `${app}-${hash}-${replica}`,
    uid: `00000000-0000-4000-8000-${String(number).padStart(12, "0")}`,
    labels: { app, tier: tierOf(application), "pod-template-hash": hash },
    addresses: [`10.39.${third}.${fourth}`, `fd00::a27:${((third << 8) | fourth).toString(16)}`],
    ports: [
      { name: "http", protocol: "TCP", port: servicePort },
      { name: "metrics", protocol: "TCP", port: 9_090 },
    ],
  };
}

function policyOf(namespace: number, application: number): PolicyObject {
  const selecting = (at: number) => ({ podSelector: { matchLabels: { app: applicationName(at) } } });
  const ofNamespaces = (labels: Readonly<Record<string, string>>) => ({ namespaceSelector: { matchLabels: labels } });
  const office = { cidr: "172.16.0.0/12", except: [`172.20.${namespace}.0/24`] };
  const http = [{ port: "http" }];
  return {
    metadata: { namespace: namespaceName(namespace), name: applicationName(application) },
    spec: {
      ...selecting(application),
      policyTypes: ["Ingress", "Egress"],
      ingress: [
        { from: [selecting(application - 1)], ports: http },
        { from: [ofNamespaces({ environment: environmentOf(namespace) })], ports: [{ port: 9_090 }] },
        ...(tierOf(application) === "frontend" ? [{ from: [{ ipBlock: office }], ports: http }] : []),
      ],
      egress: [
        {
          to: [ofNamespaces({ "kubernetes.io/metadata.name": namespaceName(0) })],
          ports: [
            { protocol: "UDP", port: 53 },
            { protocol: "TCP", port: 53 },
          ],
        },
        { to: [selecting(application + 1)], ports: [{ port: servicePort }] },
      ],
    },
  };
}

const namespaceName = (number: number) => (number === 0 ? "kube-system" : `team-${number}`);
const environmentOf = (namespace: number) => environments[namespace % environments.length] as string;
/** The applications form a circle. */
const applicationName = (at: number) => applications[(at + applications.length) % applications.length] as string;
const tierOf = (application: number) => (application % applications.length < frontends ? "frontend" : "backend");
