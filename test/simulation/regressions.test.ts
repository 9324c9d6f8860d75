/** Short scenarios for faults that random seeds once found. A seed would go stale with each change of the product. */
import { expect, it } from "vitest";
import { standInCrypto } from "../../crypto/stand-in.ts";
import { portNames } from "./features/machine.ts";
import { generate } from "./generate.ts";
import { inOwnTask } from "./promises.ts";
import { type Outcome, play, type Step } from "./scenario.ts";

/** Two hosts that run their features. */
function outcomeOf(steps: readonly Step[]): Promise<Outcome> {
  const drawn = generate(1, { hosts: 2, faults: [], features: true });
  const start = drawn.launches.map((_, launch): Step => ({ at: 100 * launch, launch }));
  const scenario = { ...drawn, steps: [...start, ...steps], healAt: 12_000, settledAt: 42_000 };
  return inOwnTask(() => play(scenario, { crypto: standInCrypto }));
}

it("a restored host uses the LAN settings that the mesh returns to it", async () => {
  const outcome = await outcomeOf([
    { at: 3_000, use: { kind: "create-network", host: 0, network: "red" } },
    { at: 5_000, fault: { kind: "snapshot", host: 1, containers: "gone", afterMs: 4_000, forMs: 1_000 } },
    { at: 6_000, use: { kind: "bridge", host: 1, port: portNames[0] as string, network: "red" } },
  ]);
  expect(outcome).toMatchObject({ violations: [], faults: { snapshot: 1 }, eventsByName: { bridge: 1 } });
});
