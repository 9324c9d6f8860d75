/** Which datagrams of the host enter which device. Needs root. */
import { expect, test } from "vitest";
import { bridgeOf, tunnelDevices } from "../../host/devices/network-devices.ts";
import { scratchNamespace } from "../../host/testing/scratch-namespace.ts";
import { ownTrafficRules } from "./own-traffic.ts";

const sender = `
import socket
for name, source, destination in [("sleeve", 6783, 9), ("vxlan", 0, 6784), ("other", 0, 9)]:
    one = socket.socket(type=socket.SOCK_DGRAM); one.bind(("", source))
    try: one.sendto(b"", ("192.0.2.2", destination)); print(name)
    except PermissionError: pass`;

test.each([
  ["eth0", ["sleeve", "vxlan", "other"]],
  [bridgeOf(0), ["other"]],
  [bridgeOf(7), ["other"]],
  [tunnelDevices.ipip, ["vxlan", "other"]],
])("%s takes %j", async (device, passing) => {
  await using host = await scratchNamespace("own");
  await host.run("ip", "link", "add", device, "up", "type", "bridge");
  await host.run("ip", "address", "add", "192.0.2.1/24", "dev", device);
  await host.kernel.tables.write(ownTrafficRules(6783), undefined);
  expect((await host.run("python3", "-c", sender)).stdout.trim().split("\n")).toEqual(passing);
});
