/** The product has few ways to drop a packet without counting it, and each may be used only where it is listed here. */
import { execFileSync } from "node:child_process";
import { expect, test } from "vitest";

const product = ["*.ts", "*.c", "*.cc", "*.h", ":!*.test.ts", ":!test", ":!*/testing/*", ":!weave-cli/lab"];

test.each([
  [
    // They end weave's own messages: switches of the fast path, heartbeats, hellos and probes. The allowlists' rule
    // drops the host's error about a packet that has been counted already.
    "\\b(discard|answerWithReset)\\s*[],]",
    [
      "datapath/kernel/fast-path-rules.ts",
      "features/allowlists/rejection.ts",
      "features/dns/sandbox.ts",
      "features/lan/lan-rules.ts",
      "features/subnet-routes/route-guard.ts",
      "host/probe/probe.ts",
    ],
  ],
  ['(refuse|policy): "(drop|tcp reset|port unreachable)"', ["host/nftables/rules.ts"]],
  // A classic BPF program has no maps, so it cannot count (docs/design/kernel.md#unprivileged-containers).
  ["\\bTC_ACT_SHOT\\b", ["host/native/classic_gate.h", "host/native/gate.bpf.h"]],
  // It has a counter of its own.
  ["\\bXDP_DROP\\b", ["host/native/flood-filter.bpf.c"]],
])("%s", (pattern, files) => {
  const found = execFileSync("git", ["grep", "--untracked", "-lE", pattern, "--", ...product], { encoding: "utf8" });
  expect(found.trim().split("\n")).toEqual(files);
});
