/** Which denied queries are noise. test/lab/policy/egress-denied.slow.test.ts has the real resolvers of glibc and musl. */
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { systemClock } from "../../host/system/clock.ts";
import { SearchNoise, searchMs } from "./search-noise.ts";

beforeEach(() => void vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] }));
afterEach(() => void vi.useRealTimers());

/** A query is a denied name, `+NAME` for one that resolves, or `!NAME` for a denied name that the mesh has. */
function resolver() {
  const noise = new SearchNoise(systemClock);
  const reported: string[] = [];
  const ask = (query: string, container = "job") => {
    const name = query.replace(/^[+!]/, "");
    const report = () => void reported.push(name);
    if (query.startsWith("+")) noise.resolved(container, name);
    else noise.denied(container, { name, exists: query !== name, searchDomains: ["corp.test", "lab.test"], report });
  };
  return { noise, reported, ask };
}

test.each([
  ["expansions after their base", "a.org a.org.corp.test a.org.lab.test", "a.org"],
  ["expansions before their base", "a.org.corp.test a.org.lab.test a.org", "a.org"],
  ["expansions of an allowed name", "a.org.corp.test a.org.lab.test +a.org", ""],
  ["two searches at once", "a.org.corp.test b.org.corp.test b.org a.org", "b.org a.org"],
  ["expansions of a container's name", "db.corp.test !db db.lab.test", "db"],
  ["expansions of an allowed container's name", "db.corp.test +db", ""],
  ["a full name below a search domain", "git.eu.corp.test git.eu.corp.test.corp.test", "git.eu.corp.test"],
  ["a short name that needs its search domain", "mirror.corp.test mirror", "mirror mirror.corp.test"],
  ["a name that is asked for after a container's", "+git git.corp.test", "git.corp.test"],
  ["a name that merely begins with another", "a.com a.com.au +b.org b.org.cdn.net", "a.com a.com.au b.org.cdn.net"],
])("%s", async (_, queries, expected) => {
  const { reported, ask } = resolver();
  for (const query of queries.split(" ")) ask(query);
  await vi.advanceTimersByTimeAsync(searchMs);
  expect(reported.join(" ")).toBe(expected);
});

test("only a recent query of the same container explains an expansion", async () => {
  const { reported, ask } = resolver();
  ask("+a.org");
  await vi.advanceTimersByTimeAsync(searchMs + 1);
  ask("a.org.corp.test");
  ask("+a.org", "other");
  await vi.advanceTimersByTimeAsync(searchMs);
  expect(reported).toEqual(["a.org.corp.test"]);
});

test("a reader gets each denial that came before it, once", async () => {
  const { noise, reported, ask } = resolver();
  ask("git.corp.test");
  const read = noise.settle().then(() => [...reported]);
  await vi.advanceTimersByTimeAsync(2 * searchMs);
  expect([await read, reported]).toEqual([["git.corp.test"], ["git.corp.test"]]);
});

test("a flood of names below a search domain loses none", async () => {
  const { reported, ask } = resolver();
  for (let number = 0; number < 1_000; number++) ask(`n${number}.corp.test`);
  await vi.advanceTimersByTimeAsync(searchMs);
  expect(new Set(reported).size).toBe(1_000);
});
