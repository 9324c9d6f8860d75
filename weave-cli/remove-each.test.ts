/** Tests the output and exit status of an `rm` command when some of its names fail. */
import { afterEach, expect, test, vi } from "vitest";
import { WeaveError } from "../base/error.ts";
import { allOrNothing, removeAndPrint } from "./remove-each.ts";

afterEach(() => {
  vi.restoreAllMocks();
  process.exitCode = undefined;
});

async function remove(name: string) {
  if (name.startsWith("typo")) throw new WeaveError("NETWORK_UNKNOWN", `unknown network ${name}`);
  if (name.startsWith("down")) throw new WeaveError("API_UNREACHABLE", "no router answers");
  return { changed: name !== "gone" };
}

async function run(names: readonly string[], json = false) {
  const spies = [process.stdout, process.stderr].map((stream) => vi.spyOn(stream, "write").mockReturnValue(true));
  const thrown = await removeAndPrint(
    names,
    { json },
    remove,
    (name) => `removed ${name}`,
    (name) => `there is no ${name}`,
  ).catch(String);
  const [stdout = "", stderr = ""] = spies.map((spy) => spy.mock.calls.map(([text]) => String(text)).join(""));
  return { stdout, stderr, thrown, status: process.exitCode };
}

test("a name that is already gone is not an error", async () => {
  expect(await run(["db", "gone"])).toEqual({ stdout: "removed db\nthere is no gone\n", stderr: "" });
});

test("a removal is reported even if another name fails", async () => {
  expect(await run(["typo", "db"])).toMatchObject({ stdout: "removed db\n", status: 4 });
});

test("every name is tried, every failure is reported, and --json prints one document", async () => {
  const { stdout, stderr, status } = await run(["typo1", "db", "typo2", "gone", "db"], true);
  expect(JSON.parse(stdout)).toEqual({ changed: true, removed: ["db"], absent: ["gone"], failed: ["typo1", "typo2"] });
  expect(stderr).toMatch(/^.*typo1.*\n.*typo2.*\n$/);
  expect(status).toBe(4);
});

test("if every name fails, there is no result, and a repeated error appears once", async () => {
  expect(await run(["typo", "down1", "down2"])).toMatchObject({
    stdout: "",
    stderr: "weave: unknown network typo (NETWORK_UNKNOWN)\n",
    thrown: expect.stringContaining("no router answers"),
  });
});

test("a single change to several names says that a wrong name has prevented all of it", async () => {
  const failing = (code: string) => () => Promise.reject(new WeaveError(code, "the reason"));
  await expect(allOrNothing(["h1", "typo"], failing("PEER_UNKNOWN"))).rejects.toThrow(
    "nothing was changed: the reason",
  );
  // After a timeout, the change may have been made.
  await expect(allOrNothing(["h1", "h2"], failing("API_TIMEOUT"))).rejects.toThrow(/^the reason$/);
});
