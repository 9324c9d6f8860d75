/** Calls podman's plugin as netavark does: the real executable, on the first host of a lab. */
import { fileURLToPath } from "node:url";
import { expect } from "vitest";
import { labRun } from "../../weave-cli/lab/exec.ts";
import type { MeshLab } from "./mesh-lab.ts";

const executable = fileURLToPath(new URL("../../build/weave-cni", import.meta.url));
export const network = { name: "mesh", id: "0".repeat(64), driver: "weave", internal: false, dns_enabled: true };

interface Output {
  readonly error?: string;
  readonly interfaces?: { readonly eth0: { readonly subnets: readonly { ipnet: string; gateway?: string }[] } };
  readonly dns_server_ips?: readonly string[];
}

export function netavarkCaller(lab: MeshLab) {
  return async (words: readonly string[], input: object, environment: readonly string[] = []) => {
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
