/** The map's page in a real browser, used as a person would: clicked, searched, by keyboard, on a phone, without its router. */
import type { Browser } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import { openBrowser, type Visit, visit } from "./browser.ts";
import { type ServedMesh, serveGenerated } from "./served-mesh.ts";

let browser: Browser;
let served: ServedMesh;

beforeAll(async () => {
  [browser, served] = await Promise.all([openBrowser(), serveGenerated({ hosts: 5, containersEach: 3 })]);
});
afterAll(async () => {
  await browser?.close();
  served?.end();
});

async function looking(options: Parameters<typeof visit>[2], look: (visited: Visit) => Promise<void>): Promise<void> {
  const visited = await visit(browser, served.link(), options);
  await visited.page.getByRole("heading", { name: "5 hosts" }).waitFor();
  await look(visited);
  expect(visited.faults).toEqual([]);
  await visited.page.context().close();
}

test("a host's page has its containers and the reason of every path", () =>
  looking({}, async ({ page }) => {
    await page.getByRole("link", { name: "par-1 3 containers" }).click();
    const host = page.getByRole("complementary", { name: "Host" });
    await host.getByText("10.32.32.1").waitFor();
    await host.getByText("the direct path has not answered for 40 s").waitFor();
    await page.keyboard.press("Escape");
    await host.waitFor({ state: "detached" });
  }));

test("a box of the graph opens its host's page, and a line tells of both directions", () =>
  looking({}, async ({ page }) => {
    const board = await page.locator(".board").boundingBox();
    if (board === null) throw new Error("there is no graph");
    const at = (right: number, down: number) => [board.x + right * board.width, board.y + down * board.height] as const;
    // Five hosts form a circle that begins at the top, as soon as they are drawn.
    const host = page.getByRole("complementary", { name: "Host" });
    const opened = async () => {
      await page.mouse.click(...at(0.5, 0.22));
      return host.isVisible();
    };
    await expect.poll(opened, { timeout: 10_000 }).toBe(true);
    await host.getByText("this host").waitFor();
    await page.keyboard.press("Escape");
    // From the second to the last.
    const told = async () => {
      await page.mouse.move(...at(0.5, 0.4));
      await page.mouse.move(...at(0.5, 0.447));
      return page.getByRole("tooltip").allTextContents();
    };
    await expect.poll(told, { timeout: 10_000 }).toEqual([expect.stringMatching(/par-1 → dub-1.*dub-1 → par-1/)]);
  }));

test("what is searched stays, in every view", () =>
  looking({}, async ({ page }) => {
    await page.keyboard.press("/");
    await page.keyboard.type("10.32.48.2");
    await page.getByRole("heading", { name: "1 host" }).waitFor();
    await page.getByRole("link", { name: "Flows" }).click();
    await page.getByRole("cell", { name: "queue-3 10.32.48.2" }).first().waitFor();
    expect(await page.getByRole("row").count()).toBe(2);
  }));

test.each([
  ["light", {}],
  ["dark", { dark: true }],
  ["on a phone", { isPhone: true, width: 390, height: 800 }],
])("every view is accessible, %s", (_, options) =>
  looking(options, async ({ page, accessibility }) => {
    for (const name of ["Matrix", "Members", "Addresses", "Flows", "Events", "Graph"]) {
      await page.getByRole("link", { name, exact: true }).press("Enter");
      await page.getByRole("region", { name, exact: true }).waitFor();
      expect(await accessibility(), name).toEqual([]);
      expect(await page.evaluate("document.documentElement.scrollWidth <= innerWidth"), name).toBe(true);
    }
    await page.getByRole("link", { name: "mad-1 3 containers" }).press("Enter");
    expect(await accessibility(), "a host's page").toEqual([]);
  }),
);

test("the slider goes back in time", () =>
  looking({}, async ({ page }) => {
    await page.getByRole("link", { name: "Events" }).click();
    const countOf = async () => Number(/: (\d+) events/.exec((await page.locator(".scrub").textContent()) ?? "")?.[1]);
    const all = await countOf();
    // Two minutes: the first one may have begun just now, with no events yet.
    for (let minute = 0; minute < 2; minute++) await page.getByRole("slider").press("ArrowLeft");
    await page.getByText(/^Until \d\d:\d\d/).waitFor();
    expect(await countOf()).toBeLessThan(all);
  }));

test("a hidden page sends no requests", () =>
  looking({}, async ({ page }) => {
    // With a clock of ours a minute takes no time.
    await page.clock.install();
    await page.reload();
    await page.getByRole("heading", { name: "5 hosts" }).waitFor();
    const hide = (hidden: boolean) =>
      page.evaluate(`Object.defineProperty(document, "hidden", { value: ${hidden}, configurable: true });
        document.dispatchEvent(new Event("visibilitychange"));`);
    await hide(true);
    let asked = 0;
    page.on("request", () => {
      asked += 1;
    });
    await page.clock.runFor(60_000);
    expect(asked).toBe(0);
    const next = page.waitForRequest(/\/v1\/map$/);
    await hide(false);
    await next;
  }));

test("without a link there is nothing to see, but how to get one", async () => {
  const { page, faults } = await visit(browser, new URL("/", served.link()).href);
  await page.getByText("Run weave map on the host for a new one").waitFor();
  expect(await page.getByRole("link", { name: /ams/ }).count()).toBe(0);
  expect(faults).toEqual([]);
});
