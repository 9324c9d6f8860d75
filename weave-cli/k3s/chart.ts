/** Packs the Helm chart for k3s's manifests. */
import { run } from "../../host/run.ts";

/**
 * Returns the chart `weave` of a directory as a tar.gz archive in base64. The archive is reproducible, so that a
 * repeated command does not make k3s upgrade the release.
 */
export async function packChart(chartsDirectory: string): Promise<string> {
  const pack = 'tar -C "$1" --sort=name --mtime=@0 --owner=0 --group=0 --numeric-owner -c weave | gzip -n | base64 -w0';
  return (await run("bash", ["-o", "pipefail", "-c", pack, "bash", chartsDirectory])).stdout;
}
