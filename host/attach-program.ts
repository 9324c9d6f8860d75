/**
 * The program that carries attaches out (`native/attach.cc`): one a network namespace of a host, started when it is first
 * needed and again when it has ended. Answers come in any order.
 */
import { fileURLToPath } from "node:url";
import { hostError } from "./error.ts";
import { type Resident, runResident } from "./run.ts";

const program = fileURLToPath(new URL("../build/weave-attach", import.meta.url));
/** A second longer than the program itself takes at most. */
const answerMsMax = 10_000;

interface Running {
  readonly resident: Resident;
  /** The waiting callers, by id. */
  readonly waiting: Map<string, (answer: string) => void>;
}

const running = new Map<string, Running>();
let asked = 0;

/** Executes the lines that `native/attach.cc` describes. Returns the text after `done`. @throws HOST_COMMAND_FAILED */
export function carryOutAttach(lines: readonly string[], netns: string | undefined): Promise<string> {
  const { resident, waiting } = running.get(netns ?? "") ?? start(netns);
  const id = String(++asked);
  return new Promise((resolve, reject) => {
    const settle = (answer: string) => {
      clearTimeout(deadline);
      waiting.delete(id);
      const [, text = answer] = /^done (.*)$/.exec(answer) ?? [];
      if (text !== answer) return resolve(text);
      const reason = answer.replace(/^failed /, "");
      return reject(
        hostError("HOST_COMMAND_FAILED", `weave-attach: ${reason}`, { command: "weave-attach", stderr: reason }),
      );
    };
    const deadline = setTimeout(() => settle(`took longer than ${answerMsMax} ms`), answerMsMax);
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
