/**
 * Runs our DaemonSets and our Deployment as kubelet would, with podman on a lab's host: each container with the mounts,
 * environment and rights that the manifests give it, from the image's file system. Where a runtime looks for plugins
 * and networks is a folder of the test, since a lab's hosts share the machine's.
 */
import { readFileSync } from "node:fs";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { type Manifest, manifestsIn } from "../kube/manifests.ts";
import type { MeshLab } from "./mesh-lab.ts";

interface Container {
  readonly name: string;
  readonly command: readonly string[];
  readonly env?: readonly Variable[];
  readonly securityContext: SecurityContext;
  readonly volumeMounts: readonly { readonly name: string; readonly mountPath: string; readonly readOnly?: boolean }[];
}

interface Variable {
  readonly name: string;
  readonly value?: string;
  readonly valueFrom?: { readonly fieldRef?: object };
}

interface SecurityContext {
  readonly runAsUser?: number;
  readonly privileged?: boolean;
  readonly allowPrivilegeEscalation?: boolean;
  readonly readOnlyRootFilesystem?: boolean;
  readonly capabilities?: { readonly drop: readonly string[] };
}

interface PodSpec {
  readonly hostPID?: boolean;
  readonly automountServiceAccountToken?: boolean;
  readonly containers: readonly Container[];
  readonly volumes: readonly {
    readonly name: string;
    readonly hostPath?: { readonly path: string; readonly type: string };
    readonly secret?: object;
    readonly configMap?: { readonly name: string };
  }[];
}

const file = fileURLToPath(new URL("../../deploy/kubernetes/weave.yaml", import.meta.url));
const manifests = manifestsIn(readFileSync(file, "utf8"));
const pods = manifests
  .filter(({ kind }) => kind === "DaemonSet" || kind === "Deployment")
  .map(
    (manifest) =>
      (manifest as Manifest & { readonly spec: { readonly template: { readonly spec: PodSpec } } }).spec.template.spec,
  );

export interface Node {
  readonly host: string;
  /** The test's. */
  readonly folder: string;
  /** The file system that `rootfs.sh` made. */
  readonly image: string;
  /** The data that the controller wrote into its ConfigMap. */
  readonly mesh: string;
  readonly apiServer: { readonly address: string; readonly port: string };
}

/** The API server's certificate and a token are in `folder/serviceaccount`. */
const accountFolder = "/var/run/secrets/kubernetes.io/serviceaccount";

/** On the node: the runtime's folders are the test's. */
export function placeOn({ folder, host }: Node, path: string): string {
  return path.includes("/cni/") ? join(folder, host, path) : path;
}

/** Starts one container of our pods. */
export async function startContainer(lab: MeshLab, node: Node, name: string): Promise<void> {
  const pod = pods.find(({ containers }) => containers.some((container) => container.name === name)) as PodSpec;
  const container = pod.containers.find((one) => one.name === name) as Container;
  const words = [
    "--detach",
    "--restart=always",
    `--name=${name}`,
    "--network=host",
    "--uts=host",
    ...(pod.hostPID === true ? ["--pid=host"] : []),
    ...rightsOf(container.securityContext),
    `--env=KUBERNETES_SERVICE_HOST=${node.apiServer.address}`,
    `--env=KUBERNETES_SERVICE_PORT=${node.apiServer.port}`,
    ...(container.env ?? []).map((variable) => `--env=${variable.name}=${textOf(variable, node)}`),
    ...(await mountsOf(pod, container, node)),
  ];
  await lab.ok(node.host, "podman", "run", ...words, "--rootfs", `${node.image}:O`, ...container.command);
}

function rightsOf({
  runAsUser,
  privileged,
  allowPrivilegeEscalation,
  readOnlyRootFilesystem,
  capabilities,
}: SecurityContext) {
  return [
    `--user=${runAsUser ?? 0}`,
    ...(privileged === true ? ["--privileged"] : []),
    ...(allowPrivilegeEscalation === false ? ["--security-opt=no-new-privileges"] : []),
    ...(readOnlyRootFilesystem === true ? ["--read-only", "--read-only-tmpfs=false"] : []),
    ...(capabilities?.drop ?? []).map((capability) => `--cap-drop=${capability}`),
  ];
}

function textOf({ value = "", valueFrom }: Variable, { host }: Node): string {
  return valueFrom?.fieldRef === undefined ? value : host;
}

async function mountsOf(pod: PodSpec, container: Container, node: Node): Promise<readonly string[]> {
  const mounts = container.volumeMounts.map(async ({ name, mountPath, readOnly }) => {
    const volume = pod.volumes.find((one) => one.name === name);
    if (volume?.secret) return `--volume=${join(node.folder, "secret")}:${mountPath}/secret:ro`;
    const from =
      volume?.hostPath === undefined ? await filesOf(volume?.configMap?.name, node) : await made(volume.hostPath, node);
    return `--volume=${from}:${mountPath}${readOnly === true ? ":ro" : ""}`;
  });
  const account = `--volume=${join(node.folder, "serviceaccount")}:${accountFolder}:ro`;
  return [...(await Promise.all(mounts)), ...(pod.automountServiceAccountToken === false ? [] : [account])];
}

async function made({ path, type }: { readonly path: string; readonly type: string }, node: Node): Promise<string> {
  const place = placeOn(node, path);
  if (type === "DirectoryOrCreate") await mkdir(place, { recursive: true });
  if (type === "FileOrCreate") await writeFile(place, "", { flag: "a" });
  return place;
}

/** A ConfigMap's, as kubelet lays them out. */
async function filesOf(configMap: string | undefined, node: Node): Promise<string> {
  const { data = { join: node.mesh } } = manifests.find(
    ({ kind, metadata }) => kind === "ConfigMap" && metadata.name === configMap,
  ) as Manifest & {
    readonly data?: Readonly<Record<string, string>>;
  };
  const folder = join(node.folder, node.host, `${configMap}`);
  await mkdir(folder, { recursive: true });
  for (const [name, text] of Object.entries(data)) await writeFile(join(folder, name), text);
  return folder;
}
