/**
 * The inventory of a package: `sbom.cdx.json` (CycloneDX 1.5) lists its parts, and `third-party-licenses.txt` has the
 * licence of each part as its authors wrote it. A part without one fails the build. Versions and hashes of npm packages
 * are those of the lock file.
 */
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

export interface InventoryPart {
  readonly name: string;
  readonly version: string;
  /** Package URL. */
  readonly purl: string;
  /** SPDX expression. */
  readonly license: string;
  readonly licenseText: string;
  /** The hash of the archive that npm or cargo downloaded, in hex. */
  readonly hash?: { readonly alg: "SHA-256" | "SHA-512"; readonly content: string };
}

interface Locked {
  readonly version: string;
  readonly license: string;
  readonly integrity: string;
  readonly dev?: true;
}

const root = fileURLToPath(new URL("../..", import.meta.url));
const packages = lockedIn("");

/** Returns the packages in a project's lock file, keyed by the path at which npm installs each. */
function lockedIn(project: string): Readonly<Record<string, Locked>> {
  const { packages } = JSON.parse(readFileSync(join(root, project, "package-lock.json"), "utf8")) as {
    readonly packages: Readonly<Record<string, Locked>>;
  };
  return packages;
}

/**
 * Describes an npm package from its entry in the lock file and its licence file below `directory`.
 * @throws if it has no licence
 */
export function npmPart(name: string, directory = join(root, "node_modules"), locked = packages): InventoryPart {
  const entry = locked[`node_modules/${name}`];
  const file = readdirSync(join(directory, name)).find((fileName) => /^(licen[cs]e|copying)/i.test(fileName));
  if (entry?.license === undefined || file === undefined) throw new Error(`the npm package ${name} has no licence`);
  const { version, license, integrity } = entry;
  return {
    name,
    version,
    purl: `pkg:npm/${name.replace("@", "%40")}@${version}`,
    license,
    licenseText: readFileSync(join(directory, name, file), "utf8"),
    hash: { alg: "SHA-512", content: Buffer.from(integrity.replace(/^sha512-/, ""), "base64").toString("hex") },
  };
}

/** Describes the npm packages that the web page of `weave map` needs in production. */
export function pageParts(): readonly InventoryPart[] {
  const locked = lockedIn("router/map/page");
  const names = Object.entries(locked).flatMap(([path, { dev }]) =>
    path === "" || dev === true ? [] : [path.replace(/^node_modules\//, "")],
  );
  return names.map((name) => npmPart(name, join(root, "router/map/page/node_modules"), locked));
}

/**
 * The licence texts to include for each library, because the LGPL requires a copy of its text. Debian's copyright files
 * only refer to /usr/share/common-licenses, which other distributions lack.
 */
const commonLicenses: Readonly<Record<string, readonly string[]>> = {
  glibc: ["LGPL-2.1"],
  libelf: ["LGPL-3", "GPL-3"],
};

/**
 * Describes the libraries that are linked into our native parts, with the versions of the Debian packages that supply
 * them.
 */
export function linkedParts(): readonly InventoryPart[] {
  const compiler = execFileSync("/usr/bin/g++", ["-dumpversion"], { encoding: "utf8" }).trim().split(".")[0];
  const linked = [
    ["libsodium-dev", "libsodium", "ISC"],
    ["nlohmann-json3-dev", "JSON for Modern C++", "MIT"],
    ["libbpf-dev", "libbpf", "LGPL-2.1-only OR BSD-2-Clause"],
    ["libelf-dev", "libelf", "LGPL-3.0-or-later OR GPL-2.0-or-later"],
    ["zlib1g-dev", "zlib", "Zlib"],
    ["libc6-dev", "glibc", "LGPL-2.1-or-later"],
    [`libstdc++-${compiler}-dev`, "libstdc++", "GPL-3.0-or-later WITH GCC-exception-3.1"],
  ] as const;
  return linked.map(([debian, name, license]) => {
    const shown = execFileSync("dpkg-query", ["--show", debian], { encoding: "utf8" });
    const [, version = ""] = shown.trim().split("\t");
    const files = [
      `/usr/share/doc/${debian}/copyright`,
      ...(commonLicenses[name] ?? []).map((text) => `/usr/share/common-licenses/${text}`),
    ];
    const licenseText = files.map((file) => readFileSync(file, "utf8")).join("\n");
    return { name, version, purl: `pkg:deb/debian/${debian}@${version}`, license, licenseText };
  });
}

/** Describes the BoringSSL in the folder `native`. Its version is that of the Rust crate that contains it. */
export function boringSslPart(native: string): InventoryPart {
  const read = (file: string) => readFileSync(join(native, "boringssl", file), "utf8");
  const [crate = "", version = "", content = ""] = read("crate").trim().split(" ");
  return {
    name: "BoringSSL",
    version,
    purl: `pkg:cargo/${crate}@${version}#deps/boringssl`,
    license: "Apache-2.0",
    licenseText: read("LICENSE"),
    hash: { alg: "SHA-256", content },
  };
}

export function writeInventory(directory: string, version: string, parts: readonly InventoryPart[]): void {
  const sorted = parts.toSorted((a, b) => (a.purl < b.purl ? -1 : 1));
  const bill = {
    bomFormat: "CycloneDX",
    specVersion: "1.5",
    version: 1,
    metadata: { component: { type: "application", name: "weave", version, licenses: [{ expression: "Apache-2.0" }] } },
    components: sorted.map(({ name, version: of, purl, license, hash }) => ({
      type: "library",
      name,
      version: of,
      purl,
      licenses: [{ expression: license }],
      ...(hash !== undefined && { hashes: [hash] }),
    })),
  };
  writeFileSync(join(directory, "sbom.cdx.json"), `${JSON.stringify(bill, null, 2)}\n`);
  const texts = sorted.map(({ name, version: of, license, licenseText }) =>
    [`${"=".repeat(80)}\n${name} ${of}: ${license}`, licenseText.trim()].join("\n\n"),
  );
  writeFileSync(join(directory, "third-party-licenses.txt"), `${texts.join("\n\n")}\n`);
}
