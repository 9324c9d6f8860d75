/** The lists of `./test/mutate` name code that exists, so a rename fails here and not only at night. And mutants take effect. */
import { existsSync } from "node:fs";
import { runInNewContext } from "node:vm";
import { expect, test } from "vitest";
import { areas } from "./areas.ts";
import { harmless } from "./harmless.ts";
import { instrument, type Mutant, type Switches } from "./mutants.ts";
import { instrumented } from "./order.ts";

test("each listed function, test file and harmless mutant exists", () => {
  const mutants = Object.keys(areas).flatMap((area) => instrumented(area).mutants);
  const known = new Set(mutants.map(({ file, name }) => `${file} ${name}`));
  const listed = Object.entries(harmless).flatMap(([file, names]) =>
    Object.keys(names).map((name) => `${file} ${name}`),
  );
  expect(listed.filter((mutant) => !known.has(mutant))).toEqual([]);
  const tests = Object.values(areas).flatMap((area) => area.tests);
  expect(tests.filter((file) => !existsSync(new URL(`../../${file}`, import.meta.url)))).toEqual([]);
});

test("the conditions of C++ are found, but no template, reference, loop or comment", () => {
  const source = `namespace n { bool Table::has(std::vector<int> &&list, int a) const {
    for (int i = 0; i < a; i++) use(list);  // a && b
    if (Peer *peer = find(a)) return peer->isUp ? !(a > 1 || a == 0) && ok() : false;
  } }`;
  const mutants: Mutant[] = [];
  instrument("example.cc", source, ["has"], mutants);
  expect(mutants.map(({ name }) => name.replace("has: ", ""))).toEqual([
    "peer->isUp -> true",
    "peer->isUp -> false",
    "!(a > 1 || a == 0) && ok() -> false",
    "!(a > 1 || a == 0) -> true",
    "a > 1 || a == 0 -> true",
    "a > 1 -> false",
    "a == 0 -> false",
    "ok() -> true",
  ]);
});

test("each mutant changes one fact, and without one the code does what it did", () => {
  const source = `function keyOf(a, b) { return a > 0 && b > 0 ? [a, b].join() : \`\${a}/none\`; }`;
  const mutants: Mutant[] = [];
  const rewritten = instrument("example.ts", source, ["keyOf"], mutants);
  const resultsWith = (active: number) => {
    const switches: Switches = {
      condition: (alwaysTrue, alwaysFalse, value) => (active === (value ? alwaysFalse : alwaysTrue) ? !value : value),
      isDropped: (mutant) => mutant === active,
    };
    return runInNewContext(`${rewritten}; [keyOf(1, 2), keyOf(0, 2), keyOf(1, 0)].join(" ")`, {
      $switches: switches,
    }) as string;
  };
  expect(resultsWith(mutants.length)).toBe("1,2 0/none 1/none");
  expect(Object.fromEntries(mutants.map(({ name }, index) => [name, resultsWith(index)]))).toEqual({
    "keyOf: a > 0 && b > 0 -> false": "1/none 0/none 1/none",
    "keyOf: a > 0 -> true": "1,2 0,2 1/none",
    "keyOf: b > 0 -> true": "1,2 0/none 1,0",
    "keyOf: a -> dropped": "2 0/none 1/none",
    "keyOf: b -> dropped": "1 0/none 1/none",
    "keyOf: a -> dropped (2)": "1,2 /none /none",
  });
});
