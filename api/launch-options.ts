/**
 * The flags of `weave launch`, which are also the names in `/etc/weave/weave.conf`, and their defaults. The command's
 * help and the router's configuration both come from this table. A password is never a flag: it comes from a file, or
 * in the foreground from `WEAVE_PASSWORD`.
 */
import {
  defaultLogFile,
  defaultMetricsPort,
  defaultMtu,
  defaultPort,
  defaultRange,
  defaultStateDirectory,
} from "./defaults.ts";

/**
 * A row without `value` is a switch, which is off unless its `default` is true. Its `help` describes the form that
 * departs from the default. Any other row has a `default`, or describes in `unset` what happens without a value.
 */
interface Row {
  readonly value?: string;
  readonly default?: string | number | true;
  readonly unset?: string;
  readonly isHidden?: boolean;
  readonly help: string;
}

export interface LaunchOption {
  /** `port`, for `--port 6783` and `port = 6783`; `dns`, for `--dns`, `--no-dns` and `dns = false`. */
  readonly name: string;
  /** The placeholder for the value in the help text. Undefined for a switch, which takes no value. */
  readonly value: string | undefined;
  /** The default, as the help shows it. */
  readonly fallback: string;
  /** Whether the option exists only for tests. Help texts and lists of options omit it. */
  readonly isHidden: boolean;
  readonly help: string;
}

/** The limitations of a routed mesh, as a phrase for help texts and messages. */
export const routedLimits =
  "there is no broadcast, multicast or IPv6 between hosts, and an address cannot move to another host";

const table = {
  join: {
    value: "TOKEN",
    unset: "none",
    help: "join a mesh using a token from weave invite, or the absolute path to a file that contains one",
  },
  open: { help: "start or join an unencrypted mesh that is open to any host" },
  "password-file": {
    value: "FILE",
    unset: "hosts join by invitation",
    help: "admit any host that knows the password on the first line of FILE",
  },
  cipher: {
    value: "CIPHER",
    default: "auto",
    help: "cipher for container traffic: aes-256-gcm, chacha20-poly1305, nacl, or auto to use the fastest one that both hosts support",
  },
  "ipalloc-range": {
    value: "CIDR",
    default: defaultRange,
    help: "address range for the mesh; must be the same on all hosts",
  },
  "ipalloc-default-subnet": {
    value: "CIDR",
    unset: "the whole range",
    help: "default subnet for new addresses; must be within --ipalloc-range",
  },
  ipv6: {
    help: "also assign IPv6 addresses to this host's containers on the default network the next time they start",
  },
  mode: {
    value: "MODE",
    unset: "same as the mesh, or bridged for a new mesh",
    help: `(experimental) how containers on different hosts reach each other: bridged (on a single network segment) or routed (using host routes, without encapsulation where possible). The mode must be the same on all hosts and cannot be changed later. In routed mode, ${routedLimits}`,
  },
  name: {
    value: "NAME",
    unset: "the system hostname",
    help: "name to request when this host starts or joins a mesh, made up of 1 to 63 letters, digits, hyphens, underscores and dots; to change it later, use weave host rename",
  },
  port: { value: "PORT", default: defaultPort, help: "TCP and UDP port to listen on, from 1 to 65535" },
  "tls-port": {
    value: "PORT",
    unset: "none",
    help: "also accept connections on this TCP port, for hosts that can reach only port 443; those hosts connect to tls://ADDRESS:PORT",
  },
  "port-mapping": { help: "ask the home router to forward the port to this host using PCP, NAT-PMP or UPnP" },
  mtu: {
    value: "BYTES",
    default: defaultMtu,
    help: "MTU for container interfaces: 576 to 9000, or auto for the underlay MTU minus 124; must be the same on all hosts",
  },
  "fast-path": {
    value: "MODE",
    default: "auto",
    help: "when to forward packets with kernel VXLAN: auto (if the mesh is unencrypted), trusted=CIDR,... (to hosts in these subnets, without encryption) or off. VXLAN uses the UDP port after --port, normally 6784. A routed mesh uses plain routes, IPIP, or VXLAN on port 6785",
  },
  relay: {
    value: "MODE",
    default: "on",
    help: "relay traffic between hosts that cannot reach each other: on, off, or a maximum rate such as 100mbit",
  },
  proxy: {
    value: "URL",
    default: "env",
    help: "HTTP proxy for connections to other hosts: env (use HTTPS_PROXY), http://HOST:PORT, the absolute path to a file that contains the URL (if it includes a password), or off",
  },
  "proxy-bypass": {
    value: "HOSTS",
    unset: "the value of NO_PROXY",
    help: "comma-separated domains, addresses and subnets that bypass the proxy",
  },
  "peer-discovery": {
    default: true,
    help: "connect only to the specified PEERS, not to hosts discovered through them or on the LAN",
  },
  // 100 connections are enough to keep a mesh connected, and cost a few hundred kilobytes and a few datagrams a second.
  "conn-limit": {
    value: "N",
    default: 100,
    help: "number of control connections to maintain, from 2 to 100000, or 0 for no limit. Connections to configured peers and new hosts are allowed even above the limit, and data still travels directly to every host. Each connection uses about 2 MB per day, so if a host has a metered link, set this to 4 on that host only",
  },
  kubernetes: {
    value: "ROLE",
    unset: "none",
    help: "run the Kubernetes agent: primary (weave is the pod network) or secondary (weave adds interfaces alongside another pod network)",
  },
  "offer-services": {
    value: "DOMAIN",
    unset: "none",
    help: "(experimental) with --kubernetes primary, let other hosts reach the cluster's Services and resolve their names under this domain",
  },
  "expect-policy": {
    isHidden: true,
    help: "connect a pod only after its network policies have been received through the API",
  },
  "expose-from": {
    value: "SOURCES",
    unset: "none",
    help: "comma-separated interfaces and subnets from which machines may connect to containers through this host; machines behind an interface can also use this host's routes",
  },
  dns: {
    default: true,
    help: "do not run the DNS server; other hosts can still resolve the names of this host's containers",
  },
  "dns-domain": {
    value: "DOMAIN",
    default: "weave.internal",
    help: "DNS domain for containers; must be the same on all hosts",
  },
  "dns-listen-address": {
    value: "ADDRESS",
    unset: "none",
    help: "additional addresses on which to serve DNS to other machines; containers use 169.254.67.83",
  },
  "flood-filter": {
    value: "METHOD",
    default: "nftables",
    help: "(experimental) how to filter packet floods from unknown senders on weave's ports: nftables, xdp (also filters in the network driver; starting or stopping the router may reset the link) or off",
  },
  flows: {
    default: true,
    help: "do not track container connections for weave flows, weave policy or the map, and delete the week of history stored on disk",
  },
  "service-range": {
    value: "CIDR",
    default: "247.67.0.0/16",
    help: "(experimental) address range for services (see the weave.service label); it is used only inside this host's containers and must not overlap any subnet that they need to reach",
  },
  "deferred-starts": {
    default: true,
    help: "(experimental) let Docker start containers itself at boot, instead of having the router start them one at a time afterwards; with Docker versions before 29, their addresses may change as a result",
  },
  // By default the metrics are served on loopback only, because they name every host of the mesh.
  "metrics-address": {
    value: "ADDRESS",
    default: `127.0.0.1:${defaultMetricsPort}`,
    help: "IP address and port on which to serve Prometheus metrics, or off",
  },
  "metrics-scope": {
    value: "SCOPE",
    default: "host",
    help: "(experimental) scope of the version, container, published port and warning metrics: host (this host only) or mesh (all hosts, which the router queries on every scrape)",
  },
  "state-dir": {
    value: "DIRECTORY",
    default: defaultStateDirectory,
    help: "directory in which to store the host's identity and addresses",
  },
  "log-level": { value: "LEVEL", default: "info", help: "minimum level to log: debug, info, warn or error" },
  "log-file": {
    value: "FILE",
    default: defaultLogFile,
    help: "file to log to, or - for standard error; the file is rotated at 10 MB, and 5 old files are kept",
  },
  identity: {
    value: "ACTION",
    unset: "refuse to start",
    help: "what to do with the stored identity if the hardware has changed: new (delete it, which is required on a cloned disk) or keep (continue to use it)",
  },
} satisfies Record<string, Row>;

export type OptionName = keyof typeof table;
/** The options that have a value even if the user gives none. */
export type DefaultedName = {
  [Name in OptionName]: (typeof table)[Name] extends { unset: string } ? never : Name;
}[OptionName];

export const launchOptions: readonly LaunchOption[] = Object.entries<Row>(table).map(([name, row]) => ({
  name,
  value: row.value,
  fallback: String(row.default ?? row.unset ?? false),
  isHidden: row.isHidden === true,
  help: row.help,
}));

/** Returns the default as a user would write it. The router checks and converts it like any other value. */
export function defaultOf(name: DefaultedName): string {
  const row: Row = table[name];
  return String(row.default ?? false);
}

/** Returns the flag for a setting of weave.conf, as one word: `--port=6783`, `--ipv6` or `--no-dns`. */
export function flagFor(name: string, value: string): string {
  if (!isSwitch(name)) return `--${name}=${value}`;
  return value === "true" ? `--${name}` : `--no-${name}`;
}

export function isSwitch(name: string): boolean {
  return launchOptions.some((option) => option.name === name && option.value === undefined);
}

/** Flags that apply to one launch, and are never stored. */
export const oneTimeOptions: readonly string[] = ["join", "identity"] satisfies OptionName[];

/** The configuration file. */
export const configFile = "/etc/weave/weave.conf";
/** Where an installation puts a token for the first launch. The router deletes the file. */
export const installedTokenFile = "/etc/weave/token";
