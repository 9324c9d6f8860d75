/** `weave doctor` as hosts of a lab run it, for tests that break a host on purpose. */
import { expect } from "vitest";
import type { Finding } from "../../weave-cli/doctor/finding.ts";
import type { MeshLab } from "./mesh-lab.ts";

/** The problems as `level code`, sorted and unique. Also checks that each has a reason and a remedy. */
export async function troublesAt(lab: MeshLab, host: string): Promise<readonly string[]> {
  const { status, stdout } = await lab.exec(host, "weave", "doctor", "--json");
  const { findings } = JSON.parse(stdout) as { readonly findings: readonly Finding[] };
  const troubles = findings.filter(({ level }) => level !== "ok");
  for (const { what, why, next } of troubles) expect([what, why, next]).not.toContain("");
  expect(status).toBe(troubles.length > 0 ? 1 : 0);
  return [...new Set(troubles.map(({ level, code }) => `${level} ${code}`))].toSorted();
}

/** On all hosts at once: nothing is wrong. */
export async function expectHealth(lab: MeshLab): Promise<void> {
  const hosts = lab.view().hosts.map(({ name }) => name);
  const found = await Promise.all(hosts.map(async (host) => [host, await troublesAt(lab, host)]));
  expect(found).toEqual(hosts.map((host) => [host, []]));
}
