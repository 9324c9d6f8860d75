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
    help: "join a mesh with a token from weave invite, or with the absolute path of a file that holds one",
  },
  open: { help: "take part in a mesh without encryption, where every host can join" },
  "password-file": {
    value: "FILE",
    unset: "hosts join by invitation",
    help: "admit every host that knows the password in the first line of FILE",
  },
  cipher: {
    value: "CIPHER",
    default: "auto",
    help: "cipher for containers' traffic: aes-256-gcm, chacha20-poly1305, nacl, or auto (the fastest that both hosts support)",
  },
  "ipalloc-range": { value: "CIDR", default: defaultRange, help: "address range of the mesh; the same on all hosts" },
  "ipalloc-default-subnet": {
    value: "CIDR",
    unset: "the whole range",
    help: "default subnet for new addresses; must lie within the range",
  },
  ipv6: { help: "give this host's containers on the network weave an IPv6 address too, from their next start" },
  mode: {
    value: "MODE",
    unset: "the mesh's mode; bridged in a new mesh",
    help: `(experimental) how containers on different hosts reach each other: bridged (in one network segment) or routed (by the hosts' routes, without encapsulation where possible). Must be the same on all hosts, and cannot be changed later. If routed, ${routedLimits}`,
  },
  name: {
    value: "NAME",
    unset: "the host name",
    help: "name that this host asks for when it founds or joins a mesh; weave host rename changes it later. 1 to 63 letters, digits, - _ .",
  },
  port: { value: "PORT", default: defaultPort, help: "TCP and UDP port; 1 to 65535" },
  "tls-port": {
    value: "PORT",
    unset: "none",
    help: "also accept connections on this TCP port, for hosts that can reach only port 443; they dial tls://ADDRESS:PORT",
  },
  "port-mapping": { help: "ask the home router to forward the port to this host, by PCP, NAT-PMP or UPnP" },
  mtu: {
    value: "BYTES",
    default: defaultMtu,
    help: "MTU of containers' interfaces, the same on all hosts; 576 to 9000, or auto (the underlay's MTU minus 124)",
  },
  "fast-path": {
    value: "MODE",
    default: "auto",
    help: "send packets with the kernel's VXLAN, on the UDP port after --port (6784; in a routed mesh by routes, IPIP or VXLAN on 6785): auto (if the mesh is not encrypted), trusted=CIDR,... (to hosts in these networks, without encryption) or off",
  },
  relay: {
    value: "MODE",
    default: "on",
    help: "relay traffic between hosts that cannot reach each other: on, off, or a maximum rate such as 100mbit",
  },
  proxy: {
    value: "URL",
    default: "env",
    help: "HTTP proxy for connections to other hosts: env (from HTTPS_PROXY), http://HOST:PORT, the absolute path of a file that holds a URL with a password, or off",
  },
  "proxy-bypass": {
    value: "HOSTS",
    unset: "from NO_PROXY",
    help: "domains, addresses and networks, separated by commas, that are never dialled through the proxy",
  },
  "peer-discovery": {
    default: true,
    help: "connect only to the given PEERS, not to hosts that they know or that are on the LAN",
  },
  // 100 connections are enough to keep a mesh connected, and cost a few hundred kilobytes and a few datagrams a second.
  "conn-limit": {
    value: "N",
    default: 100,
    help: "number of control connections to keep; a host exceeds it for its targets and for new hosts. Data still travels directly to all hosts. On a metered link, set 4 on that host alone: each connection costs about 2 MB a day. 2 to 100000; 0: no limit",
  },
  kubernetes: {
    value: "ROLE",
    unset: "none",
    help: "run the Kubernetes agent: primary (weave is the pod network) or secondary (weave adds interfaces beside another pod network)",
  },
  "offer-services": {
    value: "DOMAIN",
    unset: "none",
    help: "(experimental) with --kubernetes primary: let other hosts reach the cluster's Services, and their names in this domain",
  },
  "expect-policy": {
    isHidden: true,
    help: "connect a pod only after its network policies have arrived through the API",
  },
  "expose-from": {
    value: "SOURCES",
    unset: "none",
    help: "interfaces and networks, separated by commas, whose machines may connect to containers through this host; those behind an interface also use this host's routes",
  },
  dns: {
    default: true,
    help: "do not run the DNS server; other hosts still resolve the names of this host's containers",
  },
  "dns-domain": { value: "DOMAIN", default: "weave.internal", help: "DNS domain of containers; the same on all hosts" },
  "dns-listen-address": {
    value: "ADDRESS",
    unset: "none",
    help: "further addresses of the DNS server, for other machines; containers query 169.254.67.83",
  },
  "flood-filter": {
    value: "METHOD",
    default: "nftables",
    help: "(experimental) drop floods from unknown senders to weave's ports: nftables, xdp (also in the network driver; starting and stopping the router may reset the link) or off",
  },
  flows: {
    default: true,
    help: "do not count the connections of containers for weave flows, weave policy and the map, and delete the week of them that is kept on disk",
  },
  "service-range": {
    value: "CIDR",
    default: "247.67.0.0/16",
    help: "(experimental) range for the addresses of services (label weave.service); it is used only inside this host's containers, and must not overlap a network that they need",
  },
  "deferred-starts": {
    default: true,
    help: "(experimental) let Docker start the containers itself at boot, instead of starting them one at a time afterwards; with Docker before 29, their addresses may then change",
  },
  // By default the metrics are served on loopback only, because they name every host of the mesh.
  "metrics-address": {
    value: "ADDRESS",
    default: `127.0.0.1:${defaultMetricsPort}`,
    help: "IP address and port of the Prometheus metrics, or off",
  },
  "metrics-scope": {
    value: "SCOPE",
    default: "host",
    help: "(experimental) host: the metrics report the version, containers, published ports and warnings of this host; mesh: those of all hosts, which the router queries at each scrape",
  },
  "state-dir": {
    value: "DIRECTORY",
    default: defaultStateDirectory,
    help: "directory for the host's identity and addresses",
  },
  "log-level": { value: "LEVEL", default: "info", help: "debug, info, warn or error" },
  "log-file": {
    value: "FILE",
    default: defaultLogFile,
    help: "log file, rotated at 10 MB with 5 old files; use - for standard error",
  },
  identity: {
    value: "ACTION",
    unset: "refuse to start",
    help: "new: delete the stored identity, which is necessary on a copied disk; keep: use it although the hardware changed",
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
