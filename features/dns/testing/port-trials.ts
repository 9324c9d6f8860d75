/** Trials for the rules that lead queries to the DNS server's ports (dns-address.ts). */
import { linkLocalAddress } from "../../../host/devices/bridge.ts";
import { excessPort, excessZone, socketPort } from "../../../host/filter/dns-ports.ts";
import { type Layout, type Packet, type SetUp, setUpOf, trials } from "../../../host/testing/packet-bench.ts";
import { dnsPortTable } from "../dns-address.ts";

/** Packets from this port are in the zone of clients that have used their share. */
const overShare = 1001;
const layout: Layout = {
  links: { weave: { machines: ["10.32.0.5"] } },
  addresses: { weave: ["10.32.0.1/24", `${linkLocalAddress}/32`] },
  script: `nft 'table ip others { chain zones { type filter hook prerouting priority -300
    th sport ${overShare} ct original zone set ${excessZone}; }; }'`,
};

function queries(name: string, fields: Partial<Packet>, port: number) {
  const query: Packet = { from: "weave", source: "10.32.0.5", target: linkLocalAddress, port: 53, ...fields };
  const fate = `host port ${port}`;
  return trials(
    name,
    query,
    fate,
    [{ protocol: "tcp" }, fate],
    [{ protocol: "udplite" }, "host"],
    [{ port: 54 }, "host"],
    [{ target: "10.32.0.1" }, "host"],
  );
}

const all = [
  ...queries("a container's query", {}, socketPort),
  ...queries("a query beyond the share", { sourcePort: overShare }, excessPort),
  ...queries("the host's query", { from: "host", source: "10.32.0.1" }, socketPort),
];

export const dnsPortSetUps: readonly SetUp[] = [
  setUpOf("the DNS server's ports", layout, [dnsPortTable(true, true)], all),
];
