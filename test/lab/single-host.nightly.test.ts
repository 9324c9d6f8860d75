/** The pairs that `weave status` names as dependent on the server are those whose packets stop when it is switched off. */
import { expect, test } from "vitest";
import { clientOf } from "../../weave-cli/lab/host-process.ts";
import { type HomesLab, homesLab } from "./homes-lab.ts";

async function dependentPairs(lab: HomesLab, asked: string): Promise<readonly string[]> {
  const hosts = await clientOf(lab.host(asked)).call("GET /v1/hosts");
  const nameOf = (id: string) => hosts.find((host) => host.id === id)?.name;
  return hosts.flatMap(({ name, dependents }) =>
    dependents.pairs.map((pair) => `${pair.map(nameOf).join()} on ${name}`),
  );
}

test.for([
  { homes: ["symmetric", "symmetric"], pairs: ["h2,h3 on h1"], survives: false },
  { homes: ["port-restricted", "port-restricted"], pairs: [], survives: true },
  // Only h4 has direct paths to both.
  { homes: ["symmetric", "symmetric", "full-cone"], pairs: [], survives: true },
] as const)("homes $homes", async ({ homes, pairs, survives }) => {
  await using lab = await homesLab(homes);
  // The server is asked, because the probes of a home would make paths that an idle home lacks.
  await expect.poll(() => dependentPairs(lab, "h1"), { timeout: 120_000, interval: 1_000 }).toEqual(pairs);
  await lab.off("h1");
  expect(await lab.talk("h2", "h3", survives ? undefined : 40_000)).toBe(survives);
  if (homes.length > 2) expect(await dependentPairs(lab, "h2")).toEqual(["h2,h3 on h4"]);
});
