/** Which addresses a token gets. */
import { expect, test } from "vitest";
import { ipOf, lengthOf, type Prefix } from "../../base/ip.ts";
import type { ConnectionStatus } from "../../mesh/mesh-types.ts";
import { tokenAddressesOf } from "./token-addresses.ts";

/** Each argument has the addresses of one interface. Those of a VPN follow its name, as in `wg0=10.8.0.2/24`. */
const cards = (...lists: readonly string[]) =>
  lists.flatMap((text, index) => {
    const [list = "", vpn] = text.split("=").toReversed();
    return (list.split(" ") as Prefix[]).map((prefix) => ({
      address: ipOf(prefix),
      prefixLength: lengthOf(prefix),
      device: vpn ?? `eth${index}`,
      index,
      isTunnel: vpn !== undefined,
    }));
  });
const tailscale = "tailscale0=100.64.0.1/32 fd7a:115c:a1e0::1/128";

test("a token has one address of each network, and is not private if any card is public", () => {
  const own = cards("10.0.2.15/24 10.0.2.16/24 2001:db8::1/64 2001:db8::2/64", "192.168.56.11/24");
  const addresses = ["10.0.2.15:1", "[2001:db8::1]:1", "192.168.56.11:1"];
  expect(tokenAddressesOf(own, 1, [], undefined)).toEqual({ addresses, omitted: [], privateOnly: true, vpns: [] });
  expect(tokenAddressesOf(cards("10.0.0.2/24", "198.51.100.2/24"), 1, [], undefined).privateOnly).toBe(false);
});

test("behind a NAT, the mapped address and a member beyond the NAT come before the host's own", () => {
  const server = { state: "established", outbound: true, translated: true, target: "server" } as ConnectionStatus;
  expect(tokenAddressesOf(cards("192.168.1.2/24"), 1, [server], { host: "198.51.100.2", port: 2 })).toEqual({
    addresses: ["198.51.100.2:2", "server:1", "192.168.1.2:1"],
    omitted: [],
    privateOnly: false,
    vpns: [],
  });
});

test("many addresses of one card do not displace another card, and those without room are named", () => {
  const many = Array.from({ length: 9 }, (_, at) => `198.51.100.${at + 1}/32`).join(" ");
  const { addresses, omitted } = tokenAddressesOf(cards(many, "10.0.0.2/24"), 1, [], undefined);
  expect(addresses).toContain("10.0.0.2:1");
  expect(omitted).toEqual(["198.51.100.8:1", "198.51.100.9:1"]);
});

test("a token has the addresses of each VPN in both families, and names the VPNs", () => {
  const own = cards("192.168.1.2/24", tailscale, "wg0=fd27::2/64");
  expect(tokenAddressesOf(own, 1, [], undefined)).toEqual({
    addresses: ["192.168.1.2:1", "100.64.0.1:1", "[fd27::2]:1", "[fd7a:115c:a1e0::1]:1"],
    omitted: [],
    privateOnly: true,
    vpns: ["tailscale0", "wg0"],
  });
});

test("the bridges and VLANs of a hypervisor do not displace its VPN", () => {
  const bridges = Array.from({ length: 9 }, (_, at) => `192.168.${at}.2/24`);
  const { addresses, vpns } = tokenAddressesOf(cards(...bridges, tailscale), 1, [], undefined);
  expect(addresses.slice(0, 2)).toEqual(["192.168.0.2:1", "100.64.0.1:1"]);
  expect(vpns).toEqual(["tailscale0"]);
});
