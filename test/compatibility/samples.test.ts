/**
 * Opens the store of a real admin of each release. `lab/host/next-release.nightly.test.ts` writes this tree's to
 * build/sample-state.json; copy it to `samples/VERSION.json` for a release, and never change it afterwards.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { seededRandom } from "../../base/random.ts";
import { deriveIdentity } from "../../crypto/identity.ts";
import { realCrypto as crypto } from "../../crypto/primitives.ts";
import { demandOf } from "../../features/levels/demands.ts";
import { readConfig } from "../../router/config/config.ts";
import { coreOptions } from "../../router/config/core-options.ts";
import { createMachines } from "../../router/core/core-machines.ts";
import { isWithinNetworks, kindOf, validateValue } from "../../router/core/shared-values.ts";

interface Sample {
  /** As that release showed them: `NAME STATE NETWORKS`. */
  readonly members: readonly string[];
  /** The values in base64, by key. */
  readonly store: Readonly<Record<string, string>>;
}

const directory = join(import.meta.dirname, "samples");

test.each(readdirSync(directory))("every record in the store of %s is still read", (file) => {
  const sample = JSON.parse(readFileSync(join(directory, file), "utf8")) as Sample;
  const stored = new Map(Object.entries(sample.store).map(([key, text]) => [key, Buffer.from(text, "base64")]));
  const keys = (prefix: string) => [...stored.keys()].filter((key) => key.startsWith(prefix)).toSorted();
  const durable = { get: (key: string) => stored.get(key), keys };
  const config = readConfig({ arguments: [], environment: {}, file: "/dev/null" });
  const { members, values, ipam } = createMachines(
    { crypto, random: seededRandom(1), durable, validateValue, isWithinNetworks, kindOf },
    coreOptions(config, new Uint8Array(32), 1_400, { found: deriveIdentity(crypto, new Uint8Array(32)), unixMs: 0 }),
  );
  const shown = members
    .status()
    .hosts.map(
      ({ name, state, terms }) => `${name} ${state} ${terms.networks?.map((network) => network.name).join() ?? "all"}`,
    );
  expect(shown.toSorted()).toEqual(sample.members);
  for (const [prefix, set] of [
    ["member/", members],
    ["value/", values],
    ["ring/", ipam],
  ] as const) {
    expect(keys(prefix), prefix).not.toEqual([]);
    expect([...(set.records?.records() ?? [])], prefix).toHaveLength(keys(prefix).length);
  }
  for (const [name, value] of values.all()) {
    if (value !== undefined) expect(kindOf(name)?.read(value), name).toBeDefined();
    expect(demandOf(name, value, kindOf)?.fault, name).toBeUndefined();
  }
});
