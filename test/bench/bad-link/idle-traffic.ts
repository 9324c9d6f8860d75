/** Counts the traffic of an idle host: TCP and UDP on its uplink, sent and received, with IP headers. */

import { setTimeout as sleep } from "node:timers/promises";
import { netnsOfName } from "../../../host/netns.ts";
import { underlayInterface } from "../../../weave-cli/lab/underlay.ts";
import { megabytesPerDay } from "../at-rest.ts";
import { say } from "../progress.ts";
import { BenchLab } from "./bench-lab.ts";
import { figureOf, type Situation } from "./situation.ts";
import { pings } from "./traffic.ts";

const settleMinutes = 4;
const countedMinutes = 10;

export const idleTraffic: Situation = async ({ signal }) => {
  await using small = await BenchLab.up(signal, { hosts: 3 });
  await using homes = await BenchLab.up(signal, { hosts: 3, nats: { h2: "port-restricted", h3: "port-restricted" } });
  await using large = await BenchLab.up(signal, { hosts: 11 });
  const labs = { "2 peers": small, "2 peers, with NATs": homes, "10 peers": large };
  // Paths that were used once may cost more than those that never were.
  for (const lab of Object.values(labs))
    for (const { name } of lab.hosts) await pings(lab.containers("h2c1", `${name}c1`), 1);
  say(`settling for ${settleMinutes} minutes, then counting for ${countedMinutes}`);
  await sleep(settleMinutes * 60_000, undefined, { signal });
  return await Promise.all(
    Object.entries(labs).map(async ([name, { hosts }]) => {
      const used = await Promise.all(
        hosts.map((host) => megabytesPerDay(netnsOfName(host.netns), [underlayInterface], 60 * countedMinutes, signal)),
      );
      return figureOf(`${name}: the busiest host, MB a day`, [Math.max(...used)]);
    }),
  );
};
