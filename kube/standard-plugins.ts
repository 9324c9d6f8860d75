/**
 * The standard CNI plugins for nodes that lack them, such as those of k3s. containerd starts no pod without `loopback`, and
 * ignores `hostPort` without `portmap`.
 *
 * The image contains Debian's builds of the plugins. A node may have another C library or none, so a wrapper script
 * runs them with the image's C library.
 */
import { existsSync, mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { placeFile } from "../host/files/place-file.ts";
import { hasEntry } from "../host/runtimes/cni-files.ts";

const directoryName = "weave-plugins";
const names = ["loopback", "portmap"];

const scriptFor = (name: string) => `#!/bin/sh
# Written by weave's agent. You may replace it with another build of this plugin.
folder=\${0%/*}/${directoryName}
exec "$folder/ld.so" --library-path "$folder" "$folder/${name}"
`;

/**
 * Installs the standard plugins that `binDir` lacks, and never replaces a plugin of the node. Does nothing outside the
 * container image, because only `deploy/image/rootfs.sh` creates the folder `source`.
 */
export function placeStandardPlugins(binDir: string, source = join("/usr/lib", directoryName)): void {
  const directory = join(binDir, directoryName);
  const missing = names.filter((name) => !hasEntry(join(binDir, name)));
  if (!existsSync(source) || (missing.length === 0 && !existsSync(directory))) return;
  mkdirSync(directory, { recursive: true, mode: 0o755 });
  for (const name of readdirSync(source)) placeFile(join(directory, name), 0o755, { copyOf: join(source, name) });
  for (const name of missing) placeFile(join(binDir, name), 0o755, scriptFor(name));
}
