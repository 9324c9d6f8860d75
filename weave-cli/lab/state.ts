/**
 * A lab's state on disk, in the folder /run/weave-lab/NAME. Each file is written under a temporary name and then
 * renamed, so that later commands always find it complete, even after a crash of the command that wrote it.
 *
 *   lab.json            the request, and where hosts have moved since; written first, so that `down` finds even a
 *                       lab that never came up
 *   token               the invitation for all hosts but the first, if the mesh has invitations
 *   hosts               bound over /etc/hosts inside hosts; changed in place when a host moves
 *   HOST/holder.json    the process that keeps the host's mount and host-name namespaces (absent: the host is down)
 *   HOST/{run,log,state,etc}  bound over /run/weave, /var/log/weave, /var/lib/weave and /etc/weave inside the host
 *   HOST/bin/weave      first on the path inside the host
 *   HOST/machine-id     bound over /etc/machine-id
 *   HOST/map.json       the process and the port of the proxy to the host's map (absent: the map was not opened)
 *   HOST/line.rules     the settings of the line between the host and the switch (absent: no line)
 *
 * Cuts are stored only in the switch's rules (`link.ts`).
 */

import { mkdir, readdir, rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { WeaveError } from "../../base/error.ts";
import { fallBackTo } from "../../base/ignored-errors.ts";
import { parseJson } from "../../base/json/values.ts";
import { readText } from "../../host/files/text-file.ts";
import { invalidArgument, labError } from "./error.ts";
import { type HostNat, type Layout, wiringOf } from "./layout.ts";
import type { NatKind } from "./nat.ts";
import type { ProcessRecord } from "./process.ts";

export const topologies = ["full", "line", "ring", "star"] as const;
export type LabTopology = (typeof topologies)[number];

/** The underlay's address families: both, with hosts dialled by IPv4; or IPv6 alone. */
export const underlays = ["both", "ipv6"] as const;
export type Underlay = (typeof underlays)[number];

/** The address families of one host on the underlay. */
export const families = ["both", "ipv4", "ipv6"] as const;
export type Family = (typeof families)[number];

/** Determines a host's underlay addresses after its last move (`weave lab roam`). */
export interface Place {
  /** How many times the host has moved. */
  readonly moves: number;
  readonly family: Family;
}

export interface Lab {
  readonly name: string;
  /** The number of hosts. They are called h1, h2, … */
  readonly hosts: number;
  /** The number of containers on each host. Those of h1 are called h1c1, h1c2, … */
  readonly containers: number;
  readonly topology: LabTopology;
  /** The IP versions of the underlay. The default is both. */
  readonly underlay?: Underlay;
  /** The kind of NAT in front of each host, by host name. A host without an entry has no NAT. */
  readonly nats?: Readonly<Record<string, NatKind>>;
  /**
   * The layout of each host, by host name. A host without an entry has a single cable to the switch.
   * If this field is present, the underlay uses public addresses.
   */
  readonly layouts?: Readonly<Record<string, Layout>>;
  /** How long the NATs keep a mapping that is not used; 120 when absent. */
  readonly natTimeoutSeconds?: number;
  /** Where each host has moved to, by host name. A host that has never moved has no entry. */
  readonly places?: Readonly<Record<string, Place>>;
  /** Whether the mesh is encrypted. Unless `password` is set, one host founds it and invites the others. */
  readonly encrypt: boolean;
  /** Hosts join with a password, not with an invitation. */
  readonly password?: boolean;
  /** Further flags of `weave launch`, the same on every host. */
  readonly launchFlags?: readonly string[];
  /** The path of the `weave` command that a host runs, by host name. The default is that of this installation. */
  readonly launchers?: Readonly<Record<string, string>>;
  /** When the lab was created, in milliseconds since 1970. */
  readonly createdAt: number;
}

export interface LabHost {
  /** The host's name, such as `h1`. */
  readonly name: string;
  /** The number in the host's name, counted from 1. */
  readonly number: number;
  readonly netns: string;
  readonly layout: Layout | undefined;
  readonly nat: HostNat;
  /** Whether every other host can dial `address`. */
  readonly isPublic: boolean;
  /** The host's address in the private network of its layout, if the layout has such a network. */
  readonly privateAddress: string | undefined;
  /** The namespace and the public address of the second uplink's NAT router. */
  readonly uplink2: { readonly router: string; readonly address: string } | undefined;
  /** Namespaces of the NAT routers between the switch and the host, from the switch inwards. */
  readonly routers: readonly string[];
  /** The network namespace that is plugged into the switch: the host's own, or that of its outermost NAT router. */
  readonly edgeNetns: string;
  /** How many times the host has moved to another address. */
  readonly moves: number;
  /** The underlay address at which other hosts see this host. They can dial it unless the host is behind a NAT. */
  readonly address: string;
  /** The host's IPv4 address on the underlay, if it has one. */
  readonly address4: string | undefined;
  /** The host's IPv6 address on the underlay, if it has one. A host behind a NAT has none. */
  readonly address6: string | undefined;
  readonly mac: string;
  readonly directory: string;
  readonly containers: readonly LabContainer[];
}

export interface LabContainer {
  /** The container's name, such as `h1c1`. */
  readonly name: string;
  /** The namespace's name under /run/netns. */
  readonly netns: string;
}

export const labsDirectory = "/run/weave-lab";
export const hostsMax = 200;
export const containersMax = 100;
/** How many times a host can move. After move N it is in 10.99.N.0/24, and 10.99.255.0/24 is reserved for tests. */
export const movesMax = 254;
/**
 * The first three bytes of addresses in a lab with layouts. Weave treats private and public addresses differently, so
 * these are the documentation ranges of RFC 5737. They suffice for one move of each host.
 */
export const publicSubnets = { first: "198.51.100", moved: "192.0.2", uplink2: "203.0.113" } as const;
const namePattern = /^[a-z0-9][a-z0-9-]{0,23}$/;

export function labDirectory(name: string): string {
  return join(labsDirectory, name);
}

/** @throws LAB_INVALID_ARGUMENT */
export function checkLabName(name: string): void {
  if (namePattern.test(name)) return;
  throw invalidArgument(
    name,
    `invalid lab name ${JSON.stringify(name)}; use 1 to 24 lowercase letters, digits and hyphens`,
  );
}

/** @throws LAB_UNKNOWN */
export async function readLab(name: string): Promise<Lab> {
  checkLabName(name);
  const lab = await readJson<Lab>(join(labDirectory(name), "lab.json"));
  if (lab !== undefined) return lab;
  throw unknownLab(name);
}

/** Returns an error with the code LAB_UNKNOWN. */
export function unknownLab(name: string): WeaveError {
  const remedy = `run weave lab ls to list your labs, or weave lab up${nameFlag(name)} to create it`;
  const users = "Labs started with sudo are visible only with sudo, and vice versa";
  return labError("LAB_UNKNOWN", `lab ${name} does not exist; ${remedy}. ${users}`, { lab: name });
}

export const labNameDefault = "weave";

/** The flag that a suggested command needs for this lab: ` --name NAME`, or nothing. */
export function nameFlag(name: string): string {
  return name === labNameDefault ? "" : ` --name ${name}`;
}

/** Names of all labs that have left anything on this machine. */
export async function labNames(): Promise<readonly string[]> {
  const entries = await readdir(labsDirectory, { withFileTypes: true }).catch(
    fallBackTo([], "lab-folder-is-unreadable"),
  );
  return entries.filter((entry) => entry.isDirectory()).map((entry) => entry.name);
}

export async function writeLab(lab: Lab): Promise<void> {
  await mkdir(labDirectory(lab.name), { recursive: true, mode: 0o700 });
  await writeJson(join(labDirectory(lab.name), "lab.json"), lab);
}

export function hostsOf(lab: Lab): readonly LabHost[] {
  return Array.from({ length: lab.hosts }, (_, i) => hostNumber(lab, i + 1));
}

/** @throws LAB_MEMBER_UNKNOWN */
export function hostNamed(lab: Lab, name: string): LabHost {
  const host = hostsOf(lab).find((candidate) => candidate.name === name);
  if (host !== undefined) return host;
  throw labError("LAB_MEMBER_UNKNOWN", `lab ${lab.name} has no host named ${name}; its hosts are h1 to h${lab.hosts}`, {
    lab: lab.name,
    name,
  });
}

/** @throws LAB_MEMBER_UNKNOWN */
export function containerNamed(lab: Lab, name: string): { readonly host: LabHost; readonly container: LabContainer } {
  for (const host of hostsOf(lab)) {
    const container = host.containers.find((candidate) => candidate.name === name);
    if (container !== undefined) return { host, container };
  }
  throw labError(
    "LAB_MEMBER_UNKNOWN",
    `lab ${lab.name} has no host or container named ${name}; run weave lab ls to list them`,
    {
      lab: lab.name,
      name,
    },
  );
}

export function switchNetns(lab: Pick<Lab, "name">): string {
  return `wl-${lab.name}-sw`;
}

/** Whether a network namespace belongs to the lab. The namespaces of a lab `a-b` do not count as those of a lab `a`. */
export function isNetnsOf(lab: string, netns: string): boolean {
  return netns.startsWith(`wl-${lab}-`) && /^(sw|h\d+([cn]\d+)?)$/.test(netns.slice(`wl-${lab}-`.length));
}

/** Returns the idle process that keeps the host's namespaces alive, or undefined if the host is down. */
export function readHolder(host: LabHost): Promise<ProcessRecord | undefined> {
  return readJson<ProcessRecord>(join(host.directory, "holder.json"));
}

export async function writeHolder(host: LabHost, holder: ProcessRecord | undefined): Promise<void> {
  const file = join(host.directory, "holder.json");
  if (holder === undefined) await rm(file, { force: true });
  else await writeJson(file, holder);
}

/** Undefined when there is no such file, or it is not JSON, or only `null`. */
export async function readJson<T>(file: string): Promise<T | undefined> {
  const value = parseJson(readText(file) ?? "");
  return (value ?? undefined) as T | undefined;
}

let written = 0;

export async function writeJson(file: string, value: unknown): Promise<void> {
  written += 1;
  const temporary = `${file}.${process.pid}-${written}.new`;
  await writeFile(temporary, `${JSON.stringify(value, undefined, 2)}\n`, { mode: 0o600 });
  await rename(temporary, file);
}

function hostNumber(lab: Lab, number: number): LabHost {
  const name = `h${number}`;
  const prefix = `wl-${lab.name}-`;
  const layout = lab.layouts?.[name];
  const { nat, privateSubnet } = layout ? wiringOf[layout] : { nat: lab.nats?.[name] ?? "none" };
  const routers = Array.from({ length: routersOf(nat) }, (_, i) => `${prefix}${name}n${i + 1}`);
  const { moves, family } = lab.places?.[name] ?? { moves: 0, family: lab.underlay ?? "both" };
  const publicSubnet = moves === 0 ? publicSubnets.first : publicSubnets.moved;
  const subnet4 = lab.layouts ? publicSubnet : `10.99.${moves}`;
  const subnet6 = lab.layouts ? "2001:db8" : "fd99";
  const ipv4 = `${subnet4}.${number}`;
  const ipv6 = `${subnet6}::${moves === 0 ? "" : `${moves.toString(16)}:`}${number.toString(16)}`;
  const address4 = family === "ipv6" ? undefined : ipv4;
  const address6 = family === "ipv4" || nat !== "none" ? undefined : ipv6;
  return {
    name,
    number,
    netns: prefix + name,
    layout,
    nat,
    isPublic: nat === "none" || nat === "one-to-one",
    privateAddress: privateSubnet && `${privateSubnet}.${number}`,
    uplink2:
      layout === "two-uplinks"
        ? { router: `${prefix}${name}n2`, address: `${publicSubnets.uplink2}.${number}` }
        : undefined,
    routers,
    edgeNetns: routers[0] ?? prefix + name,
    moves,
    address: address4 ?? ipv6,
    address4,
    address6,
    mac: `02:99:00:00:00:${number.toString(16).padStart(2, "0")}`,
    directory: join(labDirectory(lab.name), name),
    containers: Array.from({ length: lab.containers }, (_, i) => ({
      name: `${name}c${i + 1}`,
      netns: `${prefix}${name}c${i + 1}`,
    })),
  };
}

/** The namespaces of the host and of all its NAT routers. */
export function namespacesOf(host: LabHost): readonly string[] {
  return [host.netns, ...host.routers, ...(host.uplink2 ? [host.uplink2.router] : [])];
}

function routersOf(nat: HostNat): number {
  if (nat === "none") return 0;
  return nat === "double" ? 2 : 1;
}
