/**
 * For tests of a process's own resources in a network namespace, such as sockets: a program in a scratch namespace that
 * evaluates expressions. `using log = scratchProgram(host, 'import ...; const log = ...;')`.
 */
import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import type { ScratchNamespace } from "./scratch-namespace.ts";

export interface ScratchProgram extends Disposable {
  /** Evaluates a JavaScript expression in the scope of `setUp`; one at a time. */
  ask<Answer>(expression: string): Promise<Answer>;
}

const answering = `
  import { createInterface } from "node:readline";
  for await (const question of createInterface(process.stdin)) console.log(JSON.stringify((await eval(question)) ?? null));
`;

/** `setUp` is a module's text. */
export function scratchProgram(namespace: ScratchNamespace, setUp: string): ScratchProgram {
  const words = [`--net=${namespace.path}`, process.execPath, "--input-type=module", "-e", setUp + answering];
  const child = spawn("nsenter", words, { stdio: ["pipe", "pipe", "inherit"] });
  const answers = createInterface(child.stdout)[Symbol.asyncIterator]();
  return {
    async ask(expression) {
      child.stdin.write(`${expression}\n`);
      return JSON.parse((await answers.next()).value as string);
    },
    [Symbol.dispose]: () => child.kill(),
  };
}
