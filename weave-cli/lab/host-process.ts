/**
 * Runs the product inside a virtual host. Only this file knows the router's command line, its socket and its processes.
 * A lab's router runs in the foreground and without a supervisor, so that a killed router stays dead until a user or a
 * test starts it.
 */

import { existsSync, readFileSync } from "node:fs";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { WeaveClient } from "../../api/client.ts";
import { usesMax } from "../../api/defaults.ts";
import { runPaths } from "../../api/paths.ts";
import { fallBackTo } from "../../base/ignored-errors.ts";
import { whileProgressing } from "../../base/process-progress.ts";
import { readText } from "../../host/files/text-file.ts";
import { installation, isProgram } from "../../host/program.ts";
import { runInBackground } from "../../host/run.ts";
import { labError } from "./error.ts";
import { commandLineOf, isLabProcessAlive, type ProcessRecord, processesIn, recordOf } from "./process.ts";
import { hostsOf, type Lab, type LabHost, labDirectory, readHolder } from "./state.ts";
import { addressToDial, isLinked } from "./underlay.ts";
import { entryTo } from "./virtual-host.ts";

/**
 * Returns the path of the `weave` command that a host runs: that of this installation, unless the lab names another.
 */
export function launcherOf(lab: Lab, host: LabHost): string {
  return lab.launchers?.[host.name] ?? join(installation, "weave");
}

/** The folder that comes first on the host's PATH. It holds only `weave`, unlike the installation's own folder. */
export function programsDirectory(host: LabHost): string {
  return join(host.directory, "bin");
}

/** Returns the path of a host's copy of the mesh's password. */
export function passwordFile(lab: string, host = "h1"): string {
  return join(labDirectory(lab), host, "etc/password");
}

export function tokenFile(lab: string): string {
  return join(labDirectory(lab), "token");
}

/**
 * Returns a client with which code outside the host calls the host's router. The default timeout is long, because all
 * routers of a lab may share one processor.
 */
export function createLabClient(host: Pick<LabHost, "directory">, timeoutMs = 20_000): WeaveClient {
  return new WeaveClient({ socket: join(host.directory, "run/weave.sock"), timeoutMs });
}

/**
 * Returns the arguments that launch a host's router. The lab's own flags come last, and so override the others.
 * The targets are the linked hosts that can be dialled; a host behind a NAT must dial this host instead.
 */
export function launchArguments(lab: Lab, host: LabHost): readonly string[] {
  const targets = hostsOf(lab)
    .filter((peer) => peer.number !== host.number && isLinked(lab, host.number, peer.number))
    .flatMap((neighbour) => addressToDial(host, neighbour) ?? []);
  const isFounder = host.number === founderOf(lab)?.number;
  return [
    "launch",
    "--foreground",
    `--name=${host.name}`,
    ...membershipFlags(lab, host, isFounder),
    ...(lab.launchFlags ?? []),
    // The founder of a mesh has no host to connect to.
    ...(isFounder ? [] : targets),
  ];
}

/** Returns the host that founds the mesh: the first that others can dial. Undefined in a mesh without invitations. */
export function founderOf(lab: Lab): LabHost | undefined {
  if (!lab.encrypt || lab.password === true) return undefined;
  const hosts = hostsOf(lab);
  return hosts.find((host) => host.isPublic) ?? hosts.find((host) => host.privateAddress !== undefined);
}

function membershipFlags(lab: Lab, host: LabHost, isFounder: boolean): readonly string[] {
  if (lab.password === true) return [`--password-file=${passwordFile(lab.name, host.name)}`];
  if (!lab.encrypt) return ["--open"];
  return isFounder ? [] : [`--join=${readFileSync(tokenFile(lab.name), "utf8")}`];
}

/** Has the founder create a token for all other hosts, and stores it in the lab's token file. */
export async function inviteHosts(lab: Lab, founder: LabHost): Promise<void> {
  const request = {
    uses: usesMax,
    seconds: 366 * 86_400,
    addresses: [addressToDial(founder, founder) ?? founder.address],
  };
  const { token } = await createLabClient(founder).call("POST /v1/members/invitations", request);
  await writeFile(tokenFile(lab.name), token, { mode: 0o600 });
}

/** Starts the host's router, unless it runs already. `awaitRouter` waits until it is ready. @throws LAB_HOST_DOWN */
export async function startLabRouter(lab: Lab, host: LabHost): Promise<void> {
  if ((await processesOf(host, "router")).length > 0) return;
  await mkdir(join(host.directory, "run"), { recursive: true, mode: 0o755 });
  const inside = [...(await entryTo(lab, host)), "--", launcherOf(lab, host), ...launchArguments(lab, host)];
  const pid = await runInBackground("nsenter", inside, {
    logFile: consoleLog(host),
    workingDirectory: "/",
    environment: hostEnvironment(lab, host),
  });
  const launched = await recordOf(pid);
  if (launched !== undefined) launchedOf.set(host.netns, launched);
}

/**
 * Waits until the host's router answers, for as long as it makes progress.
 * @throws LAB_NOT_READY with the last line of the router's log, when it has made no progress for `idleMsMax` or as soon
 * as its process has ended
 */
export async function awaitRouter(lab: Lab, host: LabHost, idleMsMax = 60_000, signal?: AbortSignal): Promise<void> {
  const client = createLabClient(host);
  const { socket, startStep } = runPaths({ WEAVE_RUN_DIR: join(host.directory, "run") });
  const progress = {
    async pids() {
      // Prefer the launched process: it is not recognizable as a router until `nsenter` and the launcher have run.
      const launched = launchedOf.get(host.netns);
      const processes =
        launched && (await isLabProcessAlive(launched)) ? [launched] : await processesOf(host, "router");
      return processes.map(({ pid }) => pid);
    },
    step: () => readText(startStep) || "loading its program",
    idleMsMax,
  };
  const askVersion = () =>
    client.call("GET /v1/version").then(
      () => "ready",
      (error: Error) => error.message,
    );
  let answer = "";
  let ended = false;
  const outcome = await whileProgressing(progress, async () => {
    // A request that fails costs much more CPU time than this check, and a start takes many rounds.
    answer = existsSync(socket) ? await askVersion() : `${socket} does not exist`;
    if (answer === "ready") return "ready";
    // `ended` was set in the previous round, so the API is tried once more after the launched process has ended. That
    // process may have left another one running as the router.
    if (ended) return "ended";
    signal?.throwIfAborted();
    const launched = launchedOf.get(host.netns);
    ended = launched !== undefined && !(await isLabProcessAlive(launched));
    return undefined;
  });
  if (outcome.ok && outcome.value === "ready") return;
  const said = await lastLineOf(consoleLog(host));
  const how = outcome.ok ? "its process exited" : `it ${outcome.error} while ${progress.step()}`;
  throw labError(
    "LAB_NOT_READY",
    `the router on ${host.name} did not become ready: ${how}; last log line: ${said || "none"}`,
    { lab: lab.name, what: host.name, answer, log: consoleLog(host) },
  );
}

export function hostEnvironment(lab: Lab, host: LabHost): Readonly<Record<string, string>> {
  return {
    PATH: `${programsDirectory(host)}:${process.env["PATH"] ?? "/usr/sbin:/usr/bin:/sbin:/bin"}`,
    // Lab hosts share the ids of firmware and disk. Override these ids, so that they look like separate machines.
    WEAVE_MACHINE_FACTS: `${lab.name}/${host.name}/${lab.createdAt}`,
    WEAVE_LAB: lab.name,
    WEAVE_LAB_HOST: host.name,
  };
}

/** Where the router's standard output and error go. */
export function consoleLog(host: LabHost): string {
  return join(host.directory, "log/console.log");
}

/** Returns the end of the file's last line, or an empty string if the file is missing or empty. */
async function lastLineOf(file: string): Promise<string> {
  const text = await readFile(file, "utf8").catch(fallBackTo("", "lab-log-is-unreadable"));
  return text.trimEnd().split("\n").at(-1)?.slice(-500) ?? "";
}

/** The host's processes of one kind; `router` includes the command that launched it. */
export async function processesOf(host: LabHost, kind: "router" | "datapath"): Promise<readonly ProcessRecord[]> {
  const holder = await readHolder(host);
  if (holder === undefined) return [];
  const found: ProcessRecord[] = [];
  for (const candidate of await processesIn(new Set(), [holder])) {
    if (isKind(await commandLineOf(candidate.pid), kind)) found.push(candidate);
  }
  return found;
}

/** Routers that this process started, to detect at once when one exits before it is ready. */
const launchedOf = new Map<string, ProcessRecord>();

function isKind(words: readonly string[], kind: "router" | "datapath"): boolean {
  const first = words.slice(0, 8);
  const runs = (program: string) => first.some((word) => isProgram(word, program));
  if (kind === "datapath") return runs("build/weave-datapath");
  // Count the supervisor as part of the router. A router that a user launched in the host without --foreground has one,
  // which would restart a killed router.
  if (runs("router/main") || runs("router/supervisor")) return true;
  return (runs("weave-cli/main") || first.some((word) => word.endsWith("/weave"))) && words.includes("launch");
}
