/** Trials for swarm-isolation.ts. The host routes these packets, so they pass the same stage as the frames of br_netfilter. */
import { droppedWith, type Layout, packetBench, type SetUp, trials } from "../../../host/testing/packet-bench.ts";
import { swarmIsolationTable } from "../swarm-isolation.ts";

const layout: Layout = {
  links: { eth0: { machines: ["192.168.5.9"] }, docker_gwbridge: { machines: ["172.18.0.2", "172.18.0.3"] } },
  addresses: { eth0: ["192.168.5.2/24"], docker_gwbridge: ["172.18.0.1/16"] },
  script: `sysctl -qw net.ipv4.ip_forward=1 net.ipv4.conf.all.send_redirects=0 net.ipv4.conf.docker_gwbridge.send_redirects=0
    nft 'table ip docker { chain ports { type nat hook prerouting priority -100; udp dport 8080 dnat to 172.18.0.3; }; }'`,
};
const tables = [swarmIsolationTable(true)];
const toNeighbour = { from: "docker_gwbridge", source: "172.18.0.2", target: "172.18.0.3" };

export const swarmSetUp: SetUp = {
  name: "Swarm's isolation",
  tables,
  trials: [
    ...trials(
      "a container calls its neighbour",
      toNeighbour,
      "dropped",
      ...droppedWith({ protocol: "tcp" }),
      [{ target: "192.168.5.9" }, "eth0"],
      [{ target: "172.18.0.1" }, "host"],
    ),
    ...trials(
      "a machine of the LAN calls it",
      { ...toNeighbour, from: "eth0", source: "192.168.5.9" },
      "docker_gwbridge",
    ),
    ...trials(
      "a container calls its neighbour's published port",
      { ...toNeighbour, target: "172.18.0.1", port: 8080 },
      "docker_gwbridge to 172.18.0.3",
    ),
  ],
  open: () => packetBench(layout, tables),
};
