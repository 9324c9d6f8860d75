/**
 * All findings of `weave doctor`, by code. Codes are stable across releases, because programs depend on them. `--help`
 * and the manual page print this list. A cause stands before its consequences, and doctor prints findings in this
 * order.
 */
export const diagnoses = {
  // Obstacles to a launch.
  root: "doctor is not running as root, so it cannot run every check",
  configuration: "weave.conf is invalid",
  programs: "nsenter is not installed",
  tun: "/dev/net/tun is missing or cannot be opened",
  sysctl: "/proc/sys is read-only",
  kernel: "the kernel is missing an option that weave uses",
  unprivileged: "this host is an unprivileged container, so some protections are unavailable",
  "state-directory": "the state directory is not writable",
  disk: "the disk that contains the state directory is full or nearly full",
  identity: "two hosts have the same identity, or the state directory was copied",
  "state-files": "the identity file or the state database is corrupt",
  "control-port": "another program is using weave's port",
  range: "the container address range overlaps a subnet or address that this host uses",
  memory: "the host is running out of memory",
  // The router.
  neighbour: "a network manager has taken over weave's interfaces, or nftables.service deletes weave's rules",
  router: "the router is not running, is not responding, or is reporting a warning",
  member: "an admin has removed this host, or its invitation is invalid",
  bridge: "the bridge or the TAP device is missing, down or disconnected",
  datapath: "the datapath process is not responding or keeps crashing",
  protection: "the kernel rejected rules or settings that protect containers",
  policy: "network policies cannot be enforced",
  // The path of packets through this host.
  conntrack: "the connection tracking table is full or nearly full",
  "container-port": "a container's bridge port is down or detached from the bridge",
  routing: "a routing rule from another program, such as a VPN, is diverting mesh traffic",
  "rp-filter": "reverse-path filtering is dropping another host's packets or replies that arrive on a backup uplink",
  "ip-forward": "the host is not forwarding container traffic to destinations outside the mesh",
  "firewall-tcp-input": "a firewall rule is blocking control connections from other hosts",
  "firewall-udp-input": "a firewall rule is dropping container traffic from other hosts",
  "firewall-tcp-output": "a firewall rule is blocking control connections to other hosts",
  "firewall-udp-output": "a firewall rule is dropping container traffic to other hosts",
  "firewall-forward": "a firewall rule is blocking connections between containers",
  "firewall-dns": "a firewall rule is blocking DNS traffic between containers and this host",
  dns: "the DNS server is not responding",
  "service-addresses": "a container has lost the rules that translate service addresses",
  enforcement: "another host has failed to apply the mesh's policies or other restrictions",
  "feature-level": "this version is too old to enforce a policy or another record published by an admin",
  "docker-starts": "Docker has started, and containers are waiting for weave to start them",
  // The paths to other hosts.
  uplink: "an uplink has lost internet access, or no member is reachable through any uplink",
  nat64: "this host is IPv6-only, and there is no NAT64 gateway to reach other hosts' IPv4 addresses",
  udp: "UDP is blocked between this host and another, in one or both directions",
  tcp: "TCP is blocked in one or both directions",
  connection: "a control connection is failing",
  path: "containers on this host and on another host cannot reach each other",
  "underlay-mtu": "an interface's MTU is too small for container traffic",
  "container-mtu": "a container has a larger MTU than the mesh",
  "path-mtu": "small packets reach a host, but large ones are lost",
  loss: "packet loss to a host exceeds 2%",
  "flood-filter": "unknown senders are flooding weave's ports, or the flood filter is not running",
  peers: "none of the connected hosts are responding",
  addresses: "no addresses can be allocated",
  // Problems that cause no other finding.
  unit: "the router is not configured to start at boot",
  supervisor: "the router will not be restarted if it crashes",
  firewall: "doctor cannot send test packets through the firewall",
  cni: "another CNI configuration takes precedence over weave's",
  "identity-file": "other users can read the host's private key",
  version: "the router is running a different version from the one installed",
  clock: "host clocks differ by more than 5 seconds, or this host's clock is set years in the past",
  docker: "Docker is installed but not running (informational)",
  "second-address":
    "Docker containers can see a second address (informational), or the NAT rules that hide this address are missing",
  "single-host": "two hosts can reach each other only through one particular host (informational)",
  "host-names": "programs on this host cannot resolve container names (informational)",
} as const;

export type DiagnosisCode = keyof typeof diagnoses;
