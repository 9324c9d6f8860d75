/**
 * The map of meshes that no machine can bring up, in a real browser: generated data behind the router's own server. Only with
 * WEAVE_TEST_FULL=1, and alone, since frames are measured.
 */
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { openBrowser, visit } from "../map/browser.ts";
import { generatedMesh } from "../map/generated-mesh.ts";
import { serveMesh } from "../map/served-mesh.ts";

const frameMsMax = 50;
const heapBytesMax = 300e6;

/** For the page, whose names ours do not have: when each frame was drawn, in milliseconds. */
const noteFrames = `frames = []; requestAnimationFrame(function note(time) {
  frames.push(time);
  requestAnimationFrame(note);
})`;

describe.runIf(process.env["WEAVE_TEST_FULL"] === "1")("the map of a large mesh", () => {
  let browser: Browser;
  beforeAll(async () => {
    browser = await openBrowser();
  });
  afterAll(() => browser?.close());

  test("moves smoothly with 300 hosts, and takes little memory", async () => {
    const server = serveMesh(() => generatedMesh({ hosts: 300, containersEach: 8 }));
    const { page, faults } = await visit(browser, await server.link());
    await page.getByRole("heading", { name: "300 hosts" }).waitFor();
    const graph = page.getByRole("region", { name: "Graph" });
    const { x, y, width, height } = (await graph.boundingBox()) ?? { x: 0, y: 0, width: 0, height: 0 };
    const [left, top] = [x + width / 3, y + height / 3];
    await page.getByRole("button", { name: "Zoom in" }).dblclick();
    await page.evaluate(noteFrames);
    // For some answers of the router.
    for (let round = 0; round < 12; round++) {
      await page.mouse.move(left, top);
      await page.mouse.move(left + 150, top + 80, { steps: 25 });
      await page.mouse.move(left, top, { steps: 25 });
      await page.mouse.wheel(0, round % 2 === 0 ? -120 : 120);
    }
    const times = await page.evaluate<readonly number[]>("frames");
    const frames = times
      .slice(1)
      .map((time, index) => time - (times[index] as number))
      .toSorted((one, other) => one - other);
    expect(frames.length).toBeGreaterThan(100);
    expect(frames[Math.floor(frames.length * 0.95)]).toBeLessThan(frameMsMax);
    expect(await heapOf(page)).toBeLessThan(heapBytesMax);
    expect(faults).toEqual([]);
    server.end();
  });
});

/** The size of the page's JavaScript heap, in bytes. */
async function heapOf(page: Page): Promise<number> {
  const { usedSize } = await (await page.context().newCDPSession(page)).send("Runtime.getHeapUsage");
  return usedSize;
}
