/**
 * Installs and removes the CNI plugins and their network configuration on this host. Each file is written under a
 * temporary name in its folder and then renamed. So a runtime never executes a partly written plugin, and containerd
 * notices the file, which it does only for a rename within the folder.
 */

import {
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  unlinkSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { IpFamily } from "../../base/ip.ts";
import { parseJson } from "../../base/json/values.ts";
import { placeFile } from "../files/place-file.ts";
import { readText } from "../files/text-file.ts";
import { installation } from "../program.ts";
import { run } from "../run.ts";

export interface CniDirectories {
  /** Where runtimes look for plugins. */
  readonly binDir: string;
  /** Where runtimes look for network configurations. */
  readonly confDir: string;
}

/** The executable of both CNI plugins. It is built when weave is installed. */
const executable = `${installation}/build/weave-cni`;
const plugins = ["weave-net", "weave-ipam"] as const;
/** The original Weave Net uses the same file name, so a host never has both configurations. */
const configurationName = "10-weave.conflist";
/** The file name of Weave Net before 2.5. It sorts first, so runtimes would prefer it to weave's configuration. */
const olderName = "10-weave.conf";
/** The suffix of a disabled configuration. Runtimes ignore files with this suffix. */
const asideSuffix = ".aside";

const capabilities = { ips: true, mac: true, bandwidth: true };
const ours = { type: "weave-net", isDefaultGateway: true, ipMasq: true, capabilities };
/** Standard plugins to chain after weave's. No container can be created if a listed plugin is not installed. */
const behindUs = [
  { type: "portmap", capabilities: { portMappings: true }, snat: true },
  { type: "bandwidth", capabilities: { bandwidth: true } },
];

export function networkFile({ confDir }: Pick<CniDirectories, "confDir">): string {
  return join(confDir, configurationName);
}

/**
 * Whether a file or a symlink exists, even a dangling one. k3s's symlinks look dangling to the Kubernetes agent,
 * because its pod does not see their targets.
 */
export function hasEntry(file: string): boolean {
  return lstatSync(file, { throwIfNoEntry: false }) !== undefined;
}

/** Installs the CNI plugins in `binDir`. @returns the paths of the installed files */
export function placePlugins({ binDir }: CniDirectories): readonly string[] {
  mkdirSync(binDir, { recursive: true, mode: 0o755 });
  const files = plugins.map((name) => join(binDir, name));
  for (const file of files) placeFile(file, 0o755, { copyOf: executable });
  return files;
}

/**
 * The path of the podman plugin, in the first folder that podman searches. The deb and rpm packages have a link in
 * /usr/libexec/netavark.
 */
const podmanPlugin = "/usr/local/libexec/netavark/weave";

/** Installs the podman plugin as a symlink, so that an upgrade replaces the plugin too. @returns the symlink's path */
export function linkPodmanPlugin(): string {
  mkdirSync(dirname(podmanPlugin), { recursive: true, mode: 0o755 });
  unlinkPodmanPlugin();
  symlinkSync(executable, podmanPlugin);
  return podmanPlugin;
}

/** Removes the symlink of the podman plugin. @returns the removed files */
export function unlinkPodmanPlugin(): readonly string[] {
  if (!hasEntry(podmanPlugin)) return [];
  unlinkSync(podmanPlugin);
  return [podmanPlugin];
}

export interface PlacedNetwork {
  /** A configuration existed already, and was left unchanged. */
  readonly kept: boolean;
  /** The standard plugins that are not installed, and that a new configuration therefore omits. */
  readonly missing: readonly string[];
}

/** Installs the network configuration. An existing or disabled file is reused; only a new file gets `ipFamily`. */
export async function placeNetwork(directories: CniDirectories, ipFamily?: IpFamily): Promise<PlacedNetwork> {
  const file = networkFile(directories);
  const replaced = weaveNetsFiles(directories);
  const missing = behindUs.map(({ type }) => type).filter((type) => !hasEntry(join(directories.binDir, type)));
  for (const oldFile of replaced) if (oldFile !== file) rmSync(oldFile);
  if (existsSync(file) && !replaced.includes(file)) return { kept: true, missing };
  if (existsSync(file + asideSuffix)) {
    renameSync(file + asideSuffix, file);
    return { kept: true, missing };
  }
  mkdirSync(directories.confDir, { recursive: true, mode: 0o755 });
  const chained = behindUs.filter(({ type }) => !missing.includes(type));
  const versions = await versionsOfAll(chained.map(({ type }) => join(directories.binDir, type)));
  placeFile(file, 0o644, configurationText([{ ...ours, ipFamily }, ...chained], versions));
  return { kept: false, missing };
}

/**
 * Sets or removes the key `ipFamily` in the installed network configuration, and keeps all other keys.
 * @returns whether the file changed
 */
export function setNetworkFamily(directories: CniDirectories, ipFamily: IpFamily | undefined): boolean {
  const file = networkFile(directories);
  if (!existsSync(file) || isWeaveNets(file)) return false;
  const network = JSON.parse(readFileSync(file, "utf8")) as { plugins?: { type?: unknown; ipFamily?: unknown }[] };
  const plugin = network.plugins?.find(({ type }) => type === ours.type);
  if (plugin === undefined || plugin.ipFamily === ipFamily) return false;
  plugin.ipFamily = ipFamily;
  placeFile(file, 0o644, `${JSON.stringify(network, null, 2)}\n`);
  return true;
}

/**
 * Disables the network configuration by renaming it. The user may have edited the file, so it is kept for
 * `placeNetwork` to restore.
 * @returns false if there was no configuration
 */
export function putNetworkAside(directories: CniDirectories): boolean {
  const file = networkFile(directories);
  if (!existsSync(file)) return false;
  renameSync(file, file + asideSuffix);
  return true;
}

/** Removes the CNI plugins and their network configuration. @returns the removed files */
export function removeCniFiles(directories: CniDirectories): readonly string[] {
  const removed = cniFiles(directories).filter((file) => existsSync(file));
  for (const file of removed) rmSync(file, { force: true });
  return removed;
}

/** Returns a fingerprint of the plugins and the configuration. It changes when one of them is added or replaced. */
export function inodesOfCniFiles(directories: CniDirectories): string {
  return String(cniFiles(directories).map((file) => lstatSync(file, { throwIfNoEntry: false })?.ino));
}

function cniFiles(directories: CniDirectories): readonly string[] {
  const file = networkFile(directories);
  return [file, file + asideSuffix, ...plugins.map((name) => join(directories.binDir, name))];
}

const cniVersions = ["0.4.0", "1.0.0", "1.1.0"];
/**
 * The candidates for the field `cniVersion`, which runtimes use if they do not know the list `cniVersions`. The newest
 * version is left out, because containerd 1.6 does not support it.
 */
const forAll = cniVersions.slice(0, 2);

function configurationText(plugins: readonly object[], versions: readonly string[]): string {
  const cniVersion = versions.findLast((version) => forAll.includes(version)) ?? forAll[0];
  const network = { cniVersion, cniVersions: versions, name: "weave", plugins };
  return `${JSON.stringify(network, null, 2)}\n`;
}

/**
 * Returns the CNI versions that all these plugins support. A runtime uses the configuration's newest version for every
 * plugin, even if a plugin is too old for it.
 */
async function versionsOfAll(executables: readonly string[]): Promise<readonly string[]> {
  const spoken = await Promise.all(executables.map(versionsOf));
  return cniVersions.filter((version) => spoken.every((versions) => versions.includes(version)));
}

async function versionsOf(plugin: string): Promise<readonly string[]> {
  if (!existsSync(plugin)) return forAll;
  const query = { environment: { CNI_COMMAND: "VERSION" }, input: '{"cniVersion":"0.4.0"}' };
  const { stdout } = await run(plugin, [], query);
  return (JSON.parse(stdout) as { readonly supportedVersions?: readonly string[] }).supportedVersions ?? [];
}

/** Returns the unmodified configuration files of the original Weave Net. They would give pods no default route. */
export function weaveNetsFiles({ confDir }: Pick<CniDirectories, "confDir">): readonly string[] {
  return [configurationName, olderName].map((name) => join(confDir, name)).filter(isWeaveNets);
}

function isWeaveNets(file: string): boolean {
  const network = parseJson(readText(file) ?? "");
  return weaveNets.some((original) => isDeepStrictEqual(network, original));
}

/** Weave Net wrote two variants, depending on its environment variable HAIRPIN_MODE. */
const weaveNets = [true, false].flatMap((hairpinMode) => {
  const plugin = { name: "weave", type: "weave-net", hairpinMode };
  const portmap = { type: "portmap", capabilities: { portMappings: true }, snat: true };
  return [
    { cniVersion: "0.3.0", name: "weave", plugins: [plugin, portmap] },
    { cniVersion: "0.3.0", ...plugin },
    plugin,
  ];
});

/**
 * Returns the configuration files that runtimes prefer to weave's, because they use the first file in name order.
 * A Multus configuration that mentions weave is left out: it is first on purpose, and delegates to weave.
 */
export function earlierNetworks({ confDir }: Pick<CniDirectories, "confDir">): readonly string[] {
  const names = existsSync(confDir) ? readdirSync(confDir) : [];
  return names
    .filter((name) => /\.(conf|conflist|json)$/.test(name) && name < configurationName)
    .toSorted()
    .map((name) => join(confDir, name))
    .filter((file) => !handsToWeave(file));
}

function handsToWeave(file: string): boolean {
  const text = readText(file) ?? "";
  return /"type"\s*:\s*"multus/.test(text) && text.includes("weave");
}
