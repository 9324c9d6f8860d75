/** Builds packages with `deploy/`, from this clone or from a copy of it elsewhere, and checks them. */
import { createHash } from "node:crypto";
import { cpSync, existsSync, globSync, readdirSync, readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect } from "vitest";
import { run } from "../../host/run.ts";

const clone = fileURLToPath(new URL("../..", import.meta.url));
const minute = 60_000;

export const { version } = JSON.parse(readFileSync(join(clone, "package.json"), "utf8")) as { version: string };

const debianArchitecture = process.arch === "x64" ? "amd64" : process.arch;
/** The path of this clone's Debian package below the folder of `publishRelease`. */
export const releasedPackage = `releases/download/v${version}/weave_${version}_${debianArchitecture}.deb`;

/** The path of this clone's Debian package, made in `directory`. */
export async function buildPackage(directory: string): Promise<string> {
  // `./test/run --package` builds the package once for all test files.
  const built = process.env["WEAVE_TEST_DEB"];
  if (built === undefined) {
    const script = join(clone, "deploy/debian/build.sh");
    return (await run("sh", [script, directory], { timeoutMs: 15 * minute })).stdout.trim();
  }
  const file = join(directory, basename(built));
  cpSync(built, file);
  return file;
}

/** The path of an rpm or an archive with the files of a Debian package, in that package's folder. */
export async function convertPackage(deb: string, format: "rpm" | "archive"): Promise<string> {
  const script = join(clone, "deploy", format, "build.sh");
  return (await run("sh", [script, dirname(deb), deb], { timeoutMs: 10 * minute })).stdout.trim();
}

/** Unpacks this clone's archive in `directory`, and returns the folder that contains the launcher `weave`. */
export async function unpackArchive(directory: string): Promise<string> {
  const archive = await convertPackage(await buildPackage(directory), "archive");
  await run("tar", ["-xzf", archive, "-C", directory], { timeoutMs: 5 * minute });
  return join(directory, "weave");
}

/** The path of a copy of a Debian package with another version. The script `change` runs in the folder of its files. */
export async function withVersion(deb: string, next: string, change = ":"): Promise<string> {
  const copy = deb.replace(`_${version}_`, `_${next}_`);
  const script = `dpkg-deb --raw-extract "$1" "$2.files"; cd "$2.files"; ${change}
    sed -i 's/^Version: .*/Version: ${next.replace("-", "~")}/' DEBIAN/control
    dpkg-deb --root-owner-group -Zzstd -z1 --build . "$2"; rm -r "$2.files"`;
  await run("sh", ["-euc", script, "sh", deb, copy], { timeoutMs: 5 * minute });
  return copy;
}

export async function newSigningKey(): Promise<string> {
  return (await run("sh", [join(clone, "deploy/release/new-key.sh")], { timeoutMs: 5 * minute })).stdout;
}

interface Release {
  readonly version: string;
  /** Paths of debs and rpms. */
  readonly packages: readonly string[];
  readonly key: string;
}

const addRelease = `script=$1 repository=$3 version=$4
mkdir -p "$2/releases"; cd "$2/releases"; shift 4
mkdir -p new/files download latest; cp "$@" new/files
sh "$script" new "$repository" "$version"
rm -rf download/repodata "download/v$version"
mv new/repodata download; mv new/files "download/v$version"
ln -sfn "../download/v$version" latest/download`;

/** Adds a release to the downloads in `directory`, whose URL is `repository`. By default it has this clone's Debian package. */
export async function publishRelease(directory: string, repository: string, given?: Release): Promise<void> {
  const release = given ?? { version, packages: [await buildPackage(directory)], key: await newSigningKey() };
  const words = [
    join(clone, "deploy/release/repositories.sh"),
    directory,
    repository,
    release.version,
    ...release.packages,
  ];
  await run("sh", ["-euc", addRelease, "sh", ...words], {
    timeoutMs: 5 * minute,
    environment: { SIGNING_KEY: release.key },
  });
}

/** Copies this clone with its npm packages, but without `build/`, to the new folder `elsewhere`. */
export async function copyClone(elsewhere: string): Promise<string> {
  const copy = 'mkdir "$2" && tar -c -C "$1" --exclude=./build . | tar -x -C "$2"';
  await run("sh", ["-c", copy, "sh", clone, elsewhere], { timeoutMs: 5 * minute });
  return elsewhere;
}

export function hashOf(file: string): string {
  return createHash("sha256").update(readFileSync(file)).digest("hex");
}

/**
 * The datapath in the folder `tree` has BoringSSL with the fast code of its architecture, and agrees with OpenSSL. `node` is the
 * command that runs programs of that architecture. `builtIn`: the clone that compiled it.
 */
export async function expectBoringSsl(
  tree: string,
  architecture: string = debianArchitecture,
  node = [process.execPath],
  builtIn = clone,
) {
  const datapath = join(tree, "build/weave-datapath");
  const fastCode = architecture === "arm64" ? "aes_gcm_enc_kernel" : "aes_gcm_enc_update_vaes_avx2";
  expect(readFileSync(datapath).includes(fastCode), `${datapath} contains ${fastCode}`).toBe(true);
  // The program does not export its ciphers. The test hooks are linked from the same objects.
  const hooks = join(builtIn, "build", architecture, "build/testing/hooks.node");
  const [program, ...words] = [...node, join(clone, "datapath/testing/compare-aead.ts"), hooks];
  expect((await run(program, words, { timeoutMs: 10 * minute })).stdout).toBe("BoringSSL\n");
}

interface Bill {
  readonly components: readonly {
    readonly name: string;
    readonly version: string;
    readonly licenses: readonly { readonly expression: string }[];
  }[];
}

/** Checks that the bill lists everything in the folder `tree`, and that `licenses` has the licence of each part. */
export function expectInventory(tree: string, billFile: string, licensesFile: string): void {
  const { components } = JSON.parse(readFileSync(billFile, "utf8")) as Bill;
  const bundled = globSync("**/*.js.map", { cwd: tree })
    .flatMap((file) => (JSON.parse(readFileSync(join(tree, file), "utf8")) as { sources: string[] }).sources)
    .flatMap((source) => /.*node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(source)?.[1] ?? []);
  expect(bundled).toContain("commander");
  const packages = join(tree, "node_modules");
  const installed = existsSync(packages) ? readdirSync(packages) : [];
  const linked = ["BoringSSL", "glibc", "libbpf", "libelf", "libsodium", "libstdc++", "zlib"];
  const listed = new Set(components.map(({ name }) => name));
  expect([...bundled, "tweetnacl", ...installed, ...linked].filter((name) => !listed.has(name))).toEqual([]);
  const texts = readFileSync(licensesFile, "utf8").split(/^={80}\n/m);
  for (const { name, version, licenses } of components) {
    const text = texts.find((one) => one.startsWith(`${name} ${version}: ${licenses[0]?.expression}\n`));
    expect(text?.length, `the licence of ${name}`).toBeGreaterThan(500);
  }
}
