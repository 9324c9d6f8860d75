/** TCP streams over lines that lose packets, are slow or block UDP, and beside another container's flood. */
import { setTimeout as sleep } from "node:timers/promises";
import { netnsOfName } from "../../../host/netns.ts";
import { run, runInBackground } from "../../../host/run.ts";
import { processesOf } from "../../../weave-cli/lab/host-process.ts";
import type { LineRule } from "../../../weave-cli/lab/line.ts";
import { labKill, labStart } from "../../../weave-cli/lab/power.ts";
import { underlayInterface } from "../../../weave-cli/lab/underlay.ts";
import { prioritize } from "../priority.ts";
import { pingTimes } from "../readings.ts";
import { startWireguard, wireguardAddress } from "../routed.ts";
import { quantileOf } from "../statistics.ts";
import { BenchLab } from "./bench-lab.ts";
import { figureOf, inRounds, type Situation } from "./situation.ts";
import { background, congestions, goodput, pings } from "./traffic.ts";

export const withLoss: Situation = async (options) => {
  await using lab = await BenchLab.up(options.signal);
  await lab.setLine({ delayUs: 25_000, lossPpm: 10_000 });
  const ends = { bare: lab.betweenHosts(), weave: lab.containers() };
  return await inRounds(options, async (round) => {
    const readings: Record<string, number> = {};
    // The second measurement finds the machine as the first left it, so the order changes in each round.
    const order = round % 2 === 0 ? (["bare", "weave"] as const) : (["weave", "bare"] as const);
    for (const congestion of congestions) {
      const rates = { bare: 0, weave: 0 };
      for (const which of order) rates[which] = await goodput(ends[which], options.seconds, congestion);
      readings[`${congestion}, Mbit/s`] = rates.weave;
      readings[`${congestion}, ratio to the bare line`] = rates.weave / rates.bare;
    }
    return readings;
  });
};

export const besideFlood: Situation = async (options) => {
  await using lab = await BenchLab.up(options.signal, { containers: 2 });
  const [stream, flood] = [lab.containers(), lab.containers("h1c2", "h2c2")];
  return await inRounds(options, async () => {
    using _sink = await background(flood.to, "iperf3", "--server");
    const alone = await goodput(stream, options.seconds, "cubic");
    const words = ["--client", flood.address, "--udp", "--length=1000", "--bitrate=0", "--time=0"];
    using _flood = await background(flood.from, "iperf3", ...words);
    await sleep(1_000);
    const beside = await goodput(stream, options.seconds, "cubic");
    return { "Mbit/s": beside, "ratio to the stream alone": beside / alone };
  });
};

/** The line becomes slow while the mesh runs. wireguard-go sends at the same time, over an equal line of its own. */
export const overSlowLine =
  (line: Partial<LineRule>, seconds: number): Situation =>
  async (options) => {
    await using ours = await BenchLab.up(options.signal);
    await using theirs = await BenchLab.withoutRouters();
    await startWireguard({
      places: theirs.hosts.map(({ netns, address }) => ({ host: netnsOfName(netns), address })),
      start: async (netns, program, words, environment) =>
        prioritize(await runInBackground(program, words, { netns, environment })),
    });
    const ends = [ours.containers(), theirs.betweenHosts(wireguardAddress(1))] as const;
    await Promise.all(ends.map((one) => pings(one, 3)));
    const changesBefore = await ours.pathChanges();
    for (const lab of [ours, theirs]) await lab.setLine(line);
    await Promise.all(ends.map((one) => pings(one, 15)));
    const changesAtFirst = await ours.pathChanges();
    const rates = await inRounds(options, async () => {
      const [weave, wireguard] = await Promise.all([
        goodput(ends[0], seconds, "cubic"),
        goodput(ends[1], seconds, "cubic"),
      ]);
      return { "Mbit/s": weave, "ratio to wireguard-go": weave / wireguard };
    });
    return [
      ...rates,
      figureOf("changes of path as the line became slow", [changesAtFirst - changesBefore]),
      figureOf("changes of path in all rounds", [(await ours.pathChanges()) - changesAtFirst]),
    ];
  };

/** Reconnects the routers with Cubic, the default of Linux, whatever this machine uses. A namespace's sysctl may not allow it. */
async function useCubicBetweenRouters(lab: BenchLab): Promise<void> {
  for (const host of lab.hosts) {
    const netns = netnsOfName(host.netns);
    const { stdout } = await run("ip", ["route", "show", "dev", underlayInterface], { netns });
    const input = stdout.replaceAll(/.+/g, `route change $& dev ${underlayInterface} congctl cubic`);
    await run("ip", ["-batch", "-"], { netns, input });
  }
  await labKill(lab.name, "h2", "router");
  await labStart(lab.name, "h2", { connected: true });
}

export const overTcpFallback: Situation = async (options) => {
  const seconds = 15;
  await using lab = await BenchLab.up(options.signal, { nats: { h2: "udp-blocked" } });
  await useCubicBetweenRouters(lab);
  // On this path the routers carry the packets.
  for (const host of lab.hosts) for (const { pid } of await processesOf(host, "router")) prioritize(pid);
  await lab.setLine({ delayUs: 50_000, rateBps: 20e6 });
  const ends = lab.containers();
  await pings(ends, 10);
  return await inRounds(options, async () => {
    const readings: Record<string, number> = {};
    for (const congestion of congestions) {
      const [rate, pinged] = await Promise.all([goodput(ends, seconds, congestion), pings(ends, seconds)]);
      readings[`${congestion}, Mbit/s`] = rate;
      readings[`${congestion}, median ping, ms`] = quantileOf(pingTimes(pinged), 0.5) ?? Number.NaN;
      readings[`${congestion}, 99 % of pings, ms`] = quantileOf(pingTimes(pinged), 0.99) ?? Number.NaN;
    }
    return readings;
  });
};
