/** The driver against small fake cores: order, replies, time-outs, broken steps. */
import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, test } from "vitest";
import type { RouterInput, RouterOutput } from "./core/core-types.ts";
import { Drive, transportKinds } from "./drive.ts";

/** A core that answers each input with the result of `react`. */
function driven(react: (input: RouterInput) => readonly RouterOutput[]) {
  const done: string[] = [];
  const core = {
    step: (_now: number, input: RouterInput) => react(input),
    wakeAt: () => Number.POSITIVE_INFINITY,
    status: () => 0,
  };
  const driver = new Drive<number>(core, {
    now: () => performance.now(),
    persist: (writes) => done.push(["persist", ...writes.map(({ key }) => key)].join(" ")),
    took: () => {},
    crash: (error) => done.push(`broken ${(error as Error).message}`),
  });
  driver.on("event", ({ name }) => done.push(name));
  driver.on(transportKinds, (output) => {
    done.push(output.kind);
    // A transport may report at once; that input is queued.
    if (output.kind === "write") driver.feed({ kind: "closed", connection: output.connection, reason: "" });
  });
  return { driver, done };
}

test("outputs are carried out in order, and an input that they cause waits for the end of the step", async () => {
  const { driver, done } = driven((input) =>
    input.kind === "wake"
      ? [
          { kind: "persist", writes: [] },
          { kind: "write", connection: 1, bytes: new Uint8Array() },
          { kind: "close", connection: 1 },
        ]
      : [{ kind: "event", level: "info", name: input.kind, facts: {} }],
  );
  driver.start();
  await nextTurn();
  expect(done).toEqual(["persist", "write", "close", "closed"]);
});

test("the barrier waits for the outputs that are held until the disk has their data", async () => {
  const { driver, done } = driven(() => [
    { kind: "persist", writes: [] },
    { kind: "close", connection: 1 },
  ]);
  driver.start();
  await driver.pending();
  expect(done).toEqual(["persist", "close"]);
  expect(driver.pending()).toBeUndefined();
});

test("requests of one turn share a sync, and nothing leaves before it", async () => {
  const { driver, done } = driven((input) => {
    if (input.kind !== "request") return [{ kind: "event", level: "info", name: input.kind, facts: {} }];
    const { request } = input;
    return [
      { kind: "persist", writes: [{ key: `address-${request}`, value: undefined }] },
      { kind: "event", level: "info", name: `given-${request}`, facts: {} },
      { kind: "reply", request, reply: { ok: true, done: true } },
    ];
  });
  const answers = [1, 2].map(() => driver.request({ kind: "prime" }).then(() => done.push("answered")));
  // A caller that gives up now still gets the granted answer.
  const caller = new AbortController();
  answers.push(driver.request({ kind: "prime" }, undefined, caller.signal).then(() => done.push("answered")));
  caller.abort();
  driver.feed({ kind: "wake" });
  await Promise.resolve();
  expect(done).toEqual([]);
  await Promise.all(answers);
  expect(done).toEqual([
    "persist address-1 address-2 address-3",
    "given-1",
    "given-2",
    "given-3",
    "wake",
    "answered",
    "answered",
    "answered",
  ]);
});

test("what is not durable when the driver ends never leaves", async () => {
  const { driver, done } = driven(() => [
    { kind: "persist", writes: [] },
    { kind: "close", connection: 1 },
  ]);
  driver.start();
  driver.end();
  await nextTurn();
  expect(done).toEqual([]);
});

test("a request gets its reply, a refusal its code, and silence a time-out that the core is told of", async () => {
  const seen: string[] = [];
  const { driver } = driven((input) => {
    seen.push(input.kind);
    if (input.kind !== "request" || input.body.kind === "prime") return [];
    const reply =
      input.body.kind === "leave"
        ? ({ ok: false, code: "IPAM_X", message: "no" } as const)
        : ({ ok: true, done: true } as const);
    return [{ kind: "reply", request: input.request, reply }];
  });
  await expect(driver.request({ kind: "forget", targets: [] })).resolves.toEqual({ ok: true, done: true });
  await expect(driver.request({ kind: "leave" })).rejects.toMatchObject({ code: "IPAM_X" });
  await expect(driver.request({ kind: "prime" }, 10)).rejects.toMatchObject({ code: "IPAM_TIMEOUT" });
  expect(seen.at(-1)).toBe("cancel");
  driver.end();
  await expect(driver.request({ kind: "prime" })).rejects.toMatchObject({ code: "API_ROUTER_ENDING" });
});

test("a step that throws ends the driver with the last inputs", () => {
  const { driver, done } = driven(() => {
    throw new Error("bad");
  });
  driver.start();
  driver.start();
  expect(done).toEqual(["broken bad"]);
});
