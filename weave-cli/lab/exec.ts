/**
 * Runs a program inside a host or a container of a lab. Standard input, output and error, signals and the exit status
 * pass through. In a host, `weave` is on the PATH and uses that host's router. A container has its own network
 * namespace, but shares the files of its host.
 */
import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { linkLocalAddress } from "../../host/devices/bridge.ts";
import { anyStatus, type RunResult, run, runInForeground } from "../../host/run.ts";
import { hostEnvironment } from "./host-process.ts";
import { containerNamed, hostNamed, labDirectory, readLab } from "./state.ts";
import { entryTo } from "./virtual-host.ts";

export interface LabExecRequest {
  readonly lab: string;
  /** The host or container in which the program runs, such as `h1` or `h1c1`. */
  readonly member: string;
  readonly command: string;
  readonly args: readonly string[];
}

/**
 * Runs the program on this process's terminal, and returns its exit status. That is 128 + N if signal N ended the
 * program, and 127 if the program does not exist.
 * @throws LAB_UNKNOWN, LAB_MEMBER_UNKNOWN, LAB_HOST_DOWN
 */
export async function labExec(request: LabExecRequest): Promise<number> {
  const { args, environment } = await entryInto(await withMeshDns(request));
  return runInForeground("nsenter", args, environment);
}

/**
 * In a container, gives the program a resolv.conf with its host's DNS server, as a runtime would.
 * @throws LAB_UNKNOWN
 */
export async function withMeshDns(request: LabExecRequest): Promise<LabExecRequest> {
  if (!request.member.includes("c") || !existsSync("/etc/resolv.conf")) return request;
  const file = join(labDirectory((await readLab(request.lab)).name), "resolv.conf");
  if (!existsSync(file)) await writeFile(file, `nameserver ${linkLocalAddress}\n`);
  const script = 'mount --bind "$1" /etc/resolv.conf && shift && exec "$@"';
  const args = ["--mount", "--propagation=slave", "sh", "-c", script, "weave", file, request.command, ...request.args];
  return { ...request, command: "unshare", args };
}

/** Like `labExec`, but without a terminal: waits for the end and returns the output. Any exit status is accepted. */
export async function labRun(
  request: LabExecRequest,
  options: { readonly input?: string; readonly timeoutMs?: number } = {},
): Promise<RunResult> {
  const { args, environment } = await entryInto(request);
  return run("nsenter", args, { ...options, environment, acceptStatus: anyStatus });
}

/**
 * Returns the arguments and the environment with which `nsenter` runs the requested program.
 * @throws LAB_UNKNOWN, LAB_MEMBER_UNKNOWN, LAB_HOST_DOWN
 */
export async function entryInto(
  request: LabExecRequest,
): Promise<{ readonly args: readonly string[]; readonly environment: Readonly<Record<string, string>> }> {
  const lab = await readLab(request.lab);
  const isContainer = request.member.includes("c");
  const found = isContainer ? containerNamed(lab, request.member) : undefined;
  const host = found?.host ?? hostNamed(lab, request.member);
  const entry = await entryTo(lab, host, found?.container.netns ?? host.netns);
  // `env --chdir` resolves the working directory again in the host's mount namespace. Otherwise the directory would lie
  // outside the host's mounts. nsenter can do this itself only since util-linux 2.38.
  const args = [...entry, "--", "env", `--chdir=${process.cwd()}`, "--", request.command, ...request.args];
  return { args, environment: hostEnvironment(lab, host) };
}
