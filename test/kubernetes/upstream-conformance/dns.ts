/** The cluster's DNS: CoreDNS, which knows the cluster's names and the mesh's. */
const name = "coredns";
const metadata = { name, namespace: "kube-system" };
const labels = { "k8s-app": "kube-dns" };
const rbac = "rbac.authorization.k8s.io";

const corefile = `.:53 {
  errors
  ready
  kubernetes cluster.local in-addr.arpa ip6.arpa {
    pods insecure
  }
}
weave.internal:53 {
  forward . 169.254.67.83
}`;

/** `image` has the program /coredns. `clusterIP` is the address that kubelet gives to pods. */
export const dnsObjects = (image: string, clusterIP: string): readonly object[] => [
  { apiVersion: "v1", kind: "ServiceAccount", metadata },
  {
    apiVersion: `${rbac}/v1`,
    kind: "ClusterRole",
    metadata: { name },
    rules: [
      {
        apiGroups: ["", "discovery.k8s.io"],
        resources: ["endpoints", "endpointslices", "namespaces", "services"],
        verbs: ["list", "watch"],
      },
    ],
  },
  {
    apiVersion: `${rbac}/v1`,
    kind: "ClusterRoleBinding",
    metadata: { name },
    roleRef: { apiGroup: rbac, kind: "ClusterRole", name },
    subjects: [{ kind: "ServiceAccount", ...metadata }],
  },
  { apiVersion: "v1", kind: "ConfigMap", metadata, data: { Corefile: corefile } },
  {
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata,
    spec: {
      replicas: 2,
      selector: { matchLabels: labels },
      template: {
        metadata: { labels },
        spec: {
          serviceAccountName: name,
          containers: [
            {
              name,
              image,
              command: ["/coredns", "-conf", "/etc/coredns/Corefile"],
              volumeMounts: [{ name, mountPath: "/etc/coredns" }],
              readinessProbe: { httpGet: { path: "/ready", port: 8_181 }, periodSeconds: 3, timeoutSeconds: 10 },
            },
          ],
          volumes: [{ name, configMap: { name } }],
        },
      },
    },
  },
  {
    apiVersion: "v1",
    kind: "Service",
    metadata: { ...metadata, name: "kube-dns", labels },
    spec: {
      selector: labels,
      clusterIP,
      ports: ["UDP", "TCP"].map((protocol) => ({ name: protocol.toLowerCase(), port: 53, protocol })),
    },
  },
];
