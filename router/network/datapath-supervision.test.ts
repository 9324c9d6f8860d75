/** The supervision of the datapath process, with a process of the test's own. */

import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import type { ProcessEvents } from "../../datapath/process-client.ts";
import { type FromProcess, processProtocol, type ToProcess } from "../../datapath/process-messages.ts";
import type { RouterInput } from "../core/core-types.ts";
import { DatapathSupervision } from "./datapath-supervision.ts";

function state(port: number): Extract<FromProcess, { readonly kind: "state" }> {
  return {
    kind: "state",
    networks: [],
    cryptoLibrary: "OpenSSL",
    protocol: processProtocol,
    shortId: 0,
    pid: 1,
    tap: "t",
    port,
    underlayMtu: 1400,
    fastPath: false,
    sessions: [],
    peers: [],
    floods: [],
  };
}

async function supervised(first: FromProcess) {
  const fed: RouterInput["kind"][] = [];
  const sent: ToProcess["kind"][] = [];
  const named: string[] = [];
  const opened: ProcessEvents[] = [];
  const supervision = new DatapathSupervision({
    wanted: { port: 6783, underlayMtu: 1500, fastPath: false },
    open: async (events) => {
      opened.push(events);
      return { connection: { send: ({ kind }) => void sent.push(kind), close: () => {} }, started: opened.length > 1 };
    },
    kill: () => true,
    feed: ({ kind }) => void fed.push(kind),
    event: ({ name }) => void named.push(name),
  });
  await supervision.start();
  opened[0]?.message(first);
  return { supervision, fed, sent, named, opened };
}

test("a process that could use the kernel's own path, and shall not, is replaced", async () => {
  const { sent, named } = await supervised({ ...state(6783), fastPath: true });
  expect({ sent, named: named.at(-1) }).toEqual({ sent: ["stop"], named: "datapath-replaced" });
});

test("a process that runs as wanted is kept, and told the underlay's MTU", async () => {
  const { supervision, fed, sent, named } = await supervised(state(6783));
  expect({ fed, sent, named }).toEqual({
    fed: ["process-up", "process"],
    sent: ["underlay"],
    named: ["datapath-found"],
  });
  supervision.setUnderlay(9000, [{ address: "192.0.2.1", isTunnel: false }]);
  supervision.setUnderlay(9000, [{ address: "192.0.2.1", isTunnel: false }]);
  expect({ sent, last: named.at(-1) }).toEqual({ sent: ["underlay", "underlay"], last: "underlay-mtu" });
  supervision.setUnderlay(9000, [{ address: "192.0.2.2", isTunnel: false }]);
  expect(sent).toEqual(["underlay", "underlay", "underlay"]);
});

test("a process is killed after 40 s of silence, and not while it reports", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const { named, opened } = await supervised(state(6783));
  for (let round = 0; round < 5; round++) {
    vi.advanceTimersByTime(29_000);
    opened[0]?.message(state(6783));
  }
  expect(named).not.toContain("datapath-hangs");
  vi.advanceTimersByTime(40_000);
  expect(named).toContain("datapath-hangs");
});

test("callers share one request for counters, and do not wait again for a process that is silent", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const { supervision, sent, opened } = await supervised(state(6783));
  const answered = Promise.all([supervision.refreshCounters(), supervision.refreshCounters()]);
  opened[0]?.message({ kind: "counters", totals: {}, peers: [], macs: 0 });
  await answered;
  await supervision.refreshCounters();
  expect(sent).toEqual(["underlay", "report"]);

  vi.advanceTimersByTime(1_000);
  const isDone = vi.fn();
  void supervision.refreshCounters().then(isDone);
  await vi.advanceTimersByTimeAsync(1_900);
  expect(isDone).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(200);
  expect(isDone).toHaveBeenCalled();
  await supervision.refreshCounters();
  expect(sent).toEqual(["underlay", "report", "report"]);
});

test("a process with another port is ended and another started, and an event says so", async () => {
  const { supervision, fed, sent, named, opened } = await supervised(state(6784));
  expect(sent).toEqual(["stop"]);
  opened[0]?.closed("it ended");
  await vi.waitFor(() => expect(opened).toHaveLength(2));
  await vi.waitFor(() => expect(named).toContain("datapath-started"));
  expect(named).toContain("datapath-replaced");
  expect(fed).toEqual(["process-up", "process-down", "process-up"]);
  supervision.end();
});

/** Returns a function that tells whether the work that is pending now has finished. */
function follow(supervision: DatapathSupervision): () => Promise<boolean> {
  const work = supervision.pending();
  return () => Promise.race([Promise.resolve(work).then(() => true), nextTurn(false)]);
}

test("the barrier waits until the process has confirmed the tables, and asks only after a change", async () => {
  const { supervision, fed, sent, opened } = await supervised({ ...state(6783), networks: [7] });
  const isDone = follow(supervision);
  expect(sent).toEqual(["underlay", "take-taps"]);
  // The process reports a lost TAP device with the same kind of message.
  opened[0]?.message({ kind: "networks", networks: [] });
  expect(await isDone()).toBe(false);
  opened[0]?.message({ kind: "networks", networks: [] });
  expect(await isDone()).toBe(true);
  // The router gets `state` and the loss, but not the confirmation.
  expect(fed).toEqual(["process-up", "process", "process"]);
  supervision.send({ kind: "probe-path", peer: 1 });
  expect(supervision.pending()).toBeUndefined();
});

test("an answer does not confirm a command that was sent after its request", async () => {
  const { supervision, fed, opened } = await supervised(state(6783));
  supervision.send({ kind: "take-taps" });
  supervision.send({ kind: "floods", set: [], remove: [1] });
  const isDone = follow(supervision);
  opened[0]?.message({ kind: "networks", networks: [7] });
  expect([await isDone(), fed.length]).toEqual([false, 3]);
  opened[0]?.message({ kind: "networks", networks: [7] });
  expect([await isDone(), fed.length]).toEqual([true, 3]);
});

test("after the process has died, the barrier waits until the next one has reported its state", async () => {
  const { supervision, opened } = await supervised(state(6783));
  opened[0]?.closed("it ended");
  const isDone = follow(supervision);
  await vi.waitFor(() => expect(opened).toHaveLength(2));
  expect(await isDone()).toBe(false);
  opened[1]?.message(state(6783));
  expect(await isDone()).toBe(true);
  supervision.end();
});
