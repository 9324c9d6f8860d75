/**
 * Pods by containerd, as kubelet asks for them: those of the lab's first host by our plugin, of the second by Debian's
 * bridge. A pod takes many times as long as the ADD in it, so the ADD is timed where containerd calls it.
 */
import { mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type HostCommands, startContainerd } from "../lab/containerd-host.ts";
import type { CriClient } from "../lab/cri.ts";
import { makeBusyboxImage } from "../lab/podman-host.ts";
import { type CniTimes, networksWith, timeAdds } from "./cni-rounds.ts";

export async function timePods(
  lab: HostCommands,
  folder: string,
  rounds: number,
  atOnce: number,
): Promise<Readonly<Record<string, CniTimes>>> {
  await makeBusyboxImage(folder);
  const runtimes = new Map<string, CriClient>();
  for (const [name, network] of networksWith(join(folder, "leases"))) {
    const host = `h${runtimes.size + 1}`;
    runtimes.set(name, await startContainerd(lab, host, folder));
    writeFileSync(join(folder, host, "net.d", "10-weave.conflist"), JSON.stringify(network));
    timePlugin(join(folder, host, "bin"), name);
  }
  const pods = new Map<string, string>();
  const containers = Array.from({ length: atOnce }, (_, at) => String(at));
  return timeAdds([...runtimes.keys()], containers, rounds, async (plugin, command, container) => {
    const runtime = runtimes.get(plugin)!;
    const metadata = { name: container, uid: container, namespace: plugin, attempt: 0 };
    const config = { metadata, hostname: container, logDirectory: join(folder, "logs"), portMappings: [], linux: {} };
    if (command === "DEL") return runtime.removePod(pods.get(container)!);
    const pod = await runtime.runPod(config);
    pods.set(container, pod);
    const host = `h${[...runtimes.keys()].indexOf(plugin) + 1}`;
    const [since, until] = readFileSync(join(folder, host, "bin", "times", pod), "utf8")
      .split(" ")
      .map(Number);
    return 1_000 * ((until ?? Number.NaN) - (since ?? Number.NaN));
  });
}

/** Puts a stopwatch in its place, which starts no program but the plugin and writes a file for each ADD. */
function timePlugin(plugins: string, name: string): void {
  for (const part of ["times", "timed"]) mkdirSync(join(plugins, part));
  renameSync(join(plugins, name), join(plugins, "timed", name));
  const stopwatch = `#!/bin/bash
here=\${0%/*}
since=$EPOCHREALTIME
"$here/timed/\${0##*/}"
status=$?
[ "$CNI_COMMAND" != ADD ] || echo "$since $EPOCHREALTIME" >"$here/times/$CNI_CONTAINERID"
exit $status
`;
  writeFileSync(join(plugins, name), stopwatch, { mode: 0o755 });
}
