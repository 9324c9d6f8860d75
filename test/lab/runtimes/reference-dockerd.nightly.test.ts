/** Docker's bridge is the reference: the usual scenarios, once with each option of dockerd that changes networking. */
import { describe } from "vitest";
import { otherNameServer } from "../support/reference/scenarios.ts";
import { compareWithBridge } from "../support/reference/table.ts";
import type { DockerRelease } from "../support/runtimes/docker-host.ts";

/** Options share a run if they change different things. Docker 28 rewrote the firewall's rules, so some run with both releases. */
const runs: readonly (readonly [DockerRelease, ...string[]])[] = [
  [20, "--iptables=false"],
  [20, "--userland-proxy=false --icc=false --mtu 1400 --live-restore"],
  [29, "--userland-proxy=false --icc=false --mtu 1400 --live-restore"],
  [29, "--firewall-backend nftables --allow-direct-routing --bridge-accept-fwmark 0x1/0x1"],
  [
    29,
    "--firewall-backend nftables --userland-proxy=false",
    `--dns ${otherNameServer} --dns-search example --dns-opt ndots:2 --host-gateway-ip 192.168.5.1 --bridge none`,
  ],
  [
    20,
    "--ip-masq=false --ip 127.0.0.1 --ipv6 --fixed-cidr-v6 fd00:d::/64 --default-address-pool base=10.0.0.0/8,size=24",
  ],
  [
    29,
    "--ip-forward=false --ip-forward-no-drop",
    "--bip 172.30.0.1/16 --fixed-cidr 172.30.1.0/24 --default-gateway 172.30.0.9 --ipv6 --bip6 fd00:d::1/64",
    "--default-network-opt bridge=com.docker.network.driver.mtu=1400",
    "--default-network-opt bridge=com.docker.network.bridge.host_binding_ipv4=127.0.0.1",
  ],
];

for (const [release, ...options] of runs)
  describe(`Docker ${release} ${options[0]}`, () =>
    compareWithBridge({ runtime: "docker", release, flags: options.join(" ").split(" ") }, "core"));
