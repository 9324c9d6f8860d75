/** Shows which frames reach a host or a container of a lab. */
import { onTestFinished } from "vitest";
import type { LabProgram, MeshLab } from "../mesh-lab.ts";

/** Prints the arriving frames that match a filter of tcpdump, until the test ends. */
export async function capture(lab: MeshLab, member: string, filter: string, device = "weave-tap"): Promise<LabProgram> {
  const command = `exec tcpdump -lneq --immediate-mode -Q in -i ${device} '${filter}' 2>&1`;
  const program = lab.start(member, "sh", "-c", command);
  onTestFinished(() => program.stop());
  await program.printed("listening on");
  return program;
}

/** One line for each frame so far. */
export const captured = (program: LabProgram) => program.stdout().match(/^\d\d:.*/gm) ?? [];

export async function macOf(lab: MeshLab, member: string, device = "ethwe"): Promise<string> {
  return JSON.parse(await lab.ok(member, "ip", "-j", "link", "show", "dev", device))[0].address;
}
