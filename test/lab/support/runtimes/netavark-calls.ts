/**
 * Calls podman's plugin as netavark does: the real executable, on the first host of a lab. There is no podman then, so a script
 * answers the router's questions about the containers. runtimes.slow.test.ts has podman itself.
 */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect } from "vitest";
import { labRun } from "../../../../weave-cli/lab/exec.ts";
import { programsDirectory } from "../../../../weave-cli/lab/host-process.ts";
import { hostNamed, readLab } from "../../../../weave-cli/lab/state.ts";
import type { MeshLab } from "../mesh-lab.ts";

const executable = fileURLToPath(new URL("../../../../build/weave-cni", import.meta.url));
export const network = { name: "mesh", id: "0".repeat(64), driver: "weave", internal: false, dns_enabled: true };

interface Output {
  readonly error?: string;
  readonly interfaces?: { readonly eth0: { readonly subnets: readonly { ipnet: string; gateway?: string }[] } };
  readonly dns_server_ips?: readonly string[];
}

/** Its lists are empty. In other commands the last argument is the container's id. */
const podman =
  '#!/bin/sh\ncase $1 in ps | network) exec echo [] ;; esac\nfor id; do :; done\ncat "$0.$id" || exit 125\n';

/** The container's process ends with the lab. */
async function startContainer(lab: MeshLab, id: string, netns: string): Promise<void> {
  const program = lab.start("h1", "nsenter", `--net=${netns}`, "sh", "-c", "echo $$; exec sleep infinity");
  await program.printed("\n");
  const script = join(programsDirectory(hostNamed(await readLab(lab.name), "h1")), "podman");
  await writeFile(script, podman, { mode: 0o755 });
  const inspected = { Id: id, Name: "web", State: { Running: true, Pid: Number(program.stdout()) } };
  await writeFile(`${script}.${id}`, JSON.stringify([inspected]));
}

export function netavarkCaller(lab: MeshLab) {
  return async (words: readonly string[], input: object, environment: readonly string[] = []) => {
    const [command, netns = ""] = words;
    if (command === "setup" && "container_id" in input) await startContainer(lab, String(input.container_id), netns);
    const args = [...environment, "bash", "-c", 'exec -a weave "$@"', "bash", executable, ...words];
    const request = { lab: lab.name, member: "h1", command: "env", args };
    const { status, stdout } = await labRun(request, { input: JSON.stringify(input), timeoutMs: 100_000 });
    const output = stdout === "" ? undefined : (JSON.parse(stdout) as Output);
    expect(status, stdout).toBe(output?.error === undefined ? 0 : 1);
    return output;
  };
}

/** The input of `setup` and `teardown`, for the container whose id repeats `digit`. */
export const container = (digit: string, options: object = {}, more: object = {}) => ({
  container_id: digit.repeat(64),
  container_name: "web",
  network,
  network_options: { interface_name: "eth0", aliases: ["www", digit.repeat(12)], ...options },
  ...more,
});
