/** The ends of a router: whatever fails on the way, the process ends, and once only. */
import { createServer } from "node:net";
import { expect, test, vi } from "vitest";
import { runPaths } from "../../api/paths.ts";
import { endsOf, type Running } from "./shutdown.ts";

function running(more: Partial<Running> = {}) {
  const exit = vi.fn();
  const parts: Running = {
    drive: { request: async () => ({ ok: true, done: true }), end: () => {} } as unknown as Running["drive"],
    datapath: { end: vi.fn() } as unknown as Running["datapath"],
    leaveAtPowerOff: async () => {},
    leaveDocker: async () => {},
    closeFastPath: async () => {},
    saveFlows: async () => {},
    unmapPort: async () => {},
    closeTransport: async () => {},
    closeApi: async () => {},
    closeState: async () => {},
    stateDirectory: "/nonexistent",
    paths: runPaths({ WEAVE_RUN_DIR: "/nonexistent" }),
    ...more,
  };
  return { exit, ends: endsOf(parts, exit) };
}

test("a signal ends the router and leaves the datapath process; a stop after it changes nothing", async () => {
  const datapathSocket = `\0weave-shutdown-${process.pid}`;
  const commands: string[] = [];
  await using _process = createServer((router) => {
    router.on("data", (line) => {
      commands.push(line.toString());
      router.end();
    });
  }).listen(datapathSocket);
  const paths = { ...runPaths({ WEAVE_RUN_DIR: "/nonexistent" }), datapathSocket };
  const { exit, ends } = running({ paths });
  await ends.interrupt();
  await ends.stop();
  await vi.waitFor(() => expect(exit).toHaveBeenCalledTimes(1));
  expect(commands).toEqual([]);

  const stopping = running({ paths, closeState: () => expect.fail("far enough") });
  await expect(stopping.ends.stop()).rejects.toThrow("far enough");
  expect(commands).toEqual(['{"kind":"stop"}\n']);
});

test("the caller hears what failed, and the process ends all the same", async () => {
  const { exit, ends } = running({
    closeTransport: () => Promise.reject(new Error("hangs")),
  });
  await expect(ends.stop()).rejects.toThrow("hangs");
  await vi.waitFor(() => expect(exit).toHaveBeenCalledTimes(1));
});

test("what never closes does not keep the process", async () => {
  vi.useFakeTimers();
  try {
    const { exit, ends } = running({ closeTransport: () => new Promise(() => {}) });
    void ends.interrupt();
    await vi.advanceTimersByTimeAsync(29_000);
    expect(exit).not.toHaveBeenCalled();
    await vi.advanceTimersByTimeAsync(2_000);
    expect(exit).toHaveBeenCalled();
  } finally {
    vi.useRealTimers();
  }
});

test("a refused leave leaves the router running", async () => {
  const { exit, ends } = running({
    drive: {
      request: () => Promise.reject(new Error("no host takes them")),
      end: () => {},
    } as unknown as Running["drive"],
  });
  await expect(ends.leave(false)).rejects.toThrow("no host");
  expect(exit).not.toHaveBeenCalled();
});

test("who leaves withdraws the kernel's path before anything else is closed, and goes on where that fails", async () => {
  const closed: string[] = [];
  const { exit, ends } = running({
    closeFastPath: () => {
      closed.push("fast path");
      return Promise.reject(new Error("flushed"));
    },
    // Ends it before the host's network is taken down.
    closeTransport: () => {
      closed.push("transport");
      return Promise.reject(new Error("far enough"));
    },
  });
  await expect(ends.leave(false)).rejects.toThrow("far enough");
  await vi.waitFor(() => expect(exit).toHaveBeenCalledTimes(1));
  expect(closed).toEqual(["fast path", "transport"]);
});
