/**
 * The client of the helper program `weave-attach` (`native/attach.cc`). One process runs for each host network
 * namespace. It is started on first use, and again if it has exited. Its replies may arrive in any order.
 */
import { hostError } from "../error.ts";
import { installation } from "../program.ts";
import { type Resident, runResident } from "../run.ts";

const program = `${installation}/build/weave-attach`;
/** The timeout of a request. It is one second longer than the time limit of `weave-attach` itself. */
const answerMsMax = 10_000;

interface Running {
  readonly resident: Resident;
  /** The callbacks of pending requests, by request id. */
  readonly waiting: Map<string, (answer: string) => void>;
}

const running = new Map<string, Running>();
let asked = 0;

/**
 * Sends a request to `weave-attach`, in the line format that `native/attach.cc` describes.
 * @returns the text that follows `done` in the reply
 * @throws HOST_COMMAND_FAILED
 */
export function carryOutAttach(lines: readonly string[], netns: string | undefined): Promise<string> {
  const { resident, waiting } = running.get(netns ?? "") ?? start(netns);
  const id = String(++asked);
  return new Promise((resolve, reject) => {
    const settle = (answer: string) => {
      clearTimeout(deadline);
      waiting.delete(id);
      const result = /^done (.*)$/.exec(answer)?.[1];
      if (result !== undefined) return resolve(result);
      const reason = answer.replace(/^failed /, "");
      return reject(
        hostError("HOST_COMMAND_FAILED", `weave-attach: ${reason}`, { command: "weave-attach", stderr: reason }),
      );
    };
    const deadline = setTimeout(() => settle(`timed out after ${answerMsMax} ms`), answerMsMax);
    waiting.set(id, settle);
    resident.write(`${[`id ${id}`, ...lines].join("\n")}\n\n`);
  });
}

function start(netns: string | undefined): Running {
  const waiting: Running["waiting"] = new Map();
  const onLine = (line: string) => {
    const blank = line.indexOf(" ");
    waiting.get(line.slice(0, blank))?.(line.slice(blank + 1));
  };
  const onEnd = (reason: string) => {
    if (running.get(netns ?? "") === started) running.delete(netns ?? "");
    for (const settle of waiting.values()) settle(reason);
  };
  const started: Running = { resident: runResident(program, netns, onLine, onEnd), waiting };
  running.set(netns ?? "", started);
  return started;
}
