/**
 * The flags of `weave launch`, which are also the names in `/etc/weave/weave.conf`: one table, from which the command
 * makes its help and the router its parser (`router/config/config.ts` checks values; flags win over the file). A password is
 * never a flag: it comes from a file or from the environment variable `WEAVE_PASSWORD`.
 */

export interface LaunchOption {
  /** `port`, for `--port 6783` and `port = 6783`. */
  readonly name: string;
  /** The value's placeholder in help; undefined: a switch without a value. */
  readonly value: string | undefined;
  /** The default, as text. */
  readonly fallback: string;
  readonly help: string;
}

/** The limits of a routed mesh, for users. */
export const routedLimits =
  "there is no broadcast, multicast or IPv6 between hosts, and an address cannot move to another host";

export const launchOptions: readonly LaunchOption[] = [
  option(
    "join",
    "TOKEN",
    "none",
    "join a mesh with a token from weave invite, or with the absolute path of a file that holds one",
  ),
  option("open", undefined, "off", "take part in a mesh without encryption, where every host can join"),
  option(
    "password-file",
    "FILE",
    "hosts join by invitation",
    "admit every host that knows the password in the first line of FILE",
  ),
  option(
    "cipher",
    "CIPHER",
    "auto",
    "cipher for containers' traffic: aes-256-gcm, chacha20-poly1305, nacl, or auto (the fastest that both hosts support)",
  ),
  option("ipalloc-range", "CIDR", "10.32.0.0/12", "address range of the mesh; the same on all hosts"),
  option(
    "ipalloc-default-subnet",
    "CIDR",
    "the whole range",
    "default subnet for new addresses; must lie within the range",
  ),
  option(
    "ipalloc-init",
    "HOW",
    "consensus=(number of PEERS + 1)",
    "how a new mesh without admins divides its range: consensus=N (when a majority of N hosts agrees), seed=NAME,... (among these hosts) or observer (this host waits for the others)",
  ),
  option(
    "mode",
    "MODE",
    "bridged",
    `how containers on different hosts reach each other: bridged (in one network segment) or routed (by the hosts' routes, without encapsulation where possible). Must be the same on all hosts, and cannot be changed later. If routed, ${routedLimits}`,
  ),
  option(
    "nickname",
    "NAME",
    "the host name",
    "name of this host in the output of all hosts; 1 to 63 letters, digits, - _ .",
  ),
  option(
    "restart-window",
    "SECONDS",
    "120",
    "how long other hosts keep sending to this host while its router restarts; 5 to 3600",
  ),
  option("port", "PORT", "6783", "TCP and UDP port; 1 to 65535"),
  option(
    "mtu",
    "BYTES",
    "1376",
    "MTU of containers' interfaces, the same on all hosts; 576 to 9000, or auto (the underlay's MTU minus 124)",
  ),
  option(
    "fast-path",
    "WHERE",
    "auto",
    "send packets with the kernel's VXLAN, on the UDP port after --port (6784; in a routed mesh by routes, IPIP or VXLAN on 6785): auto (if the mesh is not encrypted), trusted=CIDR,... (to hosts in these networks, without encryption) or off",
  ),
  option(
    "relay",
    "HOW",
    "on",
    "relay traffic between hosts that cannot reach each other: on, off, or a maximum rate such as 100mbit",
  ),
  option("no-discovery", undefined, "off", "connect only to the given PEERS, not to hosts that they know"),
  option(
    "conn-limit",
    "N",
    "100",
    "maximum number of control connections; data still travels directly in larger meshes. 2 to 100000; 0: no limit",
  ),
  option(
    "expect-policy",
    undefined,
    "off",
    "connect a pod only after the Kubernetes agent has reported its network policies",
  ),
  option(
    "expose-from",
    "ORIGINS",
    "none",
    "interfaces and networks, separated by commas, whose machines may connect to containers through this host",
  ),
  option(
    "no-dns",
    undefined,
    "off",
    "do not run the DNS server; other hosts still resolve the names of this host's containers",
  ),
  option("dns-domain", "DOMAIN", "weave.local", "DNS domain of containers; the same on all hosts"),
  option(
    "dns-listen-address",
    "ADDRESS",
    "none",
    "further addresses of the DNS server, for other machines; containers ask 169.254.67.83",
  ),
  option("dns-ttl", "SECONDS", "1", "how long resolvers may cache an answer; 0 to 86400"),
  option("policy-established", "HOW", "keep", "connections that a new network policy forbids: keep them, or cut them"),
  option(
    "flood-filter",
    "HOW",
    "nftables",
    "drop floods from unknown senders to weave's ports: nftables, xdp (also in the network driver; starting and stopping the router may reset the link) or off",
  ),
  option("flows", "HOW", "on", "count the connections of containers for weave flows and the map: on or off"),
  option("metrics-addr", "ADDR", "127.0.0.1:6782", "host:port of the Prometheus metrics; empty: no metrics"),
  option("map", undefined, "off", "serve a web page with a map of the mesh, for browsers on this host; see weave map"),
  option("map-port", "PORT", "6785", "port of the map on 127.0.0.1; 1 to 65535"),
  option("state-dir", "DIR", "/var/lib/weave", "directory for the host's identity and addresses"),
  option("log-level", "LEVEL", "info", "debug, info, warn or error"),
  option(
    "log-file",
    "FILE",
    "/var/log/weave/router.log",
    "log file, rotated at 10 MB with 5 old files; use - for standard error",
  ),
  option(
    "identity",
    "CHOICE",
    "refuse to start",
    "if the state directory comes from another machine: keep (use the stored identity) or new (create one)",
  ),
];

/** The configuration file. */
export const configFile = "/etc/weave/weave.conf";
/** Where an installation puts a token for the first launch. The router deletes the file when the host has joined. */
export const installedTokenFile = "/etc/weave/token";

function option(name: string, value: string | undefined, fallback: string, help: string): LaunchOption {
  return { name, value, fallback, help };
}
