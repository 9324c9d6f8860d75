/**
 * The CNI plugins and the configuration of their network among this host's files. Each is written beside its place and
 * renamed there: a runtime never runs half a plugin, and containerd notices a file only when it is renamed within the folder.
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
import { fileURLToPath } from "node:url";
import { isDeepStrictEqual } from "node:util";
import { parseJson } from "../base/fields.ts";
import type { IpFamily } from "../base/ip.ts";
import { placeFile } from "./place-file.ts";
import { run } from "./run.ts";
import { readText } from "./text-file.ts";

export interface CniFolders {
  /** Where runtimes look for plugins. */
  readonly binDir: string;
  /** Where they look for networks. */
  readonly confDir: string;
}

/** Built at installation. */
const executable = fileURLToPath(new URL("../build/weave-cni", import.meta.url));
const plugins = ["weave-net", "weave-ipam"] as const;
/** Weave Net's own name for it: a host has one or the other. */
const configurationName = "10-weave.conflist";
/** Weave Net's before 2.5. Runtimes would take it before ours. */
const olderName = "10-weave.conf";
/** Runtimes read no files of such names. */
const asideSuffix = ".aside";

const capabilities = { ips: true, mac: true, bandwidth: true };
const ours = { type: "weave-net", isDefaultGateway: true, ipMasq: true, capabilities };
/** Standard plugins, which a container's creation fails without when they are named and not there. */
const behindUs = [
  { type: "portmap", capabilities: { portMappings: true }, snat: true },
  { type: "bandwidth", capabilities: { bandwidth: true } },
];

export function networkFile({ confDir }: Pick<CniFolders, "confDir">): string {
  return join(confDir, configurationName);
}

/** Also true for a link without a target: the agent's pod does not see the targets of k3s's links. */
export function hasEntry(file: string): boolean {
  return lstatSync(file, { throwIfNoEntry: false }) !== undefined;
}

/** @returns the files */
export function placePlugins({ binDir }: CniFolders): readonly string[] {
  mkdirSync(binDir, { recursive: true, mode: 0o755 });
  const files = plugins.map((name) => join(binDir, name));
  for (const file of files) placeFile(file, 0o755, { copyOf: executable });
  return files;
}

/** The first folder in which podman looks. The deb and the rpm have their own link in /usr/libexec/netavark. */
const podmanPlugin = "/usr/local/libexec/netavark/weave";

/** A link, so that an upgrade replaces the plugin too. @returns the file */
export function linkPodmanPlugin(): string {
  mkdirSync(dirname(podmanPlugin), { recursive: true, mode: 0o755 });
  unlinkPodmanPlugin();
  symlinkSync(executable, podmanPlugin);
  return podmanPlugin;
}

/** @returns the removed files */
export function unlinkPodmanPlugin(): readonly string[] {
  if (!hasEntry(podmanPlugin)) return [];
  unlinkSync(podmanPlugin);
  return [podmanPlugin];
}

export interface PlacedNetwork {
  /** The configuration was there, and stays as it is. */
  readonly kept: boolean;
  /** Standard plugins that it goes without. */
  readonly missing: readonly string[];
}

/** Puts the network's configuration in its place: the one that was put aside, or a new one with `ipFamily`. */
export async function placeNetwork(folders: CniFolders, ipFamily?: IpFamily): Promise<PlacedNetwork> {
  const file = networkFile(folders);
  const replaced = weaveNetsFiles(folders);
  const missing = behindUs.map(({ type }) => type).filter((type) => !hasEntry(join(folders.binDir, type)));
  for (const one of replaced) if (one !== file) rmSync(one);
  if (existsSync(file) && !replaced.includes(file)) return { kept: true, missing };
  if (existsSync(file + asideSuffix)) {
    renameSync(file + asideSuffix, file);
    return { kept: true, missing };
  }
  mkdirSync(folders.confDir, { recursive: true, mode: 0o755 });
  const chained = behindUs.filter(({ type }) => !missing.includes(type));
  const versions = await versionsOfAll(chained.map(({ type }) => join(folders.binDir, type)));
  placeFile(file, 0o644, configurationText([{ ...ours, ipFamily }, ...chained], versions));
  return { kept: false, missing };
}

/** Sets or removes the key `ipFamily` in the configuration, if it is in place, and keeps all other keys. @returns whether it changed */
export function setNetworkFamily(folders: CniFolders, ipFamily: IpFamily | undefined): boolean {
  const file = networkFile(folders);
  if (!existsSync(file) || isWeaveNets(file)) return false;
  const network = JSON.parse(readFileSync(file, "utf8")) as { plugins?: { type?: unknown; ipFamily?: unknown }[] };
  const plugin = network.plugins?.find(({ type }) => type === ours.type);
  if (plugin === undefined || plugin.ipFamily === ipFamily) return false;
  plugin.ipFamily = ipFamily;
  placeFile(file, 0o644, `${JSON.stringify(network, null, 2)}\n`);
  return true;
}

/** Takes the configuration from where runtimes look; it may have been edited, so it is kept for `placeNetwork`. */
export function putNetworkAside(folders: CniFolders): boolean {
  const file = networkFile(folders);
  if (!existsSync(file)) return false;
  renameSync(file, file + asideSuffix);
  return true;
}

/** @returns the removed files */
export function removeCniFiles(folders: CniFolders): readonly string[] {
  const removed = cniFiles(folders).filter((one) => existsSync(one));
  for (const one of removed) rmSync(one, { force: true });
  return removed;
}

/** Another text after a file was added or replaced. */
export function inodesOfCniFiles(folders: CniFolders): string {
  return String(cniFiles(folders).map((file) => lstatSync(file, { throwIfNoEntry: false })?.ino));
}

function cniFiles(folders: CniFolders): readonly string[] {
  const file = networkFile(folders);
  return [file, file + asideSuffix, ...plugins.map((name) => join(folders.binDir, name))];
}

const cniVersions = ["0.4.0", "1.0.0", "1.1.0"];
/** Runtimes that know no list of versions take one, and the newest does not suit containerd 1.6. */
const forAll = cniVersions.slice(0, 2);

function configurationText(plugins: readonly object[], versions: readonly string[]): string {
  const cniVersion = versions.findLast((version) => forAll.includes(version)) ?? forAll[0];
  const network = { cniVersion, cniVersions: versions, name: "weave", plugins };
  return `${JSON.stringify(network, null, 2)}\n`;
}

/** A runtime uses the newest version of the list with every plugin, even with an older plugin. */
async function versionsOfAll(executables: readonly string[]): Promise<readonly string[]> {
  const spoken = await Promise.all(executables.map(versionsOf));
  return cniVersions.filter((version) => spoken.every((versions) => versions.includes(version)));
}

async function versionsOf(plugin: string): Promise<readonly string[]> {
  if (!existsSync(plugin)) return forAll;
  const question = { environment: { CNI_COMMAND: "VERSION" }, input: '{"cniVersion":"0.4.0"}' };
  const { stdout } = await run(plugin, [], question);
  return (JSON.parse(stdout) as { readonly supportedVersions?: readonly string[] }).supportedVersions ?? [];
}

/** The files that are still as Weave Net wrote them. With them pods would have no default route now. */
export function weaveNetsFiles({ confDir }: Pick<CniFolders, "confDir">): readonly string[] {
  return [configurationName, olderName].map((name) => join(confDir, name)).filter(isWeaveNets);
}

function isWeaveNets(file: string): boolean {
  const network = parseJson(readText(file) ?? "");
  return weaveNets.some((one) => isDeepStrictEqual(network, one));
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
 * Configurations that runtimes take before ours: they read these endings, and put containers on the first by name. Multus is
 * first on purpose and hands containers to the networks that it names.
 */
export function earlierNetworks({ confDir }: Pick<CniFolders, "confDir">): readonly string[] {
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
