/** `weave status` while the router hangs. */
import { expect, onTestFinished, test, vi } from "vitest";
import { WeaveClient } from "../../api/client.ts";
import { status } from "./status.ts";

test.each([undefined, "connections"])("a terminal shows that it waits for the router (view: %s)", async (view) => {
  const { isTTY } = process.stderr;
  onTestFinished(() => {
    process.stderr.isTTY = isTTY;
    vi.useRealTimers();
    vi.restoreAllMocks();
  });
  process.stderr.isTTY = true;
  vi.useFakeTimers();
  vi.spyOn(WeaveClient.prototype, "call").mockReturnValue(new Promise<never>(() => {}));
  const write = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  void status(view, {});
  await vi.advanceTimersByTimeAsync(2_000);
  expect(write.mock.calls).toEqual([["waiting for the router to respond ..."]]);
});
