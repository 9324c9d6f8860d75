/** A host's usable addresses, in a namespace of the test's own; needs root. */
import { expect, test } from "vitest";
import { scratchNamespace } from "../testing/scratch-namespace.ts";
import { usableAddresses } from "./underlay-devices.ts";

test("the addresses of uplinks come first and those of tunnels last; those of containers and of weave are not listed", async () => {
  await using host = await scratchNamespace("usable");
  const script = `
    card() { ip link add $1 type veth peer name far$((n += 1)); ip link set far$n up; ip link set $1 up; ip address add $2 dev $1; }
    ip link set lo up
    ip link add vpn type vxlan id 1 dstport 4789; ip link set vpn up; ip address add 100.64.0.7/32 dev vpn
    card vmbr0 10.0.0.2/24
    card lte 10.9.0.2/30
    card eth0 192.0.2.2/24
    ip address add 2001:db8::2/64 dev eth0 nodad
    ip address add 2001:db8::3/64 dev eth0 nodad preferred_lft 0
    ip address add 169.254.1.1/16 dev eth0
    echo 1000 > /proc/sys/net/ipv6/conf/eth0/dad_transmits; ip address add 2001:db8::4/64 dev eth0
    ip route add default via 10.9.0.1 metric 200
    ip route add default via 192.0.2.1 metric 100
    for name in weave docker0 docker_gwbridge br-0123456789ab podman1 cni0 flannel.1 cilium_host kube-ipvs0; do card $name 172.17.$n.1/24; done
    card unplugged 10.1.0.2/24; ip link set far$n down`;
  expect(await host.run("bash", "-ec", script)).toMatchObject({ status: 0 });
  const listed = async () =>
    (await usableAddresses(host.path)).map(
      ({ address, prefixLength, device, isTunnel }) =>
        `${address}/${prefixLength} ${device}${isTunnel ? " tunnel" : ""}`,
    );
  await expect
    .poll(listed, { timeout: 20_000 })
    .toEqual([
      "192.0.2.2/24 eth0",
      "2001:db8::2/64 eth0",
      "10.9.0.2/30 lte",
      "10.0.0.2/24 vmbr0",
      "100.64.0.7/32 vpn tunnel",
    ]);
});
