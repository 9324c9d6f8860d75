/**
 * `node bundle.ts TREE ARCHITECTURE`: bundles our sources into the package folder TREE, for `amd64` or `arm64`. The
 * programs are plain JavaScript with the npm packages that they use inside, because Node runs no TypeScript below
 * `node_modules`. The manifest makes npm install Node. The inventory lists all contents, including a Node that is
 * already in TREE. The output is reproducible in any directory.
 */
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { build, RUNTIME_MODULE_ID } from "rolldown";
import { boringSslPart, linkedParts, npmPart, pageParts, writeInventory } from "./inventory.ts";

/** All programs that are started by path. Shared chunks are one folder below the root too (`host/program.ts`). */
const programs = [
  "weave-cli/main.ts",
  "router/main.ts",
  "router/offline.ts",
  "router/state-check.ts",
  "weave-cli/lab/map-door-program.ts",
];

interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly description: string;
  readonly license: string;
  readonly optionalDependencies: Readonly<Record<string, string>>;
}

const root = fileURLToPath(new URL("../..", import.meta.url));
const [tree = "", architecture = ""] = process.argv.slice(2);
const manifest = JSON.parse(readFileSync(join(root, "package.json"), "utf8")) as Manifest;

const bundled = [...(await bundle())].map((name) => npmPart(name));
writeManifest();
const packages = join(tree, "node_modules");
const installed = existsSync(packages) ? readdirSync(packages).map((name) => npmPart(name, packages)) : [];
writeInventory(tree, manifest.version, [...bundled, ...installed, ...pageParts(), ...linkedParts(), boringSslPart()]);

/** Writes the programs; the npm packages whose code is in them. */
async function bundle(): Promise<ReadonlySet<string>> {
  const { output } = await build({
    cwd: root,
    platform: "node",
    input: Object.fromEntries(programs.map((program) => [program.replace(/\.ts$/, ""), program])),
    transform: { define: { "import.meta.main": "require.main === module" } },
    output: {
      dir: tree,
      entryFileNames: "[name].js",
      chunkFileNames: "shared/[name]-[hash].js",
      // Node loads CommonJS faster, and fewer of its own modules with it (decision 0101).
      format: "cjs",
      strict: true,
      dynamicImportInCjs: false,
      // V8 keeps the source in memory, with two bytes a character if a single one needs them.
      minify: true,
      charset: "ascii",
      comments: false,
      // For host/source-stack.ts.
      sourcemap: "hidden",
      sourcemapExcludeSources: true,
      sourcemapPathTransform: (source, map) => relative(root, resolve(dirname(map), source)),
    },
  });
  const modules = output.flatMap((file) => (file.type === "chunk" ? file.moduleIds : []));
  return new Set(modules.flatMap((module) => packageOf(module) ?? []));
}

function packageOf(module: string): string | undefined {
  if (module === RUNTIME_MODULE_ID) return "rolldown";
  return /.*\/node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(module)?.[1];
}

/** Without `engines`: npm's own Node runs nothing of ours. */
function writeManifest(): void {
  const { name, version, description, license } = manifest;
  const cpu = architecture === "amd64" ? "x64" : architecture;
  const node = `node-linux-${cpu}`;
  const published = {
    name,
    version,
    description,
    license,
    type: "commonjs",
    bin: { weave: "weave" },
    man: readdirSync(join(tree, "man")).map((page) => `man/${page}`),
    os: ["linux"],
    cpu: [cpu],
    libc: ["glibc"],
    dependencies: { [node]: manifest.optionalDependencies[node] },
  };
  writeFileSync(join(tree, "package.json"), `${JSON.stringify(published, null, 2)}\n`);
}
