/** Follows the advice in a message, as a user would. */
import { expect } from "vitest";
import type { MeshLab } from "./mesh-lab.ts";

/** Runs each `weave ...` of the message on the host, in order. `values`: for placeholders such as `FILE`. */
export async function follow(
  lab: MeshLab,
  host: string,
  message: string,
  values: Readonly<Record<string, string>> = {},
): Promise<void> {
  const lines = message.replace(/\(.*?\)/g, "").match(/weave [^,;`\n]*/g) ?? [];
  expect(lines, message).not.toEqual([]);
  for (const line of lines) {
    const words = line
      .trim()
      .split(" ")
      .map((word) => values[word] ?? word);
    const { status, stderr } = await lab.exec(host, ...words);
    if (stderr.includes("(RESET_REFUSED)")) await lab.ok(host, ...words, "--force");
    else expect(status, `${line}: ${stderr}`).toBe(0);
  }
}
