/** The guard against real clocks. A mutant in `mutants.ts` shows that it is active while a scenario plays. */
import { expect, test } from "vitest";
import { isolated } from "./isolation.ts";

const uses = {
  "Date.now": () => Date.now(),
  "new Date": () => new Date(),
  "performance.now": () => performance.now(),
  "process.hrtime": () => process.hrtime(),
  "Math.random": () => Math.random(),
  "crypto.randomUUID": () => crypto.randomUUID(),
  setTimeout: () => setTimeout(() => undefined),
};

test.each(Object.entries(uses))("%s is reported during a simulation, and works again afterwards", (_, use) => {
  const problems: string[] = [];
  const report = (problem: string) => problems.push(problem);
  expect(() => isolated<unknown>(report, use)).toThrow("a simulated router used");
  expect(problems).toEqual([expect.stringContaining("isolation.test.ts")]);
  expect(use).not.toThrow();
});

test("a simulated router may format a time that it was given", () => {
  const format = () => new Date(0).toISOString();
  const report = (problem: string) => expect.fail(problem);
  expect(isolated(report, format)).toBe("1970-01-01T00:00:00.000Z");
});
