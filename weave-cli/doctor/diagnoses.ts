/**
 * All findings of `weave doctor`, by code. Codes are stable across releases, because programs depend on them. `--help`
 * and the manual page print this list. A cause stands before its consequences, and doctor prints findings in this
 * order.
 */
export const diagnoses = {
  // Obstacles to a launch.
  root: "doctor does not run as root, so it cannot check everything",
  configuration: "weave.conf is invalid",
  programs: "nsenter is not installed",
  tun: "/dev/net/tun is missing, or cannot be opened",
  sysctl: "/proc/sys is read-only",
  kernel: "the kernel lacks an option that weave uses",
  unprivileged: "this host is an unprivileged container, where some protections are impossible",
  "state-directory": "the state directory cannot be written",
  disk: "the disk of the state directory is full, or nearly",
  identity: "two hosts have the same identity, or the state directory was copied",
  "state-files": "the identity or the store is damaged",
  "control-port": "another program uses weave's port",
  range: "a network or a machine that this host uses lies in the containers' range",
  memory: "memory runs out",
  // The router.
  neighbour: "a network manager takes weave's interfaces, or nftables.service deletes its rules",
  router: "the router does not run, does not answer, or warns of something",
  member: "an admin ejected this host, or its invitation is not valid",
  bridge: "the bridge or the TAP device is missing, down or disconnected",
  datapath: "the datapath process does not answer, or keeps crashing",
  protection: "the kernel refuses rules or settings that protect containers",
  policy: "network policies cannot be enforced",
  // The path of packets through this host.
  conntrack: "the kernel's table of connections is full, or nearly",
  "container-port": "a container's port is down, or not on the bridge",
  routing: "another program's routing rule, such as a VPN's, takes the mesh's packets",
  "rp-filter": "a reverse-path filter drops a host's packets, or the answers on a backup uplink",
  "ip-forward": "the host does not forward what containers send beyond the mesh",
  "firewall-tcp-input": "a rule drops control connections from other hosts",
  "firewall-udp-input": "a rule drops containers' packets from other hosts",
  "firewall-tcp-output": "a rule drops control connections to other hosts",
  "firewall-udp-output": "a rule drops containers' packets to other hosts",
  "firewall-forward": "a rule drops connections between containers",
  "firewall-dns": "a rule drops DNS between containers and this host",
  dns: "the DNS server does not answer",
  "service-addresses": "a container has lost the rules that translate service addresses",
  "feature-level": "this release is too old for a policy or another record of an admin",
  "docker-starts": "containers wait for weave to start them after Docker's own start",
  // The paths to other hosts.
  uplink: "an uplink has lost the internet, or no member answers through any",
  nat64: "this host has only IPv6, and no NAT64 leads to the other hosts' IPv4 addresses",
  udp: "UDP does not pass between this host and another, in one direction or both",
  tcp: "TCP passes in one direction only, or not at all",
  connection: "a control connection fails",
  path: "containers here and on another host do not reach each other",
  "underlay-mtu": "an interface's MTU is too small for containers' packets",
  "container-mtu": "a container has a larger MTU than the mesh",
  "path-mtu": "large packets are lost on the way to a host, small ones pass",
  loss: "more than 2 % of the packets to a host are lost",
  "flood-filter": "strangers flood weave's ports, or the flood filter does not run",
  peers: "no connected host answers",
  addresses: "no addresses can be allocated",
  // Problems that cause no other finding.
  unit: "the router does not start at boot",
  supervisor: "the router does not start again after a failure",
  firewall: "doctor cannot send test packets through the firewall",
  cni: "runtimes take another CNI configuration before weave's",
  "identity-file": "other users can read the host's secret key",
  version: "the running router is not the installed version",
  clock: "the clocks of hosts differ by more than 5 s, or this host's clock shows a year that is long past",
  docker: "Docker is installed, but does not run; only a hint",
  "second-address": "Docker containers see a second address, which is only a hint, or have lost the NAT that hides it",
  "single-host": "two hosts reach each other only through one other host; only a hint",
  "host-names": "programs on this host do not find containers by name; only a hint",
} as const;

export type DiagnosisCode = keyof typeof diagnoses;
