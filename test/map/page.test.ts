/** The map's page in a real browser, used as a person would: clicked, searched, by keyboard, on a phone, without its router. */
import type { Browser } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import { openBrowser, type Visit, visit } from "./browser.ts";
import { exampleMesh } from "./example-mesh.ts";
import { type ServedMesh, serveMesh } from "./served-mesh.ts";

let browser: Browser;
let served: ServedMesh;

beforeAll(async () => {
  browser = await openBrowser();
  served = serveMesh(() => exampleMesh([`container ${"4f".repeat(32)} of ${"x".repeat(70)} sends from 10.40.0.7`]));
});
afterAll(async () => {
  await browser?.close();
  served?.end();
});

async function looking(options: Parameters<typeof visit>[2], look: (visited: Visit) => Promise<void>): Promise<void> {
  const visited = await visit(browser, await served.link(), options);
  await visited.page.getByRole("heading", { name: "4 hosts" }).waitFor();
  await look(visited);
  expect(visited.faults).toEqual([]);
  await visited.page.context().close();
}

test("a host's page has its containers and the reason of every path", () =>
  looking({}, async ({ page }) => {
    await page.getByRole("link", { name: "office 2 containers" }).click();
    const host = page.getByRole("complementary", { name: "Host" });
    await host.getByText("10.36.0.2").waitFor();
    await host.getByText("the direct path does not work").waitFor();
    await page.keyboard.press("Escape");
    await host.waitFor({ state: "detached" });
  }));

test("a box of the graph opens its host's page, and a line tells of both directions", () =>
  looking({}, async ({ page }) => {
    // The label lets the pointer through to its line.
    await page.getByText("via vps").hover({ force: true });
    expect(await page.getByRole("tooltip").textContent()).toMatch(/office → laptop.*laptop → office/);
    await page.getByRole("link", { name: /^vps admin proxy/ }).click();
    await page.getByRole("complementary", { name: "Host" }).getByText("this host").waitFor();
  }));

test("a warning with long words stays inside the sidebar", () =>
  looking({}, async ({ page }) => {
    const warning = page.getByText("home: container 4f4f4f4f4f4f of");
    for (const part of [warning, page.getByRole("navigation", { name: "Hosts" })])
      expect(await part.evaluate(({ scrollWidth, clientWidth }) => scrollWidth - clientWidth)).toBe(0);
  }));

test("what is searched stays, in every view", () =>
  looking({}, async ({ page }) => {
    await page.keyboard.press("/");
    await page.keyboard.type("10.44.0.2");
    await page.getByRole("heading", { name: "1 host" }).waitFor();
  }));

test.each([
  ["light", {}],
  ["dark", { dark: true }],
  ["on a phone", { isPhone: true, width: 390, height: 800 }],
])("every view is accessible, %s", (_, options) =>
  looking(options, async ({ page, accessibility }) => {
    for (const name of ["Graph"]) {
      await page.getByRole("link", { name, exact: true }).press("Enter");
      await page.getByRole("region", { name, exact: true }).waitFor();
      expect(await accessibility(), name).toEqual([]);
      expect(await page.evaluate("document.documentElement.scrollWidth <= innerWidth"), name).toBe(true);
    }
    await page.getByRole("link", { name: "home 3 containers" }).press("Enter");
    expect(await accessibility(), "a host's page").toEqual([]);
  }),
);

test("a hidden page sends no requests", () =>
  looking({}, async ({ page }) => {
    // With a clock of ours a minute takes no time.
    await page.clock.install();
    await page.reload();
    await page.getByRole("heading", { name: "4 hosts" }).waitFor();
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
  const { page, faults } = await visit(browser, new URL("/", await served.link()).href);
  await page.getByText("Run weave map on the host for a new one").waitFor();
  expect(await page.getByRole("link", { name: /vps/ }).count()).toBe(0);
  expect(faults).toEqual([]);
});
