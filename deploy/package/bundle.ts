/**
 * `node bundle.ts TREE [NATIVE]`: bundles our sources into the package folder TREE. The programs become plain
 * JavaScript that includes the npm packages they use. With NATIVE, the folder in which the native parts were built, it
 * also writes the inventory (inventory.ts). That lists all contents, including Node if TREE has a copy of it. The output
 * is the same, whatever directory the build runs in.
 */
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { build, RUNTIME_MODULE_ID } from "rolldown";
import { boringSslPart, linkedParts, npmPart, pageParts, writeInventory } from "./inventory.ts";

/**
 * All programs that are started by their path. Like them, the shared chunks must be one folder below the package's
 * root, because `host/program.ts` relies on that depth.
 */
const programs = [
  "weave-cli/main.ts",
  "router/main.ts",
  "router/offline.ts",
  "router/state-check.ts",
  "weave-cli/lab/map-proxy-program.ts",
];

interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly description: string;
  readonly license: string;
}

const root = fileURLToPath(new URL("../..", import.meta.url));
const [tree = "", native] = process.argv.slice(2);
const manifest = JSON.parse(readFileSync(join(root, "package.json"), "utf8")) as Manifest;

const names = await bundle();
writeManifest();
if (native !== undefined) {
  const bundled = [...names].map((name) => npmPart(name));
  const packages = join(tree, "node_modules");
  const installed = existsSync(packages) ? readdirSync(packages).map((name) => npmPart(name, packages)) : [];
  writeInventory(tree, manifest.version, [
    ...bundled,
    ...installed,
    ...pageParts(),
    ...linkedParts(),
    boringSslPart(native),
  ]);
}

/**
 * Writes the bundled programs to the package folder, and returns the names of the npm packages whose code they contain.
 */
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
      // Node loads CommonJS faster than ES modules, and loads fewer of its internal modules for it (decision 0101).
      format: "cjs",
      strict: true,
      dynamicImportInCjs: false,
      // Keep the output small and ASCII. V8 keeps the source in memory, with two bytes per character if any character
      // needs two.
      minify: true,
      charset: "ascii",
      comments: false,
      // host/system/source-stack.ts uses the source maps to name the original files in stack traces.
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

/** Writes the package's package.json, which holds weave's version and tells Node that the programs are CommonJS. */
function writeManifest(): void {
  const { name, version, description, license } = manifest;
  const published = { name, version, description, license, type: "commonjs" };
  writeFileSync(join(tree, "package.json"), `${JSON.stringify(published, null, 2)}\n`);
}
