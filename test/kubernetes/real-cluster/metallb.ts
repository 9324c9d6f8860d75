/**
 * MetalLB's layer-2 mode beside weave: its own controller and speaker, by the manifests in its Go module. The host outside is the
 * client.
 */
import { readFile } from "node:fs/promises";
import { beforeAll, expect, test } from "vitest";
import { run } from "../../../host/run.ts";
import { until } from "../../lab/support/mesh-lab.ts";
import { type Manifest, manifestsIn } from "../fake-api/manifests.ts";
import { type Cluster, ipv6Of, nodes, outside } from "./cluster.ts";
import { goProgram, longBuild, programImage } from "./images.ts";
import { servicePort, webClient, webObjects } from "./web.ts";

const namespace = "metallb-system";
/** Nodes with this label run a speaker. */
const speakerLabel = "speaker";
const longWait = { timeoutMs: 180_000, everyMs: 500 };

/** The addresses are free ones of the lab's underlay. */
const services = [
  { name: "any-ipv4", family: "IPv4", policy: "Cluster", address: "10.99.0.100" },
  { name: "own-ipv4", family: "IPv4", policy: "Local", address: "10.99.0.101" },
  { name: "any-ipv6", family: "IPv6", policy: "Cluster", address: "fd99::100" },
  { name: "own-ipv6", family: "IPv6", policy: "Local", address: "fd99::101" },
] as const;
type Service = (typeof services)[number];

const hostOf = (address: string) => (address.includes(":") ? `[${address}]` : address);

const serviceObject = ({ name, family, policy, address }: Service) => ({
  apiVersion: "v1",
  kind: "Service",
  metadata: { name, annotations: { "metallb.io/loadBalancerIPs": address } },
  spec: {
    type: "LoadBalancer",
    selector: { app: "web" },
    ports: [{ port: servicePort }],
    ipFamilies: [family],
    externalTrafficPolicy: policy,
  },
});

const setting = (kind: string, spec: object) => ({
  apiVersion: "metallb.io/v1beta1",
  kind,
  metadata: { name: "lab", namespace },
  spec,
});

interface Workload extends Manifest {
  readonly spec: {
    readonly template: {
      readonly spec: {
        nodeSelector: object;
        readonly containers: readonly [{ image: string; args: string[]; livenessProbe?: object }];
      };
    };
  };
}

/** Upstream's manifests, after the images that they name are on the nodes. */
async function prepareMetalLb({ directory, node }: Cluster): Promise<readonly Manifest[]> {
  const programs = { controller: await goProgram("metallb-controller"), speaker: await goProgram("metallb-speaker") };
  const [module = ""] = (await readFile(`${programs.speaker}.source`, "utf8")).split(" ");
  const source = JSON.parse((await run("go", ["mod", "download", "-json", module], longBuild)).stdout).Dir;
  const manifests = manifestsIn(await readFile(`${source}/config/manifests/metallb-native.yaml`, "utf8"));
  for (const [name, program] of Object.entries(programs)) {
    const isMeant = ({ kind, metadata }: Manifest) => /^(Deployment|DaemonSet)$/.test(kind) && metadata.name === name;
    const { spec } = (manifests.find(isMeant) as Workload).spec.template;
    const [container] = spec.containers;
    // It allows one second, which a busy machine exceeds.
    delete container.livenessProbe;
    if (name === "speaker") spec.nodeSelector = { [speakerLabel]: "yes" };
    // The API server of this cluster is outside the mesh and cannot call a pod.
    else container.args.push("--webhook-mode=disabled");
    const image = await programImage(directory(), container.image, program);
    await Promise.all(nodes.map((host) => node(host).importImage(image)));
  }
  return manifests.filter(({ kind }) => kind !== "ValidatingWebhookConfiguration");
}

/** For a cluster on which weave is installed. */
export function metalLbTests(cluster: Cluster): void {
  const { kubectl, apply, addressOf } = cluster;
  const { webPods, ask, askAll } = webClient(cluster);
  const answerOf = ({ address }: Service, pod?: string) => ask(hostOf(address), pod).catch(() => undefined);
  const local = services.filter(({ policy }) => policy === "Local");
  const clientOf = ({ family }: Service) => (family === "IPv4" ? addressOf(outside) : hostOf(ipv6Of(outside)));

  beforeAll(async () => {
    await kubectl("label", "nodes", "--all", `${speakerLabel}=yes`);
    await apply(await prepareMetalLb(cluster));
    await cluster.awaitDefinitions();
    const pool = setting("IPAddressPool", { addresses: ["10.99.0.100/31", "fd99::100/127"] });
    await apply([pool, setting("L2Advertisement", {}), ...webObjects, ...services.map(serviceObject)]);
    for (const workload of ["deployment/controller", "daemonset/speaker"])
      await kubectl(`--namespace=${namespace}`, "rollout", "status", workload, "--timeout=600s");
    await kubectl("rollout", "status", "daemonset/web", "--timeout=180s");
  }, longBuild.timeoutMs);

  test.each(services.filter(({ policy }) => policy === "Cluster"))(
    "an $family address leads from outside to pods of all nodes",
    ({ address }) => askAll(hostOf(address)),
  );

  test.each(local)("with externalTrafficPolicy Local the pod sees the client's $family address", async (service) => {
    await until(async () => (await answerOf(service)) !== undefined, { what: "an answer", ...longWait });
    expect((await ask(hostOf(service.address))).client).toBe(clientOf(service));
  });

  test("the speaker also answers on weave's bridge until it is told the interfaces; pods connect either way", async () => {
    const [{ address }] = services;
    const pods = (await webPods()).map(({ metadata }) => metadata.name);
    const isAnswered = () =>
      kubectl("exec", pods[0] ?? "", "--", "arping", "-f", "-w3", "-I", "eth0", address).then(Boolean, () => false);
    await until(isAnswered, { what: "an answer to ARP", ...longWait });
    for (const pod of pods) await askAll(address, pod);
    await apply([setting("L2Advertisement", { interfaces: ["eth0"] })]);
    await until(async () => !(await isAnswered()), { what: "no answer to ARP", ...longWait });
    await askAll(address, pods[0]);
    await askAll(address);
  });

  test.each(local)("another node takes over an $family address when its speaker goes", async (service) => {
    // The node that announces the address answers with its own pod.
    await until(async () => (await answerOf(service)) !== undefined, { what: "an answer", ...longWait });
    const { node: former } = await ask(hostOf(service.address));
    await kubectl("label", "node", former, `${speakerLabel}-`);
    const hasMoved = async () => ![former, undefined].includes((await answerOf(service))?.node);
    await until(hasMoved, { what: "an answer of another node", ...longWait });
    expect((await ask(hostOf(service.address))).client).toBe(clientOf(service));
  });
}
