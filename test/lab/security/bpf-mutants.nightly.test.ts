/**
 * Each condition and assignment in the BPF programs is needed for a trial to pass
 * (docs/design/access-tests.md#bpf-trials). A new survivor needs a trial, or an entry here that says why no frame can
 * tell the difference.
 */
import { cpSync, mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { installation } from "../../../host/program.ts";
import { run } from "../../../host/run.ts";
import { bpfBench, refusedByKernel } from "../../../host/testing/bpf-bench.ts";
import { bpfObjects } from "../../bpf-programs.ts";
import { bpfMutantsOf } from "../../mutation/bpf-mutants.ts";

const alwaysFound = "an array always has the element 0. Older verifiers do not know that, and refuse the mutant";

/** By source file and mutant, the reason why it may survive. */
const harmless: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  "gate.bpf.h": { "[counts] is always true": alwaysFound },
  "checksum-guard.bpf.c": {
    "[bpf_probe_read_kernel(&copy, to - from, (void *)frame + from) != 0] is never true":
      "the sk_buff of a frame that is being handled is always readable",
  },
  "flood-filter.bpf.c": {
    "[count] is always true": alwaysFound,
    "[!given] is never true": alwaysFound,
    "[transport->tcpFlags & tcpSyn] is inverted": "SYNs and other segments swap their budgets, which are equal",
  },
};

/** A mutant may leave a variable or a function unused. */
const withoutWarnings = '#pragma clang diagnostic ignored "-Weverything"\n';

const files = bpfObjects.flatMap(({ name, sources, trials }) => sources.map((file) => ({ name, file, trials })));

test.for(files)("only harmless mutants of $file survive", async ({ name, file, trials }, { annotate }) => {
  await using bench = await bpfBench();
  using copy = mkdtempDisposableSync(join(tmpdir(), "weave-bpf-mutants-"));
  for (const part of ["Makefile", "host/native"])
    cpSync(join(installation, part), join(copy.path, part), { recursive: true });
  const [path, object] = [join(copy.path, "host/native", file), `build/${name}.bpf.o`];
  // A mutant that does not compile throws: it must not count as noticed.
  const failuresOf = async (source: string) => {
    writeFileSync(path, withoutWarnings + source);
    await run("make", ["-C", copy.path, "--always-make", "locked=1", object], { timeoutMs: 100_000 });
    return bench.failures(join(copy.path, object), trials);
  };

  const original = readFileSync(path, "utf8");
  expect(await failuresOf(original)).toEqual([]);
  const mutants = bpfMutantsOf(original);
  const survivors: string[] = [];
  const refused: string[] = [];
  for (const mutant of mutants) {
    const failures = await failuresOf(mutant.source);
    if (failures.length === 0) survivors.push(mutant.name);
    if (failures.includes(refusedByKernel)) refused.push(mutant.name);
  }
  await annotate(`${mutants.length} mutants, ${refused.length} refused by the verifier, ${survivors.length} survivors`);
  expect(mutants.length).toBeGreaterThan(refused.length);
  const listed = Object.keys(harmless[file] ?? {});
  expect(survivors).toEqual(listed.filter((mutant) => !refused.includes(mutant)));
});
