/** Images without a registry: a docker archive of one file system, under as many names as there are commands for it. */
import { mkdtemp, readdir, rm, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { run } from "../../../../host/run.ts";

const options = { timeoutMs: 300_000 };

/** An image's default command. */
export interface ImageCommand {
  readonly Entrypoint?: readonly string[];
  readonly Cmd?: readonly string[];
  /** A numeric user id. Absent: root. */
  readonly User?: string;
  readonly WorkingDir?: string;
  /** Absent: SIGTERM. */
  readonly StopSignal?: string;
}

/** Packs the folder `root` into `directory/NAME.tar`, and returns that path. `images`: the default command of each image. */
export async function archiveImages(
  directory: string,
  name: string,
  root: string,
  path: string,
  images: Readonly<Record<string, readonly string[]>>,
): Promise<string> {
  const layer = await packLayer(root, join(directory, `${name}-layer.tar`));
  const commands = Object.entries(images).map(([image, command]) => [image, { Cmd: command }]);
  const archive = await archiveLayers(join(directory, `${name}.tar`), [layer], path, Object.fromEntries(commands));
  await rm(layer);
  return archive;
}

/** Packs the folder `root` into the file `layer`, and returns that. */
export async function packLayer(root: string, layer: string): Promise<string> {
  await run("tar", ["-C", root, "-cf", layer, "."], options);
  return layer;
}

/** Writes `archive` and returns it. All `images` have the same layers, the lowest first, and `path` as their PATH. */
export async function archiveLayers(
  archive: string,
  layers: readonly string[],
  path: string,
  images: Readonly<Record<string, ImageCommand>>,
): Promise<string> {
  const work = await mkdtemp(`${archive}.`);
  const { stdout } = await run("openssl", ["sha256", "-r", ...layers], options);
  const digests = stdout.match(/^\w{64}/gm) ?? [];
  for (const [at, layer] of layers.entries()) await symlink(layer, join(work, `${at}.tar`));
  const manifest = [];
  for (const [at, [image, command]] of Object.entries(images).entries()) {
    const configuration = {
      architecture: process.arch === "x64" ? "amd64" : process.arch,
      os: "linux",
      config: { Env: [`PATH=${path}`], ...command },
      rootfs: { type: "layers", diff_ids: digests.map((digest) => `sha256:${digest}`) },
    };
    await writeFile(join(work, `${at}.json`), JSON.stringify(configuration));
    manifest.push({ Config: `${at}.json`, RepoTags: [image], Layers: layers.map((_, layer) => `${layer}.tar`) });
  }
  await writeFile(join(work, "manifest.json"), JSON.stringify(manifest));
  await run("tar", ["-C", work, "--dereference", "-cf", archive, ...(await readdir(work))], options);
  await rm(work, { recursive: true });
  return archive;
}
