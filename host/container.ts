/**
 * Which network namespace a user means by CONTAINER: a namespace's path, its name under /run/netns, a process id, or
 * the id (or its beginning) or name of a container in podman, Docker or containerd. All are asked, because a guess may
 * attach the wrong one: several different answers are an error, which a prefix settles (`podman:web`, `docker:web`,
 * `containerd:web`, `pid:42`, `netns:web`). Cost: that of the runtimes' programs, 50 to 100 ms each.
 */
import { existsSync } from "node:fs";
import { askDocker, dockerPid, listDockerContainers } from "./docker.ts";
import { hostError } from "./error.ts";
import { namedNamespaces, netnsIdentity, netnsIdentityIfAny, netnsOfProcess, ownNetnsIdentity } from "./netns.ts";
import { run } from "./run.ts";

export type ContainerRuntime = "netns" | "process" | "podman" | "docker" | "containerd";

export interface Container {
  /** The id in the endpoint table: the runtime's full id, the namespace's name or path, `pid-PID-INODE`. */
  readonly id: string;
  /** The display name, for messages. */
  readonly name: string;
  /** Path of its network namespace. */
  readonly netns: string;
  /** Device and inode of the namespace, to detect that the path now means another one. */
  readonly identity: string;
  readonly pid: number | undefined;
  readonly runtime: ContainerRuntime;
  /** Its host name, if its runtime reports one. */
  readonly hostname?: string | undefined;
  /** In Docker and podman, with those of its image: see `ownLabelsOf`. */
  readonly labels?: Readonly<Record<string, string>> | undefined;
  /** The id of that image. */
  readonly image?: string | undefined;
  /** `starting`, `healthy` or `unhealthy`; undefined without a health check. */
  readonly health?: string | undefined;
  /** The id of the pod of podman whose network it holds. */
  readonly pod?: string | undefined;
  /** As `Attachment.isInternal`. Undefined: unknown. */
  readonly isInternal?: boolean | undefined;
}

/**
 * @throws HOST_CONTAINER_UNKNOWN, HOST_CONTAINER_AMBIGUOUS, HOST_CONTAINER_NOT_RUNNING,
 *   HOST_CONTAINER_IN_HOST_NETWORK, HOST_NAMESPACE_INVALID
 */
export async function resolveContainer(text: string): Promise<Container> {
  if (text === "" || text.length > 4096) throw unknown(text);
  if (text.startsWith("/")) return checkNotHost(text, await namespaceAtPath(text));
  const candidates = await candidatesOf(text);
  const running = await Promise.all(candidates.filter(isRunning).map(withIdentity));
  const distinct = [...new Map(running.map((container) => [container.identity, container])).values()];
  if (distinct.length > 1) {
    const matches = distinct.map(({ runtime, id }) => `${prefixOf(runtime)}:${id.slice(0, 12)}`).join(", ");
    throw hostError(
      "HOST_CONTAINER_AMBIGUOUS",
      `several containers are called ${text}: ${matches}; use one of these names`,
      {
        container: text,
        matches,
      },
    );
  }
  const [only] = distinct;
  if (only !== undefined) return checkNotHost(text, only);
  const [stopped] = candidates;
  if (stopped === undefined) throw unknown(text);
  throw hostError("HOST_CONTAINER_NOT_RUNNING", `${stopped.runtime} container ${text} is not running; start it first`, {
    container: text,
    runtime: stopped.runtime,
  });
}

/** The ids of a runtime's containers, also of stopped ones. Empty unless it is Docker or podman. Undefined: it does not answer. */
export async function containerIdsOf(runtime: ContainerRuntime | undefined): Promise<readonly string[] | undefined> {
  if (runtime === "docker")
    return dockerPid() === undefined ? undefined : (await listDockerContainers({}))?.map(({ Id }) => String(Id));
  if (runtime !== "podman" || !isOnPath("podman")) return [];
  const { status, stdout } = await run("podman", ["ps", "--all", "--quiet", "--no-trunc"], { acceptStatus: [0, 125] });
  return status === 0 ? stdout.split("\n").filter((id) => id !== "") : undefined;
}

/** A container as a runtime reports it. No namespace means that it does not run. */
interface Candidate extends Omit<Container, "netns" | "identity"> {
  readonly netns: string | undefined;
}

type Running = Candidate & { readonly netns: string };

const lookups: Readonly<Record<string, (text: string) => Promise<readonly Candidate[]>>> = {
  netns: namedNamespace,
  pid: processById,
  podman: podmanContainer,
  docker: dockerContainer,
  containerd: containerdTask,
};

async function candidatesOf(text: string): Promise<readonly Candidate[]> {
  const [prefix = "", ...rest] = text.split(":");
  const lookup = rest.length === 0 ? undefined : lookups[prefix];
  if (lookup !== undefined) return lookup(rest.join(":"));
  return (await Promise.all(Object.values(lookups).map((ask) => ask(text)))).flat();
}

async function namespaceAtPath(path: string): Promise<Container> {
  const identity = await netnsIdentity(path);
  const ofProcess = /^\/proc\/(\d+)\/ns\/net$/.exec(path);
  if (ofProcess) return { ...fromProcess(Number(ofProcess[1]), identity), netns: path, identity };
  const name = path.startsWith(`${namedNamespaces}/`) ? path.slice(namedNamespaces.length + 1) : path;
  return { id: name, name, netns: path, identity, pid: undefined, runtime: "netns" };
}

async function namedNamespace(text: string): Promise<readonly Candidate[]> {
  if (!/^[A-Za-z0-9_.-]+$/.test(text) || text.startsWith(".")) return [];
  const netns = `${namedNamespaces}/${text}`;
  if ((await netnsIdentityIfAny(netns)) === undefined) return [];
  return [{ id: text, name: text, netns, pid: undefined, runtime: "netns" }];
}

async function processById(text: string): Promise<readonly Candidate[]> {
  if (!/^[1-9]\d{0,9}$/.test(text)) return [];
  const netns = netnsOfProcess(Number(text));
  const identity = await netnsIdentityIfAny(netns);
  return identity === undefined ? [] : [{ ...fromProcess(Number(text), identity), netns }];
}

/** The inode is part of the id, because process ids are reused. */
function fromProcess(pid: number, identity: string): Omit<Container, "netns" | "identity"> {
  return { id: `pid-${pid}-${identity.split(":")[1]}`, name: `process ${pid}`, pid, runtime: "process" };
}

async function podmanContainer(text: string): Promise<readonly Candidate[]> {
  if (!isRuntimeName(text) || !isOnPath("podman")) return [];
  const args = ["container", "inspect", "--format", "json", text];
  const { status, stdout } = await run("podman", args, { acceptStatus: [0, 125] });
  if (status !== 0) return [];
  return (JSON.parse(stdout) as Inspected[]).map((inspected) => fromInspection(inspected, "podman"));
}

/** The fields that we read from the answers of podman and Docker. */
interface Inspected {
  readonly Id: string;
  readonly Name: string;
  readonly Image?: string;
  readonly State: {
    readonly Running: boolean;
    readonly Pid: number;
    readonly Health?: { readonly Status: string } | null;
  };
  readonly IsInfra?: boolean;
  readonly Pod?: string;
  readonly Config?: {
    readonly Hostname?: string;
    readonly Domainname?: string;
    readonly Labels?: Container["labels"] | null;
  };
}

function fromInspection(inspected: Inspected, runtime: "podman" | "docker"): Candidate {
  const { Running: isUp, Pid: pid } = inspected.State;
  const netns = isUp && pid > 0 ? netnsOfProcess(pid) : undefined;
  const hostname = [inspected.Config?.Hostname, inspected.Config?.Domainname].filter(Boolean).join(".");
  const name = inspected.Name.replace(/^\//, "");
  const [labels, image] = [inspected.Config?.Labels ?? {}, inspected.Image];
  const [health, pod] = [inspected.State.Health?.Status, inspected.IsInfra ? inspected.Pod : undefined];
  return { id: inspected.Id, name, netns, pid: isUp ? pid : undefined, runtime, hostname, labels, image, health, pod };
}

async function dockerContainer(text: string): Promise<readonly Candidate[]> {
  if (!isRuntimeName(text)) return [];
  const answer = await askDocker(`/containers/${encodeURIComponent(text)}/json`);
  return answer?.status === 200 ? [fromInspection(JSON.parse(answer.text) as Inspected, "docker")] : [];
}

/** As `ctr` looks for it. */
const containerdSocket = () => process.env["CONTAINERD_ADDRESS"] ?? "/run/containerd/containerd.sock";
/** Without a daemon `ctr` would wait for one. */
const ctrPatience = ["--connect-timeout", "2s"];

/** containerd keeps containers in namespaces of its own (`k8s.io`, `default`); all are searched. */
async function containerdTask(text: string): Promise<readonly Candidate[]> {
  if (!isRuntimeName(text) || !isOnPath("ctr") || !existsSync(containerdSocket())) return [];
  const listed = await run("ctr", [...ctrPatience, "namespaces", "ls", "-q"], { acceptStatus: [0, 1] });
  const namespaces = listed.stdout.split("\n").filter((line) => line !== "" && line !== "moby");
  const found = await Promise.all(namespaces.map((namespace) => containerdTasksIn(namespace, text)));
  return found.flat();
}

const shortestIdPrefix = 6;

async function containerdTasksIn(namespace: string, text: string): Promise<readonly Candidate[]> {
  const tasks = await run("ctr", ["-n", namespace, "tasks", "ls"], { acceptStatus: [0, 1] });
  // TASK PID STATUS, with a line of headings.
  const rows = tasks.stdout.split("\n").map((line) => line.trim().split(/\s+/));
  const matching = rows.filter(([id = "", pid = ""]) => {
    const means = id === text || (text.length >= shortestIdPrefix && id.startsWith(text));
    return means && /^\d+$/.test(pid);
  });
  return matching.map(([id = "", pid = "", status]): Candidate => {
    const netns = status === "RUNNING" ? netnsOfProcess(Number(pid)) : undefined;
    return { id, name: id, netns, pid: netns === undefined ? undefined : Number(pid), runtime: "containerd" };
  });
}

function isRuntimeName(text: string): boolean {
  return /^[A-Za-z0-9][A-Za-z0-9_.-]*$/.test(text);
}

function isOnPath(program: string): boolean {
  const folders = (process.env["PATH"] ?? "").split(":");
  return folders.some((folder) => folder !== "" && existsSync(`${folder}/${program}`));
}

function isRunning(candidate: Candidate): candidate is Running {
  return candidate.netns !== undefined;
}

async function withIdentity(candidate: Running): Promise<Container> {
  return { ...candidate, identity: await netnsIdentity(candidate.netns) };
}

async function checkNotHost(text: string, container: Container): Promise<Container> {
  const ofHost = [ownNetnsIdentity, await netnsIdentityIfAny("/proc/1/ns/net")];
  if (!ofHost.includes(container.identity)) return container;
  throw hostError(
    "HOST_CONTAINER_IN_HOST_NETWORK",
    `${text} uses the host's own network, which reaches the overlay by other means; only a container with a network namespace of its own can be attached`,
    { container: text },
  );
}

function prefixOf(runtime: ContainerRuntime): string {
  return runtime === "process" ? "pid" : runtime;
}

function unknown(text: string): Error {
  return hostError(
    "HOST_CONTAINER_UNKNOWN",
    `no running container, network namespace or process is called ${JSON.stringify(text)} (asked: /run/netns, processes, podman, docker, containerd)`,
    { container: text },
  );
}
