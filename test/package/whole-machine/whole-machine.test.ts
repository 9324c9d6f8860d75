/**
 * The Debian package on a complete Debian 13 in QEMU, with its own kernel, systemd, udev, cgroup v2, AppArmor and Docker.
 * The other machines of this suite share our kernel, and those of `test/kernels` have no systemd. checks.sh has the checks.
 */
import { spawn } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { expect, onTestFinished, test } from "vitest";
import { run } from "../../../host/run.ts";
import { buildPackage } from "../built.ts";
import { dockerHostFiles } from "../machine.ts";

const minute = 60_000;
/** The emulated clock counts instructions and skips idle time, so timeouts hold however slow the emulation is. */
const hardware = "-accel tcg -icount shift=0,sleep=off -cpu Westmere -smp 1 -m 2G -nodefaults -display none";
/** Without the last option the kernel would drop some of AppArmor's messages. */
const kernelFlags = "root=/dev/vda rw console=ttyS0 quiet panic=-1 mitigations=off sysctl.kernel.printk_ratelimit=0";

/** Boots the disk, and returns the lines of its serial console when the machine reboots or powers off. */
async function boot(tree: string, disk: string): Promise<readonly string[]> {
  const devices = "-serial stdio -device virtio-rng-pci -nic user,model=virtio-net-pci,restrict=on";
  const drive = ["-drive", `file=${disk},format=raw,if=virtio,cache=unsafe`];
  const kernel = ["-kernel", join(tree, "vmlinuz"), "-initrd", join(tree, "initrd.img"), "-append", kernelFlags];
  const qemu = [...`qemu-system-x86_64 ${hardware} ${devices} -no-reboot`.split(" "), ...drive, ...kernel];
  // In an empty network namespace, neither the virtual machine nor QEMU can reach anything.
  const child = spawn("unshare", ["--net", ...qemu], { stdio: ["ignore", "pipe", "inherit"] });
  onTestFinished(() => void child.kill("SIGKILL"));
  const lines: string[] = [];
  for await (const line of createInterface({ input: child.stdout, crlfDelay: Number.POSITIVE_INFINITY })) {
    process.stdout.write(`${line}\n`);
    lines.push(line);
  }
  return lines;
}

test.runIf(process.arch === "x64")(
  "on a whole Debian 13 machine, two containers find each other by name before and after a reboot",
  { timeout: 60 * minute },
  async () => {
    const directory = mkdtempSync(join(tmpdir(), "weave-whole-machine-"));
    onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
    const tree = await dockerHostFiles(13, ["apparmor", "busybox-static", "linux-image-amd64", "udev"]);
    const [deb, disk] = [await buildPackage(directory), join(directory, "disk")];
    await run("sh", [join(import.meta.dirname, "disk.sh"), tree, deb, disk], { timeoutMs: 10 * minute });

    expect(await boot(tree, disk)).toContain("passed: before the reboot");
    expect(await boot(tree, disk)).toContain("passed: after the reboot");
  },
);
