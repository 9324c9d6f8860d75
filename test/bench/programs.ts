/**
 * Where the peers' programs come from: an environment variable that names the binary, a Go module by name and version (`go
 * install` into `build/bench/`), or Debian's package. Each answers with the program's path, or the reason why there is none.
 */
import { existsSync, mkdirSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { isInstalled, run } from "../../host/run.ts";

export type Program = { readonly path: string } | { readonly missing: string };

const folder = fileURLToPath(new URL("../../build/bench", import.meta.url));
const installMsMax = 600_000;

export interface GoProgram {
  /** The environment variable that takes precedence. */
  readonly variable: string;
  /** The package with its version, as `go install` takes it. */
  readonly module: string;
  /** The binary's name. */
  readonly name: string;
  /** The folder of tests that it is made of, which `go install` leaves out: then `module` is no package, but the whole. */
  readonly tests?: string;
}

export async function goProgram({ variable, module, name, tests }: GoProgram): Promise<Program> {
  const given = process.env[variable];
  if (given !== undefined && given !== "")
    return existsSync(given) ? { path: given } : { missing: `${variable} names ${given}, which is not there` };
  const version = module.slice(module.lastIndexOf("@") + 1);
  const target = `${folder}/${version}`;
  const path = `${target}/${name}`;
  if (existsSync(path)) return { path };
  if (!(await isInstalled("go", ["version"])))
    return { missing: `Go is not here to install ${module}; set ${variable} to a binary` };
  mkdirSync(target, { recursive: true });
  process.stderr.write(`installing ${module}\n`);
  try {
    if (tests !== undefined) await compileTests(module, tests, path);
    else await run("go", ["install", module], { environment: { GOBIN: target, GOFLAGS: "" }, timeoutMs: installMsMax });
  } catch (error) {
    return { missing: `go install ${module} failed: ${(error as Error).message.slice(0, 300)}` };
  }
  return { path };
}

async function compileTests(module: string, folder: string, path: string): Promise<void> {
  const options = { environment: { GOFLAGS: "" }, timeoutMs: installMsMax };
  const { stdout } = await run("go", ["mod", "download", "-json", module], options);
  const { Dir: source } = JSON.parse(stdout) as { readonly Dir: string };
  await run("go", ["-C", source, "test", "-c", "-o", path, `./${folder}`], options);
}

/** The folder of the programs that a script beside this file builds. */
export function builtBy(script: string): Promise<Program> {
  return run("sh", [`${import.meta.dirname}/${script}`], { timeoutMs: 2 * installMsMax }).then(
    ({ stdout }) => ({ path: stdout.trim() }),
    (error: Error) => ({ missing: `${script} failed: ${error.message.slice(-300)}` }),
  );
}

/** By its package's name in Debian, installed when it is missing. */
export async function debianProgram(packageName: string, program: string, words: readonly string[]): Promise<Program> {
  if (await isInstalled(program, words)) return { path: program };
  process.stderr.write(`installing Debian's ${packageName}\n`);
  try {
    await installPackages([packageName]);
    return (await isInstalled(program, words))
      ? { path: program }
      : { missing: `${packageName} brought no ${program}` };
  } catch (error) {
    return { missing: `Debian's ${packageName} cannot be installed: ${(error as Error).message.slice(0, 300)}` };
  }
}

async function installPackages(names: readonly string[]): Promise<void> {
  const options = { environment: { DEBIAN_FRONTEND: "noninteractive" }, timeoutMs: installMsMax };
  const install = () => run("apt-get", ["install", "-y", "--no-install-recommends", ...names], options);
  // A new machine has no list of packages yet, or an old one.
  await install().catch(() => run("apt-get", ["update"], options).then(install));
}

/** Checks for the measuring tools. Returns the reason for the first one that is missing. */
export async function missingInstruments(): Promise<string | undefined> {
  return reasonOf([
    await debianProgram("iproute2", "ip", ["-V"]),
    await debianProgram("ethtool", "ethtool", ["--version"]),
    await debianProgram("nftables", "nft", ["--version"]),
    await debianProgram("iperf3", "iperf3", ["--version"]),
    await debianProgram("iputils-ping", "ping", ["-V"]),
  ]);
}

/** The first reason, when one of them is missing. */
export function reasonOf(programs: readonly Program[]): string | undefined {
  return programs.flatMap((program) => ("missing" in program ? [program.missing] : []))[0];
}

/** The path of a program that `missing()` has found. */
export function pathOf(program: Program): string {
  if ("missing" in program) throw new Error(program.missing);
  return program.path;
}
