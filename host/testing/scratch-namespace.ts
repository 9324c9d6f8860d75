/**
 * Throw-away network namespaces for tests: `await using host = await scratchNamespace("host")`. The name holds our
 * process id, so that runs side by side do not meet, and the namespace goes whatever happens in the test.
 */

import { Reconciler } from "../kernel/reconciler.ts";
import { netnsOfName } from "../netns.ts";
import { anyStatus, run } from "../run.ts";
import { AntiSpoofing } from "../spoofing/spoof.ts";

export interface ScratchNamespace extends AsyncDisposable {
  readonly name: string;
  readonly path: string;
  /** Writes to the namespace, as a router in it would. It does not restore what other programs change. */
  readonly kernel: Reconciler;
  readonly spoofing: AntiSpoofing;
  /** Runs a program inside; any exit status is returned. */
  run(command: string, ...args: readonly string[]): Promise<{ status: number; stdout: string; stderr: string }>;
}

let made = 0;

export async function scratchNamespace(label: string): Promise<ScratchNamespace> {
  made += 1;
  const name = `wt-host-${process.pid}-${made}-${label}`;
  const path = netnsOfName(name);
  await run("ip", ["netns", "add", name]);
  await run("ip", ["link", "set", "dev", "lo", "up"], { netns: path });
  const kernel = Reconciler.real(path);
  return {
    name,
    path,
    kernel,
    spoofing: new AntiSpoofing(kernel),
    run: (command, ...args) => run(command, args, { netns: path, acceptStatus: anyStatus }),
    async [Symbol.asyncDispose]() {
      await run("ip", ["netns", "del", name], { acceptStatus: anyStatus });
    },
  };
}
