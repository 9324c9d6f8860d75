/**
 * Resolves the argument CONTAINER of a command to a network namespace. The argument is a namespace's path, its name
 * under /run/netns, a process id, or the name, id or id prefix of a container in podman, Docker or containerd.
 *
 * All sources are asked, because a guess might attach the wrong container. Several different matches are an error,
 * which the user resolves with a prefix (`podman:web`, `docker:web`, `containerd:web`, `pid:42`, `netns:web`). Each
 * runtime's program takes 50 to 100 ms.
 */
import { existsSync } from "node:fs";
import { hostError } from "../error.ts";
import { namedNamespaces, netnsIdentity, netnsIdentityIfAny, netnsOfProcess, ownNetnsIdentity } from "../netns.ts";
import { run } from "../run.ts";
import { askDocker } from "./docker.ts";
import { parseInspected, type SentInspection } from "./runtime-container.ts";

export type ContainerRuntime = "netns" | "process" | "podman" | "docker" | "containerd";

export interface Container {
  /** The id in the endpoint table: the runtime's full id, the namespace's name or path, or `pid-PID-INODE`. */
  readonly id: string;
  /** The display name, for messages. */
  readonly name: string;
  /** The path of the container's network namespace. */
  readonly netns: string;
  /** The namespace's device and inode. They reveal when the path has come to refer to a different namespace. */
  readonly identity: string;
  readonly pid: number | undefined;
  readonly runtime: ContainerRuntime;
  /** The container's host name, if its runtime reports one. */
  readonly hostname?: string | undefined;
  /** The labels that Docker or podman reports. They include the image's labels, which `ownLabelsOf` removes. */
  readonly labels?: Readonly<Record<string, string>> | undefined;
  /** The id of the container's image. */
  readonly image?: string | undefined;
}

/**
 * Finds the running container, network namespace or process that a user named.
 * @throws HOST_CONTAINER_UNKNOWN, HOST_CONTAINER_AMBIGUOUS, HOST_CONTAINER_NOT_RUNNING,
 *   HOST_CONTAINER_IN_HOST_NETWORK, HOST_NAMESPACE_INVALID
 */
export async function resolveContainer(text: string): Promise<Container> {
  if (text === "" || text.length > 4096) throw unknown(text);
  const candidates = text.startsWith("/") ? [await namespaceAt(text)] : await candidatesOf(text);
  const running = new Map<string, Container>();
  for (const { netns, ...candidate } of candidates) {
    if (netns === undefined) continue;
    const identity = await netnsIdentity(netns);
    running.set(identity, { ...candidate, netns, identity });
  }
  if (running.size > 1) {
    const matches = Array.from(
      running.values(),
      ({ runtime, id }) => `${runtime === "process" ? "pid" : runtime}:${id.slice(0, 12)}`,
    ).join(", ");
    const message = `multiple containers match ${text}: ${matches}; use one of these names`;
    throw hostError("HOST_CONTAINER_AMBIGUOUS", message, { container: text, matches });
  }
  const [only] = running.values();
  if (only !== undefined) return checkNotHost(text, only);
  const runtime = candidates[0]?.runtime;
  if (runtime === undefined) throw unknown(text);
  const message = `${runtime} container ${text} is not running; start it first`;
  throw hostError("HOST_CONTAINER_NOT_RUNNING", message, { container: text, runtime });
}

/** A container as a runtime reports it. `netns` is undefined if the container is not running. */
interface Candidate extends Omit<Container, "netns" | "identity"> {
  readonly netns: string | undefined;
}

const lookups: Readonly<Record<string, (text: string) => Promise<readonly Candidate[]>>> = {
  netns: async (text) => (/^[\w-][\w.-]*$/.test(text) ? namespaceIfAny(`${namedNamespaces}/${text}`) : []),
  pid: async (text) => (/^[1-9]\d{0,9}$/.test(text) ? namespaceIfAny(netnsOfProcess(Number(text))) : []),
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

/** @throws HOST_NAMESPACE_INVALID */
async function namespaceAt(netns: string): Promise<Candidate> {
  const pid = /^\/proc\/(\d+)\/ns\/net$/.exec(netns)?.[1];
  if (pid === undefined) {
    const name = netns.startsWith(`${namedNamespaces}/`) ? netns.slice(namedNamespaces.length + 1) : netns;
    return { id: name, name, netns, pid, runtime: "netns" };
  }
  // The inode is part of the id, because process ids are reused.
  const id = `pid-${Number(pid)}-${(await netnsIdentity(netns)).split(":")[1]}`;
  return { id, name: `process ${Number(pid)}`, netns, pid: Number(pid), runtime: "process" };
}

async function namespaceIfAny(netns: string): Promise<readonly Candidate[]> {
  return (await netnsIdentityIfAny(netns)) === undefined ? [] : [await namespaceAt(netns)];
}

async function podmanContainer(text: string): Promise<readonly Candidate[]> {
  if (!isRuntimeName(text) || !isOnPath("podman")) return [];
  const args = ["container", "inspect", "--format", "json", text];
  const { status, stdout } = await run("podman", args, { acceptStatus: [0, 125] });
  if (status !== 0) return [];
  return (JSON.parse(stdout) as SentInspection[]).map((inspected) => fromInspection(inspected, "podman"));
}

function fromInspection(inspected: SentInspection, runtime: "podman" | "docker"): Candidate {
  const { id, name, netns, pid, hostname, labels, image } = parseInspected(inspected);
  return { id, name, netns, pid, runtime, hostname, labels, image };
}

async function dockerContainer(text: string): Promise<readonly Candidate[]> {
  if (!isRuntimeName(text)) return [];
  const answer = await askDocker(`/containers/${encodeURIComponent(text)}/json`);
  return answer?.status === 200 ? [fromInspection(JSON.parse(answer.text) as SentInspection, "docker")] : [];
}

/** Returns the path of containerd's socket, determined in the same way as `ctr` does. */
const containerdSocket = () => process.env["CONTAINERD_ADDRESS"] ?? "/run/containerd/containerd.sock";
/** Arguments that keep `ctr` from waiting long if containerd is not running. */
const ctrTimeoutFlags = ["--connect-timeout", "2s"];

/** Finds the containerd containers that match `text`, in containerd's own namespaces (`k8s.io`, `default`, etc.). */
async function containerdTask(text: string): Promise<readonly Candidate[]> {
  if (!isRuntimeName(text) || !isOnPath("ctr") || !existsSync(containerdSocket())) return [];
  const listed = await run("ctr", [...ctrTimeoutFlags, "namespaces", "ls", "-q"], { acceptStatus: [0, 1] });
  const namespaces = listed.stdout.split("\n").filter((line) => line !== "" && line !== "moby");
  const found = await Promise.all(namespaces.map((namespace) => containerdTasksIn(namespace, text)));
  return found.flat();
}

const shortestIdPrefix = 6;

async function containerdTasksIn(namespace: string, text: string): Promise<readonly Candidate[]> {
  const tasks = await run("ctr", ["-n", namespace, "tasks", "ls"], { acceptStatus: [0, 1] });
  // The output has a heading line, and the columns TASK, PID and STATUS.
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
  const directories = (process.env["PATH"] ?? "").split(":");
  return directories.some((directory) => directory !== "" && existsSync(`${directory}/${program}`));
}

async function checkNotHost(text: string, container: Container): Promise<Container> {
  const ofHost = [ownNetnsIdentity, await netnsIdentityIfAny("/proc/1/ns/net")];
  if (!ofHost.includes(container.identity)) return container;
  throw hostError(
    "HOST_CONTAINER_IN_HOST_NETWORK",
    `${text} uses host networking, so it reaches the mesh through the host; only containers with their own network namespace can be attached`,
    { container: text },
  );
}

function unknown(text: string): Error {
  return hostError(
    "HOST_CONTAINER_UNKNOWN",
    `no running container, network namespace or process matches ${JSON.stringify(text)} (searched: /run/netns, processes, podman, docker, containerd)`,
    { container: text },
  );
}
