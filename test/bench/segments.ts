/**
 * A routed mesh whose hosts are on different segments: our VXLAN, our sleeve, and routed VXLAN by hand. The wire is the
 * same as in all other rows. Each host only believes in a router, which is a second address of the other host.
 */
import { run } from "../../host/run.ts";
import { ipBatch } from "../../weave-cli/lab/ip-batch.ts";
import { containerMtu, type Ground, underlayLink } from "./ground.ts";
import type { Row } from "./row.ts";
import { ours } from "./sleeve.ts";

async function separate({ places }: Ground): Promise<void> {
  const routerAt = (index: number) => `10.201.0.${101 + index}`;
  for (const [index, { host }] of places.entries()) {
    const route = `route add ${places[1 - index]?.address} via ${routerAt(1 - index)}`;
    await ipBatch([`address add ${routerAt(index)}/24 dev ${underlayLink}`, route], host);
    // Weave prefers IPIP where the kernel has it, unless another program uses it.
    const other = ["link", "add", "other0", "up", "type", "ipip", "remote", "192.0.2.1"];
    await run("ip", other, { netns: host, acceptStatus: [0, 1, 2] });
  }
}

const byHand: Row = {
  name: "vxlan-routed",
  what: "kernel VXLAN with routes, by hand, not encrypted",
  async start(ground) {
    const networks = ["10.202.1", "10.202.2"] as const;
    const [, address] = await ground.routeContainers(networks);
    for (const [index, { host }] of ground.places.entries()) {
      const tunnel = `id 1 dstport 4789 remote ${ground.places[1 - index]?.address} dev ${underlayLink}`;
      const lines = [
        `link add vxlan0 up mtu ${containerMtu} type vxlan ${tunnel}`,
        `address add 10.202.0.${index + 1}/24 dev vxlan0`,
        `route add ${networks[1 - index]}.0/24 via 10.202.0.${2 - index}`,
      ];
      await ipBatch(lines, host);
    }
    const [one, two] = ground.places;
    return { from: one.container, to: two.container, address, processes: [] };
  },
};

export const acrossSegments: readonly Row[] = [
  byHand,
  ours({
    name: "segments-vxlan",
    what: "our routed mesh across segments, by VXLAN, not encrypted",
    path: "fast",
    carrier: "vxlan",
    words: ["--mode=routed"],
    prepare: separate,
  }),
  ours({
    name: "segments-sleeve",
    what: "our routed mesh across segments, by the sleeve, not encrypted",
    path: "sleeve",
    words: ["--mode=routed", "--fast-path=off"],
    prepare: separate,
  }),
];
