/** Asks this host's podman, which has no daemon, by its command. */
import { WeaveError } from "../base/error.ts";
import { fieldsAt, isFields, parseJson, textAt } from "../base/fields.ts";
import type { Container } from "./container.ts";
import { run, runResident } from "./run.ts";

/** A container has started or ended, or its health check has run. */
export interface PodmanEvent {
  readonly container: string;
  readonly pod: string | undefined;
  /** `start`, `died`, or the health: `starting`, `healthy`, `unhealthy`. */
  readonly status: string | undefined;
}

/** A container's start waits for podman's log of events. */
const logMsMax = 10_000;

/** False only if that is certain. Unlike `podman inspect`, it does not wait for a container that is starting. */
export function mayBeKnownToPodman(id: string): Promise<boolean> {
  return run("podman", ["container", "exists", id], { acceptStatus: [0, 1] }).then(
    ({ status }) => status === 0,
    (error: unknown) => !(error instanceof WeaveError && error.code === "HOST_COMMAND_MISSING"),
  );
}

/** From the log of events, which does not wait either. Undefined: podman has no log, or the event has left it. */
export async function createdInPodman(id: string): Promise<Pick<Container, "labels" | "image"> | undefined> {
  const words = ["events", "--stream=false", "--format=json", "--filter=event=create", `--filter=container=${id}`];
  const read = (...since: string[]) =>
    run("podman", [...words, ...since], { timeoutMs: logMsMax }).then(
      ({ stdout }) => parseJson(stdout),
      () => undefined,
    );
  // The whole journal takes long to read, and most containers start soon after their creation.
  const fields = (await read("--since=1h")) ?? (await read());
  if (!isFields(fields)) return undefined;
  return { labels: fieldsAt(fields, "Attributes") as Container["labels"], image: textAt(fields, "Image") };
}

/** A pod is healthy if each of its containers that has a health check runs and passes it. */
export async function inspectPod(id: string): Promise<{ readonly name: string; readonly isHealthy: boolean }> {
  const { stdout } = await run("podman", [
    "ps",
    "--all",
    "--pod",
    `--filter=pod=${id}`,
    "--format={{.PodName}} {{.Status}}",
  ]);
  const checked = stdout.split("\n").filter((line) => /\([a-z]+\)$/.test(line));
  return { name: stdout.split(" ")[0] || id, isHealthy: checked.every((line) => /^\S+ Up .*\(healthy\)$/.test(line)) };
}

/** A network of another driver than weave. */
export interface PodmansNetwork {
  readonly name: string;
  readonly isInternal: boolean;
  /** podman's own DNS server answers on it. */
  readonly hasDns: boolean;
}

/** By a running container's id. */
export async function podmansOwnNetworks(): Promise<ReadonlyMap<string, readonly PodmansNetwork[]>> {
  const rowsOf = async (...words: string[]) =>
    (await run("podman", words)).stdout.split("\n").flatMap((line) => (line === "" ? [] : [line.split(",")]));
  const networks = (await rowsOf("network", "ls", "--format={{.Name}},{{.Driver}},{{.Internal}},{{.DNSEnabled}}"))
    .filter(([, driver]) => !driver?.startsWith("weave"))
    .map(([name = "", driver, internal, dns]) => ({
      name,
      isInternal: internal === "true",
      hasDns: dns === "true" && driver === "bridge",
    }));
  const containers = await rowsOf("ps", "--no-trunc", "--format={{.ID}},{{.Networks}}");
  return new Map(containers.map(([id = "", ...own]) => [id, networks.filter(({ name }) => own.includes(name))]));
}

/** Reports the events from `sinceMs` on, a Unix time, and returns a function that ends this. `onEnd` is called in either case. */
export function watchPodman(
  sinceMs: number,
  onEvent: (happened: PodmanEvent) => void,
  onEnd: (reason: string) => void,
): () => void {
  const filters = ["type=container", "event=start", "event=died", "event=health_status"].map(
    (one) => `--filter=${one}`,
  );
  const onLine = (line: string) => {
    const fields = parseJson(line);
    if (!isFields(fields)) return;
    const status = textAt(fields, "health_status") ?? textAt(fields, "Status");
    onEvent({ container: textAt(fields, "ID") ?? "", pod: textAt(fields, "PodID"), status });
  };
  // If the router is killed, the next event ends the program, because its output is closed.
  const args = ["events", "--format=json", `--since=${new Date(sinceMs).toISOString()}`, ...filters];
  return runResident("podman", undefined, onLine, onEnd, args).stop;
}
