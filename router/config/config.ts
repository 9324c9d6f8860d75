/**
 * The router's configuration: flags of `weave launch`, then `/etc/weave/weave.conf` with the same names (`port = 6783`,
 * `#` begins a comment, a switch is `true` or `false`, initial peers are `peers = h1 h2`), then the defaults in
 * api/launch-options.ts. It is read once, checked and frozen. Every mistake is `CONFIG_INVALID` and names its source.
 */

import { isIP } from "node:net";
import { hostname } from "node:os";
import { parseArgs } from "node:util";
import { clusterDomainPattern } from "../../api/announced-routes.ts";
import { type ConfigFile, invalidSetting, optionNamed, parseConfigFile, type Setting } from "../../api/config-file.ts";
import { defaultPort } from "../../api/defaults.ts";
import { configFile, isSwitch, launchOptions } from "../../api/launch-options.ts";
import { type Cidr, cidrContains, cidrsOverlap, formatCidr, parseCidr } from "../../base/address.ts";
import { parseTarget } from "../../base/dial-target.ts";
import { WeaveError } from "../../base/error.ts";
import { parseNetwork } from "../../base/ip.ts";
import type { FastPathChoice } from "../../datapath/kernel/settings.ts";
import { type Cipher, ciphers } from "../../datapath/suite.ts";
import { normalizeDnsName } from "../../features/containers/dns-name.ts";
import type { NamesOptions } from "../../features/dns/mesh-names.ts";
import { isOrigin } from "../../features/host-access/ingress-rules.ts";
import { linkLocalAddress } from "../../host/devices/bridge.ts";
import { carriesIpv6 } from "../../host/devices/sysctl.ts";
import { meshModes } from "../../ipam-crdt/genesis.ts";
import { asHostName, isHostName } from "../../mesh/members/host-name.ts";
import { type InvitationToken, parseToken } from "../../mesh/members/invitation.ts";
import { type PreparedAdmin, parsePreparedAdmin } from "../joining/prepared-mesh.ts";
import { readProxy } from "./proxy.ts";
import {
  booleanSetting,
  checkMetrics,
  choice,
  integerSetting,
  readIfAny,
  readPassword,
  readToken,
  Settings,
} from "./settings.ts";

export type LogLevel = "debug" | "info" | "warn" | "error";

/**
 * How long other hosts keep sending to this host while its router restarts. Routing daemons use the same time (RFC
 * 4724). It must stay below 9 minutes: only a running router renews session keys, and they may expire that long after
 * it stopped (datapath/session.ts).
 */
const restartWindowMs = 120_000;
/**
 * The TTL of DNS records for containers. It is short, because a container may move at any time and a query is cheap.
 */
const dnsTtlSeconds = 1;

export type RouterConfig = Readonly<ReturnType<typeof checked>>;

/** The limit on peers given at launch. It is more than a full mesh has hosts. */
const targetsMax = 1_000;
const trustedNetworksMax = 256;

export interface ConfigSources {
  readonly arguments: readonly string[];
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** The configuration file's path. The default is `/etc/weave/weave.conf`. */
  readonly file?: string;
  /** The configuration as text. If it is present, the configuration file is not read. */
  readonly configuration?: string;
  /** The machine's host name, the default for `name`. */
  readonly hostName?: string;
}

/**
 * Reads and validates the configuration. Flags take precedence over the configuration file.
 * @throws CONFIG_INVALID, CONFIG_FILE_UNREADABLE
 */
export function readConfig(sources: ConfigSources): RouterConfig {
  const path = sources.file ?? configFile;
  const fromFile = parseConfigFile(sources.configuration ?? readIfAny(path), path);
  const fromFlags = parseArguments(sources.arguments);
  const settings = new Settings(new Map([...fromFile.settings, ...fromFlags.settings]));
  const targets = fromFlags.targets.length > 0 ? fromFlags.targets : fromFile.targets;
  try {
    return Object.freeze(checked(settings, targets, sources));
  } catch (error) {
    throw withRemovalAdvice(error, fromFile);
  }
}

/** Without one of these options, a host would lose its mesh or its identity. */
const neverRemoved = ["ipalloc-range", "mode", "state-dir", "password-file", "open", "join"];

/** If the error is about a stored value, adds the command that removes it. A newer release may have stored the value. */
function withRemovalAdvice(error: unknown, { settings }: ConfigFile): unknown {
  if (!(error instanceof WeaveError) || error.code !== "CONFIG_INVALID") return error;
  const [name] = [...settings].find(([, { source }]) => source === error.facts["option"]) ?? [];
  if (name === undefined || neverRemoved.includes(name)) return error;
  const text = `${error.message}. To restore the default, run: weave unset ${name}`;
  return new WeaveError(error.code, text, error.facts);
}

function parseArguments(args: readonly string[]): ConfigFile {
  const withValue = launchOptions.filter(({ value }) => value !== undefined);
  const options = Object.fromEntries(withValue.map(({ name }) => [name, { type: "string" } as const]));
  // Not strict, because our errors say what to do.
  const { tokens, positionals } = parseArgs({ args, options, strict: false, tokens: true });
  const settings = new Map<string, Setting>();
  for (const { name, rawName: source, value } of tokens.filter((token) => token.kind === "option")) {
    const positive = name.replace(/^no-/, "");
    if (isSwitch(positive)) {
      if (value !== undefined)
        throw invalidSetting(source, `this flag does not take a value. Use --${positive} or --no-${positive}`);
      settings.set(positive, { value: String(name === positive), source });
      continue;
    }
    const placeholder = optionNamed(name, source).value;
    if (value === undefined) throw invalidSetting(source, `this flag requires a value: ${source} ${placeholder}`);
    settings.set(name, { value, source });
  }
  return { settings, targets: positionals };
}

function checked(settings: Settings, targets: readonly string[], sources: ConfigSources) {
  const role = settings.given("kubernetes");
  const tlsPort = settings.given("tls-port");
  const mode = settings.given("mode");
  const identity = settings.given("identity");
  const logFile = settings.get("log-file");
  const open = booleanSetting(settings.get("open"));
  const { join, preparedAdmin } = checkToken(settings.given("join"));
  const { password, warnings } = readPassword(settings.given("password-file"), sources.environment["WEAVE_PASSWORD"]);
  const { proxy, warnings: proxyWarnings } = readProxy(settings, sources.environment);
  if (open && password !== undefined)
    throw invalidSetting("open", "a mesh cannot be open and also have a password; remove one of the two options");
  const ipv6 = booleanSetting(settings.get("ipv6"));
  const mtu = mtuOf(settings.get("mtu"));
  if (ipv6 && (mode?.value === "routed" || (mtu !== "auto" && !carriesIpv6(mtu))))
    throw invalidSetting(
      "ipv6",
      "IPv6 requires a bridged mesh, an MTU of at least 1280, and a kernel with IPv6 support",
    );
  const isNode = role !== undefined || booleanSetting(settings.get("expect-policy"));
  if (join?.range && !isNode)
    throw invalidSetting(
      "join",
      "this token is for a Kubernetes cluster. To invite a host, run weave invite without --cluster",
    );
  const rangeExplicit = settings.given("ipalloc-range") !== undefined;
  const range = (role && !rangeExplicit && join?.range) || checkRange(settings.get("ipalloc-range"));
  const nodeName = role && sources.environment["NODE_NAME"];
  const learnsRange = !rangeExplicit && (settings.given("join") !== undefined || targets.length > 0);
  return {
    /** The addresses to dial, as the user or the token gave them, such as `h1` or `10.0.0.1:6783`. */
    targets: checkTargets([...targets, ...(join?.addresses ?? [])]),
    /** The entries of `targets` that come only from the token. */
    tokenTargets: join?.addresses.filter((address) => !targets.includes(address)) ?? [],
    password,
    /** If true, any host can join the mesh, and packets are not encrypted. */
    open,
    /** The invitation with which this host joins, unless it is in a mesh already. */
    join,
    /** Set if `--join` names the file of a prepared admin, which `weave prepare` writes. */
    preparedAdmin,
    /**
     * The raw value of `--join`: a token, or the path of a file. If this is set and `join` is undefined, the file is
     * missing or empty. That matters only to a host that is not in a mesh yet.
     */
    joinSetting: settings.given("join"),
    cipher: checkCipher(settings.get("cipher"), open),
    range,
    rangeExplicit,
    /** Bridged or routed. If undefined, the host adopts the mesh's mode, and a new mesh is `bridged`. */
    mode: mode && choice(mode, meshModes),
    /** The subnet for containers that ask for no particular one. If undefined, they use the whole range. */
    defaultSubnet: checkDefaultSubnet(settings.given("ipalloc-default-subnet"), learnsRange ? undefined : range),
    /** The name that this host asks for at its first admission. */
    name: checkName(settings.given("name"), nodeName ?? sources.hostName ?? hostname()),
    /** Whether the user set `name`. If false, `name` comes from the machine's host name or the Node's name. */
    isNameGiven: settings.given("name") !== undefined,
    restartWindowMs,
    port: integerSetting(settings.get("port"), 1, 65_535),
    /** A second TCP port for control connections. */
    tlsPort: tlsPort && integerSetting(tlsPort, 1, 65_535),
    /** The MTU of containers' interfaces; `auto`: derived from the underlay. */
    mtu,
    fastPath: checkFastPath(settings.get("fast-path")),
    /** The rate limit for relayed unicast, in kilobits per second. 0 turns relaying off; undefined means no limit. */
    relayKbits: checkRelay(settings.get("relay")),
    discovery: booleanSetting(settings.get("peer-discovery")),
    connectionLimit: connectionLimitOf(settings.get("conn-limit")),
    /** The address at which metrics are served. Undefined if they are not served. */
    metricsAt: checkMetrics(settings.get("metrics-address")),
    metricsScope: choice(settings.get("metrics-scope"), ["host", "mesh"]),
    stateDirectory: checkPath(settings.get("state-dir")),
    logLevel: choice(settings.get("log-level"), ["debug", "info", "warn", "error"]),
    /** The path of the log file. Undefined if the log goes to standard error. */
    logFile: logFile.value === "-" ? undefined : checkPath(logFile),
    /**
     * Whether to keep the stored identity or make a new one when the state directory comes from another machine. If
     * undefined, the router refuses to launch in that case.
     */
    identity: identity && checkIdentity(identity),
    /** Whether weave is the cluster's primary or secondary pod network. Undefined if no Kubernetes agent runs. */
    kubernetes: role && choice(role, ["primary", "secondary"]),
    /** The cluster's DNS domain, if the agent offers the cluster's Services to other hosts. */
    offeredDomain: checkOffer(settings.given("offer-services"), role?.value),
    /** Pods wait until the Kubernetes agent has sent their policies. */
    expectPolicy: booleanSetting(settings.get("expect-policy")) || role?.value === "primary",
    /** Whether to ask the home router for a port mapping. */
    mapsPort: booleanSetting(settings.get("port-mapping")),
    /**
     * Whether this host is a Kubernetes node. A node takes no address for itself except that of its pods' gateway, and
     * the CNI configuration alone chooses the IP families of its pods.
     */
    isNode,
    /** This host's containers on the default network get IPv6 addresses. */
    ipv6,
    /** Interfaces and networks whose machines may connect to the default network's containers through this host. */
    exposeFrom: checkOrigins(settings.given("expose-from")),
    dns: checkDns(settings),
    /** The range from which this host takes the addresses of services. */
    serviceRange: checkServiceRange(settings.get("service-range")),
    floodFilter: choice(settings.get("flood-filter"), ["nftables", "xdp", "off"]),
    /** Whether the host counts which addresses exchange traffic. */
    countFlows: booleanSetting(settings.get("flows")),
    /** Whether the router defers the starts that dockerd makes at its own start, to keep the containers' addresses. */
    defersStarts: booleanSetting(settings.get("deferred-starts")),
    proxy,
    /** Problems that do not prevent the launch. */
    warnings: [...warnings, ...proxyWarnings] as readonly string[],
  };
}

/**
 * Parses the setting `identity`. Refuses the flag `--identity new`, which would make another identity at each restart.
 * That flag reaches the router only with `--foreground` (weave-cli/launch/launch.ts).
 */
function checkIdentity(setting: Setting): "keep" | "new" {
  if (setting.source === "--identity" && setting.value === "new")
    throw invalidSetting(
      setting.source,
      "with --foreground, every restart would create a new identity. Stop the router, run weave reset --force, and then launch without --identity",
    );
  return choice(setting, ["keep", "new"]);
}

function checkOffer(setting: Setting | undefined, role: string | undefined): string | undefined {
  if (setting === undefined) return undefined;
  if (role !== "primary") throw invalidSetting(setting.source, "this option requires --kubernetes primary");
  if (clusterDomainPattern.test(setting.value)) return setting.value;
  throw invalidSetting(setting.source, `${setting.value} is not a valid domain. Use NAME.local, such as cluster.local`);
}

function checkDns(settings: Settings): NamesOptions {
  const domain = settings.get("dns-domain");
  const at = settings.given("dns-listen-address");
  const name = normalizeDnsName(domain.value);
  if (name === undefined || name.startsWith("*"))
    throw invalidSetting("dns-domain", `${domain.value} is not a valid domain. Use a name such as weave.internal`);
  const listenAt = at === undefined || at.value === "" ? [] : at.value.split(",");
  // Unlike isIp, isIP accepts a zone (fe80::1%eth0), which a socket can use.
  const wrong = listenAt.find((text) => isIP(text) === 0);
  if (wrong !== undefined)
    throw invalidSetting("dns-listen-address", `${JSON.stringify(wrong)} is not a valid address`);
  return {
    domain: name,
    ttl: dnsTtlSeconds,
    listenAt: booleanSetting(settings.get("dns")) ? [...new Set([linkLocalAddress, ...listenAt])] : [],
  };
}

function checkOrigins(setting: Setting | undefined): readonly string[] {
  const origins = setting?.value.split(/[\s,]+/).filter((text) => text !== "") ?? [];
  const wrong = origins.find((text) => !isOrigin(text));
  if (setting === undefined || wrong === undefined) return origins;
  throw invalidSetting(
    setting.source,
    `${JSON.stringify(wrong)} is not a valid interface or address range. Use a value such as eth1 or 10.244.0.0/16`,
  );
}

function checkTargets(targets: readonly string[]): readonly string[] {
  if (targets.length > targetsMax)
    throw invalidSetting("peers", `too many peers (${targets.length}); the maximum is ${targetsMax}`);
  for (const target of targets) checkTarget(target);
  return [...new Set(targets)];
}

/** @throws CONFIG_INVALID unless `target` is a host name or an address, with or without a port, or a `tls://` URL */
export function checkTarget(target: string): void {
  if (parseTarget(target, defaultPort) !== undefined) return;
  throw invalidSetting(
    "peers",
    `${JSON.stringify(target)} is not a valid host. Use a name or an address, optionally followed by :PORT, or tls://NAME:PORT`,
  );
}

function checkToken(setting: Setting | undefined): {
  readonly join?: InvitationToken;
  readonly preparedAdmin?: PreparedAdmin;
} {
  if (setting === undefined) return {};
  const text = readToken(setting);
  // An empty file is no error: the Kubernetes controller writes an empty token while its Secret is lost.
  if (text === undefined || (text === "" && setting.value !== "")) return {};
  const preparedAdmin = parsePreparedAdmin(text);
  if (preparedAdmin) {
    const { recoveryKey, addresses } = preparedAdmin;
    return { join: { recoveryKey, addresses, secret: new Uint8Array(0) }, preparedAdmin };
  }
  const join = parseToken(text);
  if (join) return { join };
  throw invalidSetting(setting.source, "not a valid token: copy the entire token that `weave invite` printed");
}

/**
 * Parses the cipher. Refuses an explicit cipher in an open mesh, because nothing is encrypted there, which would
 * surprise a user who chose a cipher.
 */
function checkCipher(setting: Setting, open: boolean): Cipher {
  const cipher = choice(setting, ciphers);
  if (cipher === "auto" || !open) return cipher;
  throw invalidSetting(setting.source, `cipher ${cipher} has no effect in an open mesh. Remove --cipher or --open`);
}

function checkRange({ value, source }: Setting): Cidr {
  const range = parseCidr(value);
  if (range === undefined)
    throw invalidSetting(
      source,
      `${value} is not a valid address range. Use CIDR notation with no host bits set, such as 10.32.0.0/13`,
    );
  // The range must have room for one address per host. A route to a range wider than /8 would be mistaken for a piece
  // of a VPN's default route.
  if (range.prefixLength < 8 || range.prefixLength > 29)
    throw invalidSetting(source, `${value} is too large or too small; use a prefix length from /8 to /29`);
  return range;
}

/** Ranges whose addresses the kernel treats specially: "this network", loopback, link-local and multicast. */
const specialRanges = ["0.0.0.0/8", "127.0.0.0/8", "169.254.0.0/16", "224.0.0.0/4", "255.255.255.255/32"];

function checkServiceRange({ value, source }: Setting): Cidr {
  const range = parseCidr(value);
  if (range === undefined)
    throw invalidSetting(
      source,
      `${value} is not a valid address range. Use CIDR notation with no host bits set, such as 247.67.0.0/16`,
    );
  // The range must be much larger than one host's quota (features/services/addresses.ts).
  if (range.prefixLength < 8 || range.prefixLength > 20)
    throw invalidSetting(source, `${value} is too large or too small; use a prefix length from /8 to /20`);
  const special = specialRanges.find((text) => cidrsOverlap(range, parseCidr(text) as Cidr));
  if (special !== undefined) throw invalidSetting(source, `${value} overlaps ${special}. Choose a unicast range`);
  return range;
}

/**
 * Parses the default subnet and checks it against `range`. If the host has yet to learn the range from the mesh,
 * `range` is undefined, and first-boot-options.ts checks the subnet later.
 */
function checkDefaultSubnet(setting: Setting | undefined, range: Cidr | undefined): Cidr | undefined {
  if (setting === undefined) return undefined;
  const { value, source } = setting;
  const subnet = parseCidr(value);
  if (subnet === undefined)
    throw invalidSetting(
      source,
      `${value} is not a valid subnet. Use CIDR notation with no host bits set, such as 10.32.1.0/24`,
    );
  if (subnet.prefixLength > 30) throw invalidSetting(source, `${value} is too small; use /30 or larger`);
  if (range === undefined || (subnet.prefixLength >= range.prefixLength && cidrContains(range, subnet.address)))
    return subnet;
  throw invalidSetting(source, `${value} is not inside the range ${formatCidr(range)} (ipalloc-range)`);
}

function checkFastPath({ value, source }: Setting): FastPathChoice {
  const [kind = "", ...rest] = value.split("=");
  const names = rest.join("=").split(/[\s,]+/);
  if ((kind === "off" || kind === "auto") && rest.length === 0) return { kind };
  if (kind !== "trusted" || rest.length === 0)
    throw invalidSetting(source, `${value} is not valid. Use off, auto or trusted=CIDR,…`);
  if (names.length > trustedNetworksMax)
    throw invalidSetting(source, `too many address ranges (${names.length}); the maximum is ${trustedNetworksMax}`);
  const networks = names.map((name) => {
    const network = name.includes("/") ? parseNetwork(name) : undefined;
    if (network !== undefined) return network;
    throw invalidSetting(
      source,
      `${JSON.stringify(name)} is not a valid address range. Use CIDR notation, such as 10.0.0.0/16 or fd00::/64`,
    );
  });
  return { kind, networks };
}

const rateKbits: Readonly<Record<string, number>> = { kbit: 1, mbit: 1_000, gbit: 1_000_000 };
/** The bounds of `--relay`. Below the minimum not even a text session works, and no link is faster than the maximum. */
const relayKbitsMin = 64;
const relayKbitsMax = 1_000_000_000;

function checkRelay(setting: Setting): number | undefined {
  if (setting.value === "on") return undefined;
  if (setting.value === "off") return 0;
  const [, count = "", unit = ""] = /^(\d{1,9}(?:\.\d{1,3})?)([kmg]bit)$/.exec(setting.value.toLowerCase()) ?? [];
  const kbits = Math.round(Number(count) * (rateKbits[unit] ?? 0));
  if (kbits >= relayKbitsMin && kbits <= relayKbitsMax) return kbits;
  throw invalidSetting(
    setting.source,
    `${setting.value} is not valid. Use on, off, or a rate from 64kbit to 1000gbit, such as 100mbit`,
  );
}

function checkName(setting: Setting | undefined, hostName: string): string {
  if (setting === undefined) return asHostName(hostName);
  if (isHostName(setting.value)) return setting.value;
  throw invalidSetting(
    setting.source,
    `${JSON.stringify(setting.value)} is not valid. Use 1 to 63 letters, digits, hyphens, underscores or dots`,
  );
}

function checkPath({ value: path, source }: Setting): string {
  if (path.startsWith("/") && path.length < 1_024 && !path.includes("\0")) return path;
  throw invalidSetting(source, `${JSON.stringify(path)} must be an absolute path`);
}

/** Parses `--conn-limit`, where 0 means no limit. A limit of 1 is refused: hosts would form pairs, not a mesh. */
function connectionLimitOf(setting: Setting): number {
  return setting.value === "0" ? 0 : integerSetting(setting, 2, 100_000);
}

function mtuOf(setting: Setting): number | "auto" {
  return setting.value === "auto" ? "auto" : integerSetting(setting, 576, 9_000);
}
