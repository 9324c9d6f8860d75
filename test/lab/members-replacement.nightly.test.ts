/** Pings of 100 packets a second lose nothing while a mesh's admin is replaced. */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, test } from "vitest";
import { recoveryPhraseFile } from "../../api/paths.ts";
import { labFolder } from "../../weave-cli/lab/state.ts";
import { type MeshLab, meshLab, until } from "./mesh-lab.ts";
import { pingAllPairs, stopPings } from "./ping-stream.ts";

const hosts = ["h1", "h2", "h3"];

async function expectNoLoss(lab: MeshLab, what: string, change: () => Promise<void>): Promise<void> {
  // The kernel's timer slows one `ping` down to some 65 packets a second, so each pair of hosts has two.
  const since = performance.now();
  const streams = await pingAllPairs(lab);
  await change();
  // The datapath's tables follow a change within a second.
  await sleep(2_000);
  const counts = await stopPings(streams);
  const sent = counts.reduce((sum, count) => sum + count.sent, 0);
  console.info(`${what}: ${sent} pings between three pairs in ${Math.round(performance.now() - since)} ms`);
  expect(counts.filter(({ lost }) => lost.length > 0)).toEqual([]);
}

describe("a mesh of 3 hosts", () => {
  const lab = meshLab({ hosts: 3 });

  async function allAgreeOn(states: string): Promise<void> {
    const statesAt = async (host: string) =>
      (await lab.client(host).call("GET /v1/members")).members.map(({ name, state }) => `${name} ${state}`);
    for (const host of hosts)
      await until(async () => (await statesAt(host)).toSorted().join(", ") === states, {
        what: `${host}: ${states}`,
        everyMs: 250,
      });
  }

  test("the admin is replaced", async () => {
    const phraseFile = recoveryPhraseFile(join(labFolder(lab.name), "h1/state"));
    await expectNoLoss(lab, "admin", async () => {
      await lab.ok("h2", "weave", "recover", "--dismiss=h1", `--phrase-file=${phraseFile}`);
      await allAgreeOn("h1 member, h2 admin, h3 member");
    });
  });
});
