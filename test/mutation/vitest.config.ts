/** Runs the tests of one area in one process and in their listed order, with the runner that repeats them for each mutant. */
import { defineConfig } from "vitest/config";
import { BaseSequencer, type TestSpecification } from "vitest/node";
import { areas } from "./areas.ts";
import type { Order } from "./order.ts";

const { area } = JSON.parse(process.env["WEAVE_MUTATION"] ?? "{}") as Order;
const tests = areas[area]?.tests ?? [];

class ListedOrder extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    return tests.flatMap((test) => files.filter(({ moduleId }) => moduleId.endsWith(`/${test}`)));
  }
}

export default defineConfig({
  test: {
    include: [...tests],
    runner: "test/mutation/runner.ts",
    setupFiles: ["test/runner/fast-check.ts"],
    sequence: { sequencer: ListedOrder },
    isolate: false,
    maxWorkers: 1,
    experimental: { viteModuleRunner: false, nodeLoader: false },
    testTimeout: 120_000,
    hookTimeout: 120_000,
    // Mutants throw in callbacks that no test awaits.
    dangerouslyIgnoreUnhandledErrors: true,
  },
});
