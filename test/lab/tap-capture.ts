/** Shows which frames other hosts send to a host of a lab. */
import { onTestFinished } from "vitest";
import type { LabProgram, MeshLab } from "./mesh-lab.ts";

/** Prints the frames that match a filter of tcpdump, until the test ends. */
export async function capture(lab: MeshLab, host: string, filter: string): Promise<LabProgram> {
  const command = `exec tcpdump -lneq --immediate-mode -Q in -i weave-tap '${filter}' 2>&1`;
  const program = lab.start(host, "sh", "-c", command);
  onTestFinished(() => program.stop());
  await program.printed("listening on");
  return program;
}

/** One line for each frame so far. */
export const captured = (program: LabProgram) => program.stdout().match(/^\d\d:.*/gm) ?? [];

export async function macOf(lab: MeshLab, container: string): Promise<string> {
  return JSON.parse(await lab.ok(container, "ip", "-j", "link", "show", "dev", "ethwe"))[0].address;
}
