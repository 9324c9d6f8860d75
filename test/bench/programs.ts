/**
 * Where the peers' programs come from: an environment variable that names the binary, a Go module by name and version (`go
 * install` into `build/bench/`), or a script beside this file. Each function returns a path, or throws the reason why there is none.
 */
import { existsSync, mkdirSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { run } from "../../host/run.ts";

const directory = fileURLToPath(new URL("../../build/bench", import.meta.url));
const installMsMax = 600_000;

export interface GoProgram {
  /** The environment variable that takes precedence. */
  readonly variable: string;
  /** The package with its version, as `go install` takes it. */
  readonly module: string;
  /** The binary's name. */
  readonly name: string;
}

export async function goProgram({ variable, module, name }: GoProgram): Promise<string> {
  const target = `${directory}/${module.slice(module.lastIndexOf("@") + 1)}`;
  const path = process.env[variable] || `${target}/${name}`;
  if (existsSync(path)) return path;
  if (process.env[variable]) throw new Error(`${variable} names ${path}, which does not exist`);
  mkdirSync(target, { recursive: true });
  process.stderr.write(`installing ${module}\n`);
  await run("go", ["install", module], { environment: { GOBIN: target, GOFLAGS: "" }, timeoutMs: installMsMax });
  return path;
}

/** The folder of the programs that a script beside this file builds. */
export async function builtBy(script: string): Promise<string> {
  return (await run("sh", [`${import.meta.dirname}/${script}`], { timeoutMs: 2 * installMsMax })).stdout.trim();
}
