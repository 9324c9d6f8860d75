/**
 * The files that k3s reads at its start, and the commands for its installer (docs/design/kubernetes.md#preparing-k3s).
 * Pure.
 */
import * as v from "valibot";
import { parse, parseAllDocuments, stringify } from "yaml";
import { defaultMtu } from "../../api/defaults.ts";
import { defaultOf } from "../../api/launch-options.ts";
import { linkLocalAddress } from "../../host/devices/bridge.ts";

/** The choices that must stay the same for as long as the cluster exists, and its tokens. */
export interface K3sSettings {
  /** The IPv4 address at which all nodes reach the server. */
  readonly address: string;
  /** The name of the server's Node. */
  readonly nodeName: string;
  /** The range of the Services. */
  readonly services: string;
  /** The cluster's DNS domain. */
  readonly domain: string;
  /** k3s's password for further servers. It controls the whole cluster. */
  readonly serverToken: string;
  /** k3s's password for agents. If it were not set, k3s would give the agents the server's password. */
  readonly agentToken: string;
  /** The token with which the cluster's nodes join the mesh, from `weave invite --cluster`. */
  readonly meshToken: string;
  /** Weave's container image for the nodes. If undefined, the Helm chart's default is used. */
  readonly image: string | undefined;
}

export interface K3sMeshFacts {
  readonly range: string;
  readonly mtu: number;
  /** The DNS domain of containers. */
  readonly domain: string;
}

const namespace = "weave";
/**
 * Weave's controller takes the place of a cloud provider, and gives each Node its address on the mesh
 * (docs/design/kubernetes.md#nodes-in-several-sites).
 */
const kubeletArgument = "cloud-provider=external";
const installer = "curl -sfL https://get.k3s.io |";

/** Returns the k3s server's file for `config.yaml.d`. A key that ends in `+` appends to the user's own list. */
export function serverConfiguration(settings: K3sSettings, mesh: K3sMeshFacts): string {
  const configuration = {
    token: settings.serverToken,
    "agent-token": settings.agentToken,
    "node-name": settings.nodeName,
    "node-external-ip": settings.address,
    "flannel-backend": "none",
    "disable-network-policy": true,
    "disable-cloud-controller": true,
    // The pods' range must be the mesh's. Otherwise kube-proxy would masquerade the clients of Services, and so hide
    // them from policies.
    "cluster-cidr": mesh.range,
    "service-cidr": settings.services,
    "cluster-domain": settings.domain,
    "kubelet-arg+": [kubeletArgument],
    // The API server must dial kubelets by name: their certificates have the node's name, but not its mesh address.
    "kube-apiserver-arg+": ["kubelet-preferred-address-types=Hostname"],
    // The mesh gives pods their addresses. If Kubernetes gave each Node a /24, a small range would fit few nodes.
    "kube-controller-manager-arg+": ["allocate-node-cidrs=false"],
  };
  return `# Written by weave cluster k3s. Put your own settings into config.yaml.\n${stringify(configuration)}`;
}

/** Returns the manifests that k3s applies at its start. `chart` is the packed Helm chart, in base64. */
export function manifests(settings: K3sSettings, mesh: K3sMeshFacts, chart: string): string {
  const values = {
    ...(settings.image !== undefined && { image: settings.image }),
    k3s: true,
    sites: { [settings.nodeName]: settings.address },
    services: { offer: true, domain: settings.domain },
    options: {
      "ipalloc-range": mesh.range,
      ...(mesh.mtu !== defaultMtu && { mtu: mesh.mtu }),
      ...(mesh.domain !== defaultOf("dns-domain") && { "dns-domain": mesh.domain }),
    },
  };
  const labels = { "pod-security.kubernetes.io/enforce": "privileged" };
  const objects = [
    { apiVersion: "v1", kind: "Namespace", metadata: { name: namespace, labels } },
    // The token is a Secret and not a value of the chart, because everyone who may read HelmCharts sees the values.
    {
      apiVersion: "v1",
      kind: "Secret",
      metadata: { name: "weave-admin", namespace },
      data: { secret: Buffer.from(settings.meshToken).toString("base64") },
    },
    {
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: { name: "coredns-custom", namespace: "kube-system" },
      data: { "weave.server": `${mesh.domain}:53 {\n    errors\n    forward . ${linkLocalAddress}\n}\n` },
    },
    {
      apiVersion: "helm.cattle.io/v1",
      kind: "HelmChart",
      metadata: { name: "weave", namespace: "kube-system" },
      spec: {
        targetNamespace: namespace,
        // Helm's installation job must run before there is a pod network.
        bootstrap: true,
        // By default k3s uninstalls a release whose upgrade has failed, which would end the node role of every host.
        failurePolicy: "abort",
        valuesContent: stringify(values),
        chartContent: chart,
      },
    },
  ];
  const header = "# Written by weave cluster k3s. Put your own values into a HelmChartConfig named weave.\n";
  return header + objects.map((object) => stringify(object, { lineWidth: 0 })).join("---\n");
}

const StoredConfiguration = v.object({
  token: v.string(),
  "agent-token": v.string(),
  "node-name": v.string(),
  "node-external-ip": v.string(),
  "service-cidr": v.string(),
  "cluster-domain": v.string(),
});
const StoredSecret = v.object({ kind: v.literal("Secret"), data: v.object({ secret: v.string() }) });
const StoredChart = v.object({ kind: v.literal("HelmChart"), spec: v.object({ valuesContent: v.string() }) });
const StoredValues = v.object({ image: v.optional(v.string()) });

/**
 * Reads the settings back from the files of an earlier run. `manifestsText` may be empty.
 * @throws an error of the YAML parser or of the schema
 */
export function settingsIn(
  configurationText: string,
  manifestsText: string,
): Omit<K3sSettings, "meshToken"> & Partial<K3sSettings> {
  const configuration = v.parse(StoredConfiguration, parse(configurationText));
  const objects: readonly unknown[] = parseAllDocuments(manifestsText).map((document) => document.toJS());
  const secret = objects.find((object) => v.is(StoredSecret, object));
  const chart = objects.find((object) => v.is(StoredChart, object));
  return {
    address: configuration["node-external-ip"],
    nodeName: configuration["node-name"],
    services: configuration["service-cidr"],
    domain: configuration["cluster-domain"],
    serverToken: configuration.token,
    agentToken: configuration["agent-token"],
    ...(secret && { meshToken: Buffer.from(secret.data.secret, "base64").toString() }),
    image: chart && v.parse(StoredValues, parse(chart.spec.valuesContent)).image,
  };
}

/**
 * Returns the commands that install the k3s server and an agent.
 * @param authorityHash the SHA-256 of the server's CA file, in hexadecimal. An agent uses it to authenticate the server
 * before it sends its password.
 */
export function installerCommands({ address, agentToken }: K3sSettings, authorityHash: string) {
  const variables = `K3S_URL=https://${address}:6443 K3S_TOKEN=K10${authorityHash}::node:${agentToken}`;
  return { server: `${installer} sh -`, agent: `${installer} ${variables} sh -s - --kubelet-arg=${kubeletArgument}` };
}
