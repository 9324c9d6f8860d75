/** The built BPF programs give each frame of their trials its fate. lab/security/bpf-mutants.nightly.test.ts shows that the trials suffice. */
import { globSync } from "node:fs";
import { expect, test } from "vitest";
import { installation } from "../host/program.ts";
import { bpfBench } from "../host/testing/bpf-bench.ts";
import { bpfObjects } from "./bpf-programs.ts";

test.each(bpfObjects)("$name", async ({ name, trials }) => {
  await using bench = await bpfBench();
  expect(await bench.failures(`${installation}/build/${name}.bpf.o`, trials)).toEqual([]);
});

test("each BPF source has trials, except that of the test packets, which decides no access", () => {
  const sources = globSync("*.bpf.[ch]", { cwd: `${installation}/host/native` });
  expect(sources.toSorted()).toEqual([...bpfObjects.flatMap((object) => object.sources), "probe.bpf.c"].toSorted());
});
