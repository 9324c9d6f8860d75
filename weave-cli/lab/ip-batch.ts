/** The lab builds its network with `ip`, so that you can repeat each step by hand. */
import { hostError } from "../../host/error.ts";
import { run } from "../../host/run.ts";

/** Carries out lines of `ip -batch` in order; stops at the first that fails. */
export async function ipBatch(lines: readonly string[], netns?: string): Promise<void> {
  if (lines.length === 0) return;
  const { status, stderr } = await run("ip", ["-batch", "-"], {
    netns,
    input: `${lines.join("\n")}\n`,
    acceptStatus: [0, 1, 2],
  });
  if (status === 0) return;
  // `ip` reports the number of the failed line in a message such as `Command failed -:3`.
  const line = lines[Number(/Command failed -:(\d+)/.exec(stderr)?.[1] ?? 1) - 1];
  const reason = stderr.replace(/\s*Command failed -:\d+\s*/, "").trim();
  throw hostError("HOST_COMMAND_FAILED", `ip ${line}: ${reason}`, { command: `ip ${line}`, status, stderr });
}
