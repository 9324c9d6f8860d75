/** `weave doctor` as hosts of a lab run it, for tests that break a host on purpose. */
import { expect } from "vitest";
import { type Finding, isProblemFinding } from "../../../weave-cli/doctor/finding.ts";
import type { MeshLab } from "./mesh-lab.ts";

/** The problems in doctor's order. Also checks that each has a reason and a remedy. */
export async function problemsAt(lab: MeshLab, host: string): Promise<readonly Finding[]> {
  const { status, stdout } = await lab.exec(host, "weave", "doctor", "--json");
  const { findings } = JSON.parse(stdout) as { readonly findings: readonly Finding[] };
  const problems = findings.filter(isProblemFinding);
  for (const { what, why, next } of problems.filter(({ code }) => code !== "router"))
    expect([what, why, next]).not.toContain("");
  const lacksRouter = findings.some(({ code, level }) => code === "router" && level === "unchecked");
  expect(status).toBe(problems.length > 0 ? 1 : lacksRouter ? 7 : 0);
  return problems;
}

/** Expects this cause first, and runs its remedy. */
export async function cure(lab: MeshLab, host: string, code: Finding["code"], what: RegExp): Promise<string> {
  const [first] = await problemsAt(lab, host);
  expect(first).toMatchObject({ code, what: expect.stringMatching(what) });
  return runRemedy(lab, host, first as Finding);
}

/** Runs the remedy as it is printed, without the remark in brackets, and returns it. */
export async function runRemedy(lab: MeshLab, host: string, { next }: Finding): Promise<string> {
  const command = next.replace(/ \(.*/, "");
  await lab.ok(host, "sh", "-ec", command);
  return command;
}

/** The problems as `level code`, sorted and unique. */
export async function problemCodesAt(lab: MeshLab, host: string): Promise<readonly string[]> {
  const problems = await problemsAt(lab, host);
  return [...new Set(problems.map(({ level, code }) => `${level} ${code}`))].toSorted();
}

/** On all hosts at once: nothing is wrong. */
export async function expectHealth(lab: MeshLab): Promise<void> {
  const hosts = lab.view().hosts.map(({ name }) => name);
  const found = await Promise.all(hosts.map(async (host) => [host, await problemsAt(lab, host)] as const));
  expect(found, found.flatMap(([, problems]) => problems.map(({ what }) => what)).join("; ")).toEqual(
    hosts.map((host) => [host, []]),
  );
}
