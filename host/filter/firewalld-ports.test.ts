/** From the output of `firewall-cmd` to the ports that the mesh may reach. The survey in test/lab runs the real daemon. */
import { expect, test } from "vitest";
import { queryPorts } from "./firewalld-ports.ts";

function portsWith({ rule = "", target = "default" }) {
  const outputs: Record<string, string> = {
    "--get-default-zone": "public\n",
    "--list-all-zones": [
      "home (active)\n  interfaces: eth1 weavenet+\n  ports: 1/tcp\n",
      `public (default, active)\n  target: ${target}\n  services: web dhcp\n  source-ports: 2/tcp\n  ports: 10-20/udp\n  protocols: 112\n  rich rules: \n\t${rule}\n`,
      "trusted (active)\n  target: ACCEPT\n  interfaces: weave\n  services: \n  ports: 9100/tcp\n",
    ].join("\n"),
    "--info-service=web": "web\n  ports: \n  destination: \n  includes: http web\n",
    "--info-service=http": "http\n  ports: 80/tcp\n",
    "--info-service=dhcp": "dhcp\n  ports: 546/udp\n  destination: ipv6:fe80::/64\n",
  };
  return queryPorts(async (argument) => outputs[argument] ?? "", ["44.0.0.0/16"]);
}
const tcp = (port: number) => ({ protocol: 6, ports: { from: port, to: port } });
const open = [tcp(9100), { protocol: 17, ports: { from: 10, to: 20 } }, { protocol: 112 }, tcp(80)];

test("the default zone and the zone trusted open their ports, protocols and services", async () => {
  expect(await portsWith({})).toEqual({ open, zonedBridges: ["weavenet*"] });
  expect(await portsWith({ target: "ACCEPT" })).toBeUndefined();
});

test.each([
  'rule service name="http" drop',
  'rule family="ipv4" source address="10.0.0.0/8" reject',
  'rule family="ipv4" source address="10.0.0.0/255.0.0.0" reject',
  'rule family="ipv4" source address="44.0.0.1" reject',
  'rule family="ipv4" source NOT address="8.8.8.8" drop',
  'rule source ipset="banned" drop',
])("the default zone opens nothing if it has %s", async (rule) => {
  expect(await portsWith({ rule, target: "ACCEPT" })).toMatchObject({ open: [tcp(9100)], denyingRule: rule });
});

test.each(['rule family="ipv4" source address="8.8.8.8" reject', 'rule service name="ssh" accept'])(
  "%s changes nothing",
  async (rule) => {
    expect((await portsWith({ rule }))?.open).toEqual(open);
  },
);
