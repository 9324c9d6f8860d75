/** Images for a cluster's nodes, as docker archives. Layers that take minutes to make stay in build/layers. */
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { cp, mkdir, mkdtemp, readdir, readFile, rename, rm } from "node:fs/promises";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";
import { run } from "../../../host/run.ts";
import { archiveLayers, packLayer } from "../../lab/support/runtimes/image-archive.ts";

export const root = fileURLToPath(new URL("../../../", import.meta.url));
export const standardPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
export const longBuild = { timeoutMs: 3_600_000 };

/** The layer that `fill` writes into an empty folder. It is made again only when `recipe` changes. */
export async function cachedLayer(
  name: string,
  recipe: string,
  fill: (tree: string) => Promise<unknown>,
): Promise<string> {
  const layers = join(root, "build/layers");
  const layer = join(layers, `${name}-${createHash("sha256").update(recipe).digest("hex").slice(0, 12)}.tar`);
  if (existsSync(layer)) return layer;
  console.log(`making ${layer}, which takes some minutes`);
  await mkdir(layers, { recursive: true });
  const work = await mkdtemp(join(layers, "new-"));
  try {
    await mkdir(join(work, "tree"));
    await fill(join(work, "tree"));
    await rename(await packLayer(join(work, "tree"), join(work, "layer.tar")), layer);
  } finally {
    await rm(work, { recursive: true });
  }
  return layer;
}

/** The image that the manifests name: Debian and Node as `rootfs.sh` writes them, under the product as it is now. */
export async function weaveImage(directory: string): Promise<string> {
  const script = join(root, "deploy/image/rootfs.sh");
  const inputs = [script, join(root, "deploy/image/packages"), join(root, "deploy/debian/build.sh")];
  const recipe = [process.version, ...(await Promise.all(inputs.map((file) => readFile(file))))].join();
  const base = await cachedLayer("weave-base", recipe, async (tree) => {
    await run("sh", [script, tree], longBuild);
    const place = join(tree, "usr/libexec/weave");
    for (const name of await readdir(place))
      if (name !== "node_modules") await rm(join(place, name), { recursive: true });
  });
  const tree = join(directory, "weave");
  const place = join(tree, "usr/libexec/weave");
  await mkdir(place, { recursive: true });
  const architecture = process.arch === "x64" ? "amd64" : process.arch;
  await run("sh", [join(root, "deploy/package/build.sh"), place, architecture], longBuild);
  await run("install", ["-D", "-t", join(tree, "usr/bin"), join(root, "deploy/image/weave-datapath")]);
  const layers = [base, await packLayer(tree, `${tree}-layer.tar`)];
  return await archiveLayers(`${tree}.tar`, layers, standardPath, {
    "docker.io/library/weave:latest": { Cmd: ["weave"] },
  });
}

/** An image with busybox, and static programs in `/`. It runs the first one. `directory` is the cluster's. */
export async function programImage(directory: string, image: string, ...programs: string[]): Promise<string> {
  const tree = join(directory, image.replaceAll(/\W/g, "-"));
  await cp(join(directory, "root"), tree, { recursive: true, verbatimSymlinks: true });
  for (const program of programs) await cp(program, join(tree, basename(program)), { dereference: true });
  return await archiveLayers(`${tree}.tar`, [await packLayer(tree, `${tree}-layer.tar`)], standardPath, {
    [image]: { Entrypoint: [`/${basename(programs[0] ?? "")}`] },
  });
}

/** Builds a program that `go-build.sh` lists, unless it is there, and returns its path. */
export async function goProgram(name: string): Promise<string> {
  await run("sh", [join(root, "test/kubernetes/real-cluster/go-build.sh"), name], longBuild);
  return join(root, "build/go", name);
}
