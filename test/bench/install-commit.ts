/** Installs other builds of weave below `build/`: another commit, or the working tree as a package. */
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { run } from "../../host/run.ts";

const root = join(import.meta.dirname, "../..");

/** The path of a `weave` with the files of the package of `clone`, which takes less memory than the clone. */
export async function installPackaged(clone: string = root): Promise<string> {
  const directory = join(clone, "build/bench/package");
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(join(directory, "node_modules"), { recursive: true });
  const node = `node_modules/node-linux-${process.arch}`;
  symlinkSync(join(clone, node), join(directory, node));
  const architecture = process.arch === "x64" ? "amd64" : process.arch;
  await run("sh", [join(clone, "deploy/package/build.sh"), directory, architecture], { timeoutMs: 900_000 });
  return join(directory, "weave");
}

/** The path of a commit's `weave`. The first call installs it below `build/`, which takes some minutes. */
export async function installCommit(name: string): Promise<string> {
  const commit = execFileSync("git", ["rev-parse", `${name}^{commit}`], { cwd: root, encoding: "utf8" }).trim();
  const directory = join(root, "build/commits", commit);
  if (!existsSync(join(directory, "build/ready"))) {
    rmSync(join(root, "build/commits"), { recursive: true, force: true });
    mkdirSync(directory, { recursive: true });
    await run("sh", ["-c", 'git -C "$1" archive "$2" | tar -x --touch -C "$3"', "sh", root, commit, directory]);
    // As `test/bench/run` installs this clone. Otherwise the commit would encrypt with a slower library.
    const kind = existsSync(join(directory, "datapath/native/boringssl.sh")) ? ["boringssl"] : [];
    await run(join(directory, "weave"), ["--install", ...kind], { timeoutMs: 900_000 });
  }
  return join(directory, "weave");
}
