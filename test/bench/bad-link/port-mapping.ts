/** Whether two homes get a direct path by miniupnpd, and how soon. */
import { twoHomes } from "../../lab/two-homes.ts";
import { inRounds, type Situation } from "./situation.ts";

export const withPortMapping: Situation = (options) =>
  inRounds(options, async () => {
    const homes = await twoHomes(`bench-${process.pid}-homes`);
    try {
      await homes.startGateway("h1", "UPnP");
      const invited = await homes.sh("h1", "weave launch --port-mapping --name h1; weave invite");
      await homes.attach("h1");
      const startedAt = performance.now();
      await homes.sh("h2", /weave join weave-\S+/.exec(invited)?.[0] ?? "false");
      await homes.attach("h2");
      await homes.sh("h2c1", "until ping -4 -c1 -W1 h1c1; do sleep 0.2; done");
      await homes.sh("h2", "until weave status | grep '^h1 .* direct '; do sleep 0.2; done");
      return { "from weave join to a direct path, s": (performance.now() - startedAt) / 1_000 };
    } finally {
      await homes.down();
    }
  });
