/**
 * Runs one test file in an emulated machine, with one of Debian's kernels and weave's Debian package
 * (docs/design/kernel.md#kernel-options).
 */
import { execFileSync, spawn } from "node:child_process";
import { copyFileSync, mkdtempDisposableSync, realpathSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, relative, resolve } from "node:path";
import { createInterface } from "node:readline";
import { build } from "rolldown";

export interface Vm {
  readonly name: string;
  /** A name that kernel.sh knows. */
  readonly kernel: string;
  readonly architecture: "amd64" | "arm64";
  /** Relative to the repository's root. */
  readonly file: string;
  /** Each as NAME=VALUE, without spaces. */
  readonly environment?: readonly string[];
}

const emulators = {
  amd64: { program: "qemu-system-x86_64", machine: "-cpu Westmere", serial: "ttyS0" },
  arm64: { program: "qemu-system-aarch64", machine: "-M virt -cpu cortex-a76", serial: "ttyAMA0" },
};
/** The virtual machine's clock counts instructions and skips idle time, so time limits hold however slow the emulation is. */
const common = "-accel tcg -icount shift=0,sleep=off -smp 1 -m 3G -nodefaults -display none -serial stdio -no-reboot";
const kernelFlags = "loglevel=3 panic=-1 mitigations=off cryptomgr.notests norandmaps";
const vmMsMax = 45 * 60_000;
const here = import.meta.dirname;

/** Returns the standard output of `sh WORDS`. Throws if it fails. */
export function shell(...words: readonly string[]): string {
  return execFileSync("sh", words, { encoding: "utf8", stdio: ["ignore", "pipe", "inherit"] }).trim();
}

/** Prints the virtual machine's console. Returns the tests' report as JSON, or undefined if they did not finish. */
export async function runVm(vm: Vm, debianPackage: string): Promise<string | undefined> {
  const kernel = shell(join(here, "kernel.sh"), vm.kernel);
  const root = shell(join(here, "root.sh"), vm.architecture);
  using work = mkdtempDisposableSync(join(tmpdir(), "weave-vm-"));
  const [files, initrd] = [join(work.path, "files"), join(work.path, "initrd")];
  execFileSync("dpkg-deb", ["-x", debianPackage, files]);
  copyFileSync(join(here, "init.sh"), join(files, "init"));
  // One folder below the installation's root, where our modules look for the native parts.
  const program = join(dirname(realpathSync(join(files, "usr/bin/weave"))), "test/main.js");
  await bundle(vm.file, work.path, program);
  copyFileSync(join(here, "../runner/prepare-machine.sh"), join(dirname(program), "prepare-machine.sh"));
  const pack = 'pack() { (cd "$1" && find "$2" | busybox cpio -o -H newc 2>/dev/null); }';
  shell("-ec", `${pack}; { cat "$1"; pack "$2" lib/modules; pack "$3" .; } >"$4"`, "sh", root, kernel, files, initrd);

  const { program: emulator, machine, serial } = emulators[vm.architecture];
  const environment = [`VM=${vm.name}`, `TEST=/${relative(files, program)}`, ...(vm.environment ?? [])];
  const commandLine = `console=${serial} ${kernelFlags} ${environment.join(" ")}`;
  const boot = ["-kernel", join(kernel, "vmlinuz"), "-initrd", initrd, "-append", commandLine];
  const { stdout } = spawn(emulator, [...`${machine} ${common}`.split(" "), ...boot], {
    stdio: ["ignore", "pipe", "inherit"],
    timeout: vmMsMax,
  });
  let report: string | undefined;
  for await (const line of createInterface({ input: stdout, crlfDelay: Number.POSITIVE_INFINITY })) {
    if (line.startsWith("report ")) report = line.slice("report ".length);
    else console.log(line);
  }
  return report;
}

async function bundle(testFile: string, workDirectory: string, program: string): Promise<void> {
  const [input, runner] = [join(workDirectory, "main.js"), join(here, "runner.ts")];
  writeFileSync(input, `import "${resolve(testFile)}"; import { runTests } from "${runner}"; await runTests();`);
  const resolveId = (id: string, importer?: string) => (id === "vitest" && importer !== runner ? runner : null);
  await build({
    input,
    platform: "node",
    plugins: [{ name: "runner", resolveId }],
    output: { file: program, codeSplitting: false },
  });
  writeFileSync(join(dirname(program), "package.json"), '{"type": "module"}');
}
