/** A lab leaves nothing: after it is taken down, when it is given up, and when it does not come up. */
import { existsSync } from "node:fs";
import { readdir } from "node:fs/promises";
import { afterAll, expect, test } from "vitest";
import { labDown } from "../../weave-cli/lab/down.ts";
import { processesOf } from "../../weave-cli/lab/host-process.ts";
import { isAlive } from "../../weave-cli/lab/process.ts";
import { hostsOf, labFolder, readLab } from "../../weave-cli/lab/state.ts";
import { labUp } from "../../weave-cli/lab/up.ts";

const name = `wt${process.pid}`;
const request = { name, hosts: 1, containers: 1, topology: "full", encrypt: true } as const;
afterAll(() => labDown(name).then(() => {}));

async function expectNothingLeft(): Promise<void> {
  expect((await readdir("/run/netns")).filter((netns) => netns.startsWith(`wl-${name}-`))).toEqual([]);
  expect(existsSync(labFolder(name))).toBe(false);
}

test("after down no process, namespace or file of the lab is left", async () => {
  await labUp(request);
  const found = hostsOf(await readLab(name)).flatMap((one) => [
    processesOf(one, "router"),
    processesOf(one, "datapath"),
  ]);
  const all = (await Promise.all(found)).flat();
  expect([all.length > 1, await labDown(name)]).toEqual([true, true]);
  expect(await Promise.all(all.map(isAlive))).not.toContain(true);
  await expectNothingLeft();
});

test.each([50, 200])("a lab that is given up after %i ms leaves nothing", async (afterMs) => {
  await expect(labUp({ ...request, signal: AbortSignal.timeout(afterMs) })).rejects.toMatchObject({
    name: "TimeoutError",
  });
  await expectNothingLeft();
});

test("a lab that does not come up says why, and is taken down again", async () => {
  const failing = labUp({ ...request, launchFlags: ["--mtu=1"] });
  await expect(failing).rejects.toMatchObject({ code: "LAB_NOT_READY", message: expect.stringContaining("mtu") });
  await expectNothingLeft();
});
