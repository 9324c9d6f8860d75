/** weave-attach tells a missing file from a refusal by the kernel (decision 0153). */
import { execFileSync, spawn } from "node:child_process";
import { copyFileSync, mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { expect, onTestFinished, test } from "vitest";
import { installation } from "../program.ts";

test("a request fails while the BPF loader or an object is missing, and does not go on without the program", async () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), "weave-attach-"));
  const install = (file: string) => copyFileSync(join(installation, "build", file), join(directory.path, file));
  install("weave-attach");
  const child = spawn("unshare", ["--net", join(directory.path, "weave-attach")], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  onTestFinished(() => void child.kill());
  const answers = createInterface(child.stdout)[Symbol.asyncIterator]();
  const gateLoopback = async () => {
    child.stdin.write("id 1\ngate\noutside lo\ningress containerIngress\negress containerExit\n\n");
    return (await answers.next()).value as string;
  };

  for (const missing of ["weave-bpf", "gate.bpf.o", "checksum-guard.bpf.o"]) {
    expect(await gateLoopback(), missing).toMatch(/^1 failed load the BPF programs/);
    install(missing);
  }
  expect(await gateLoopback()).toBe("1 done set");
});

test("a netlink message that is too long fails, and is not sent without its last attributes", () => {
  const input = `id 1\nremove\noutside ${"x".repeat(5_000)}\n\n`;
  const answer = execFileSync("unshare", ["--net", join(installation, "build", "weave-attach")], { input });
  expect(String(answer)).toMatch(/^1 failed remove the pair: Message too (long|large)/);
});
