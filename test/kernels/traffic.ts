/** Steps that the tests in virtual machines share. They poll slowly, because waiting costs a virtual machine nothing and programs cost much. */
import { expect } from "vitest";
import { netnsOfName } from "../../host/netns.ts";
import { type MeshLab, until } from "../lab/support/mesh-lab.ts";

export function namespaceOf(lab: MeshLab, container: string): string {
  return netnsOfName(lab.containers().find(({ name }) => name === container)?.netns ?? "");
}

export async function reaches(lab: MeshLab, from: string, address: string): Promise<void> {
  await until(async () => (await lab.exec(from, "ping", "-c2", "-w5", address)).status === 0, {
    what: `${address} to answer ${from}`,
    everyMs: 1_000,
  });
}

export async function isSilent(lab: MeshLab, from: string, address: string, ...flags: string[]): Promise<void> {
  expect((await lab.exec(from, "ping", "-c2", "-w3", ...flags, address)).stdout).toContain(" 0 received");
}

/** Applies a policy that admits no connection to the container. `host` is the container's, and an admin. */
export async function denyAll(lab: MeshLab, host: string, container: string): Promise<void> {
  const labels = { app: "closed" };
  await lab.client(host).call("POST /v1/containers", { container: namespaceOf(lab, container), labels });
  const policy = {
    apiVersion: "networking.k8s.io/v1",
    kind: "NetworkPolicy",
    metadata: { name: "deny" },
    spec: { podSelector: { matchLabels: labels } },
  };
  await lab.client(host).call("POST /v1/policy/objects", { manifests: [policy] });
}
