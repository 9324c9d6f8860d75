/** Works that wait for each other: in order, past failures, and never more at a time than agreed. */
import { setImmediate as turnOfTheLoop } from "node:timers/promises";
import { expect, test } from "vitest";
import { atMost, oneAtATime, queuesByName } from "./serialize.ts";

/** Works that note when they begin and end. */
function noted() {
  const notes: string[] = [];
  const work = (name: string) => async () => {
    notes.push(`${name} begins`);
    await turnOfTheLoop();
    notes.push(`${name} ends`);
    if (name.startsWith("bad")) throw new Error(name);
    return name;
  };
  return { notes, work };
}

test("one at a time: in order, past a failure that only its caller hears of, and never within the call", async () => {
  const { notes, work } = noted();
  const serialize = oneAtATime();
  const bad = serialize(work("bad"));
  const good = serialize(work("good"));
  expect(notes).toEqual([]);
  await expect(bad).rejects.toThrow("bad");
  expect(await good).toBe("good");
  expect(notes).toEqual(["bad begins", "bad ends", "good begins", "good ends"]);
});

test("at most two: the third begins when one of them has ended", async () => {
  const { notes, work } = noted();
  const limited = atMost(2);
  await Promise.allSettled(["bad", "b", "c"].map((name) => limited(work(name))));
  expect(notes.slice(0, 3)).toEqual(["bad begins", "b begins", "bad ends"]);
  expect(notes.indexOf("c begins")).toBeGreaterThan(notes.indexOf("bad ends"));
  expect(notes).toContain("c ends");
});

test("by name: works of one name wait for each other, those of others do not", async () => {
  const { notes, work } = noted();
  const queued = queuesByName();
  await Promise.allSettled([queued("x", work("bad x")), queued("x", work("x")), queued("y", work("y"))]);
  expect(notes.slice(0, 2)).toEqual(["bad x begins", "y begins"]);
  expect(notes.indexOf("x begins")).toBeGreaterThan(notes.indexOf("bad x ends"));
});

test("a job gets no argument from the job before it", async () => {
  const [serialize, byName] = [oneAtATime(), queuesByName()];
  const job = async (...given: unknown[]) => given;
  const answers = await Promise.all([serialize(job), serialize(job), byName("a", job), byName("a", job)]);
  expect(answers).toEqual([[], [], [], []]);
});
