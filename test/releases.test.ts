/** The properties of a release that can be checked without building one. `test/package` has the rest. */
import { globSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { parse } from "yaml";
import { version } from "../api/version.ts";
import { run } from "../host/run.ts";

const inClone = (path: string) => join(import.meta.dirname, "..", path);
const timeoutMs = 60_000;
const compileMs = 600_000;
const glibcOf = (...paths: string[]) => run("sh", [inClone("deploy/package/glibc.sh"), ...paths], { timeoutMs });
/** Debian 12 builds the releases. A newer C library gives the same sources newer symbols. */
const buildsReleases = (await run("getconf", ["GNU_LIBC_VERSION"])).stdout === "glibc 2.36\n";

test.runIf(buildsReleases)(
  "the native parts and Node need no more than RHEL 9 has",
  { timeout: compileMs },
  async () => {
    // Packages are compiled with Debian's g++, but the clone may have been compiled with a newer one.
    const out = "build/debian-compiler";
    const goals = ["datapath.node", "host.node", "weave-line"].map((name) => `${out}/${name}`);
    await run("make", ["-C", inClone("."), "locked=1", "CXX=/usr/bin/g++", `out=${out}`, ...goals], {
      timeoutMs: compileMs,
    });
    const parts = goals.map(inClone);
    expect((await glibcOf("--portable", ...parts, process.execPath)).stdout).toBe("2.34 11\n");
  },
);

/** Returns a folder with a program that calls the function `name`. */
async function programCalling(name: string): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), "weave-symbols-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const input = `int ${name}(); int main() { return ${name}(); }`;
  const libraries = ["-Wl,--as-needed", "-lsodium", "-lstdc++"];
  await run("gcc", ["-xc", "-", ...libraries, "-o", join(directory, "program")], { input, timeoutMs });
  return directory;
}

test.runIf(buildsReleases).for([
  ["arc4random", "GLIBC_2.36", "2.36 11"],
  ["_ZSt21__glibcxx_assert_failPKciS0_S0_", "GLIBCXX_3.4.30", "2.34 12"],
] as const)(
  "a program that calls %s cannot be packaged for a release, and raises a local package's dependencies",
  async ([name, need, minimum]) => {
    const directory = await programCalling(name);
    await expect(glibcOf("--portable", directory, process.execPath)).rejects.toThrow(`needs ${need}`);
    expect((await glibcOf(directory, process.execPath)).stdout).toBe(`${minimum}\n`);
  },
);

test("a program that needs another library cannot be packaged", async () => {
  await expect(glibcOf(await programCalling("sodium_init"))).rejects.toThrow("needs libsodium.so");
});

test.for([
  [["--help"], 0, "usage: ./deploy/build"],
  [["riscv64"], 64, "unknown argument 'riscv64'"],
  [["amd64", "arm64"], 64, "specify one architecture"],
] as const)("deploy/build %j answers without building", async ([words, status, text]) => {
  const { stdout, stderr } = await run(inClone("deploy/build"), words, { acceptStatus: [status], timeoutMs });
  expect(stdout + stderr).toContain(text);
});

test("the workflows name each foreign action by its commit", () => {
  const text = globSync(inClone(".github/workflows/*"))
    .map((file) => readFileSync(file, "utf8"))
    .join("");
  expect(text.match(/(?<=uses: )[^.]\S+/g)?.filter((action) => !/@[0-9a-f]{40}$/.test(action))).toEqual([]);
});

test.for([
  [{ GITHUB_REF_NAME: "v99.0.0" }, `package.json has version ${version}`],
  [{ GITHUB_REF_NAME: "v99.0.0-rc.1" }, `package.json has version ${version}`],
  [{ GITHUB_REF_NAME: `v${version}-rc1` }, "not of the form"],
  // Helm rejects a number with a leading zero.
  [{ GITHUB_REF_NAME: `v${version}-rc.01` }, "not of the form"],
  [{ GITHUB_REF_NAME: `v${version}` }, "set the REGISTRY repository variable"],
  [{ GITHUB_REF_NAME: `v${version}-rc.10`, REGISTRY: "127.0.0.1:1" }, "cannot log in to 127.0.0.1:1"],
] as const)("the first job stops a release with %o", async ([variables, text]) => {
  const repository = { GITHUB_SERVER_URL: "http://127.0.0.1:1", GITHUB_REPOSITORY: "a/b", REGISTRY: "" };
  const environment = { ...repository, GITHUB_ACTOR: "a", GITHUB_TOKEN: "wrong", ...variables };
  const words = [inClone("deploy/release/preflight.sh"), "unused"];
  await expect(run("sh", words, { environment, timeoutMs })).rejects.toThrow(text);
});

test("a release gets credentials only after it was built and tested", () => {
  const { jobs, ...shared } = parse(readFileSync(inClone(".github/workflows/release.yml"), "utf8")) as {
    jobs: Record<string, { needs?: string | string[] }>;
  };
  const { sign, publish, ...others } = jobs;
  expect(JSON.stringify([shared, others])).not.toMatch(/secrets|write|environment/);
  expect(sign?.needs).toEqual(Object.keys(others));
  expect(publish?.needs).toBe("sign");
  expect(JSON.stringify(publish)).not.toContain("secrets");
});
