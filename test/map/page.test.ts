/** The map's page in a real browser, used as a person would: clicked, searched, by keyboard, on a phone, without its router. */
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import { openBrowser, type Visit, type VisitOptions, visit } from "./browser.ts";
import { exampleMesh, longName, visitorFlows } from "./example-mesh.ts";
import { exampleProjects, markup } from "./example-projects.ts";
import { type ServedMesh, serveMesh } from "./served-mesh.ts";

let browser: Browser;
let served: ServedMesh;
let size = 4;
let visitors = 0;
let projects = 0;

beforeAll(async () => {
  browser = await openBrowser();
  served = serveMesh(() => {
    const { map, ...rest } = projects > 0 ? exampleProjects(projects) : exampleMesh(size);
    return { ...rest, map: { ...map, flows: [...visitorFlows(visitors), ...map.flows] } };
  });
});
afterAll(async () => {
  await browser?.close();
  served?.end();
});

async function looking(
  options: VisitOptions & { hosts?: number; projects?: number },
  look: (visited: Visit) => Promise<void>,
): Promise<void> {
  [size, visitors, projects] = [options.hosts ?? 4, 0, options.projects ?? 0];
  const visited = await visit(browser, await served.link(), options);
  await inGraph(visited.page, "vps this host").waitFor();
  await look(visited);
  expect(visited.faults).toEqual([]);
  await visited.page.context().close();
}

const inGraph = (page: Page, name: string) => page.getByRole("main").getByRole("link", { name }).first();
const panelOf = (page: Page) => page.getByRole("complementary");

test("a click on a refused connection names the policy", () =>
  looking({}, async ({ page }) => {
    await inGraph(page, "photos to backup, denied").locator("circle").click({ force: true });
    await panelOf(page).getByText("Denied by policy shop/db").waitFor();
    await page.keyboard.press("Escape");
    await panelOf(page).getByRole("link", { name: "proxy → shop-api-1" }).click();
    await panelOf(page).getByText("Allowed by policy shop/web").waitFor();
  }));

test("ids, and the reason of a path, appear on request", () =>
  looking({}, async ({ page }) => {
    await inGraph(page, "office behind NAT").click();
    const ids = page.getByText(/02:00|[\da-f]{13}/).filter({ visible: true });
    await panelOf(page).getByText("via vps").click();
    await panelOf(page).getByText("the direct path is down").waitFor();
    expect(await ids.count()).toBe(0);
    await panelOf(page).getByText("Ids and keys").click();
    expect(await ids.allTextContents()).toEqual(["02:00:00:00:00:02", "02f00f00f00f00f02"]);
  }));

test("a search marks a container and those that it talks to", () =>
  looking({}, async ({ page }) => {
    await page.keyboard.press("/");
    await page.keyboard.type("10.32.0.1");
    const marked = () => page.locator("[data-marked=true] span").allTextContents();
    await expect.poll(marked, { timeout: 100_000 }).toEqual(["proxy", "shop-api-1"]);
  }));

test("the internet is one row, which unfolds into names, and a refused name says how to allow it", () =>
  looking({}, async ({ page }) => {
    const rows = () => page.locator(".card.outside .row span").allTextContents();
    const folded = ["Internet", "external clients", "30 sites", "cache.example.org"];
    expect(await rows()).toEqual(folded);
    await inGraph(page, "30 sites 305 kB").click();
    await inGraph(page, "site0.example.com 10 kB").click();
    await panelOf(page).getByRole("heading", { name: "site0.example.com" }).waitFor();
    expect(await rows()).toContain("14 more");
    await page.keyboard.press("Escape");
    await inGraph(page, "git to cache.example.org, denied").press("Enter");
    await panelOf(page).getByText("run weave flows --denied on the host that runs git").waitFor();
    expect(await rows()).toEqual(folded);
    await page.getByRole("searchbox").fill("site29");
    await inGraph(page, "git to site29.example.com").waitFor();
  }));

/** For the page: where each card, row and wire is. */
const layout = `[
  ...[...document.querySelectorAll(".card, .card .row")].map((box) => JSON.stringify(box.getBoundingClientRect())),
  ...[...document.querySelectorAll(".stroke")].map((wire) => wire.getAttribute("d")),
]`;

test("published ports are drawn without traffic, and 200 visitors move nothing", () =>
  looking({}, async ({ page }) => {
    for (const name of ["external clients to ports of vps", "ports of vps to photos", "grafana :443"])
      await inGraph(page, name).waitFor({ state: "attached" });
    const before = await page.evaluate(layout);
    visitors = 200;
    await inGraph(page, "external clients 2 GB").waitFor();
    expect(await page.evaluate(layout)).toEqual(before);
    await inGraph(page, "443, 8080 published").click();
    await panelOf(page).getByRole("link", { name: "vps:8080 → photos:80 home" }).waitFor();
  }));

/** For the page: the texts that leave their rows, and the cards that another card or a wire touches. */
const flaws = `(() => {
  const boxOf = (element) => element.getBoundingClientRect();
  const cut = [...document.querySelectorAll(".card .row > *")].filter((text) => {
    const [own, row] = [boxOf(text), boxOf(text.parentElement)];
    return own.height > row.height || own.right > row.right || own.right > innerWidth || own.left < 0;
  });
  const drawing = document.querySelector(".drawing");
  const [origin, zoom] = [boxOf(drawing), Number(drawing.style.zoom)];
  const points = [...document.querySelectorAll(".stroke")].flatMap((wire) =>
    Array.from({ length: 50 }, (_, at) => wire.getPointAtLength((wire.getTotalLength() * (at + 0.5)) / 50)),
  ).map(({ x, y }) => ({ x: origin.x + x * zoom, y: origin.y + y * zoom }));
  const cards = [...document.querySelectorAll(".card")];
  const touched = cards.filter((card) => {
    const { left, right, top, bottom } = boxOf(card);
    const corners = cards.filter((other) => other !== card).map(boxOf).map(({ x, y }) => ({ x: x + 9, y }));
    return [...points, ...corners].some(({ x, y }) => x > left + 1 && x < right - 1 && y > top && y < bottom);
  });
  return [...cut, ...touched].map((element) => element.textContent);
})()`;

test.each([
  ["light", { hosts: 3 }],
  ["dark", { hosts: 20, dark: true }],
  ["on a phone", { hosts: 5, isPhone: true, width: 390, height: 800 }],
])("the page is accessible, no name is cut and no wire crosses a host, %s", (_, options) =>
  looking(options, async ({ page, accessibility }) => {
    if (options.hosts > 4) await page.getByRole("main").getByText(longName, { exact: true }).waitFor();
    expect(await page.evaluate(flaws)).toEqual([]);
    expect(await page.evaluate("document.documentElement.scrollWidth <= innerWidth")).toBe(true);
    expect(await accessibility()).toEqual([]);
    await inGraph(page, "home behind NAT").press("Enter");
    await panelOf(page).getByRole("heading", { name: "home" }).waitFor();
    expect(await accessibility(), "with a host's details").toEqual([]);
  }),
);

test("the view by project folds replicas and jobs, unfolds them by keyboard, and survives a reload", () =>
  looking({ projects: 2, isPhone: true, width: 390, height: 800 }, async ({ page, accessibility }) => {
    await page.getByRole("link", { name: "Projects" }).press("Enter");
    const inShop = (name: string) => page.getByRole("group", { name: "shop" }).getByRole("link", { name });
    await inShop("cache unprotected").waitFor();
    await inShop(":5432 denied").waitFor();
    await inShop("service 10.48.0.7 3/4 ready").waitFor();
    await panelOf(page).getByText("mail, on network weave").waitFor();
    await inShop("12 finished").press("Enter");
    await inShop(markup).waitFor();
    await inShop("api ×4").press("Enter");
    await inShop("shop-api-2 office, unhealthy").press("Enter");
    await page.reload();
    await inShop("shop-api-1").waitFor();
    await panelOf(page).getByLabel("Policies").getByText("shop/api").waitFor();
    expect(await accessibility()).toEqual([]);
    expect(await page.evaluate("document.documentElement.scrollWidth <= innerWidth")).toBe(true);
    await inGraph(page, "blog/worker to shop/db, denied, tcp/5432").press("Enter");
    await panelOf(page).getByText("4 containers").waitFor();
  }));

test("with 300 containers, arrows between projects appear on demand, except refused ones", () =>
  looking({ projects: 20, dark: true }, async ({ page }) => {
    await page.getByRole("link", { name: "Projects" }).click();
    const between = () => page.locator("svg > g:not(.inner) title").allTextContents();
    await expect.poll(between, { timeout: 100_000 }).toEqual(["blog/worker to shop/db, denied, tcp/5432"]);
    await page.locator("[data-id='compose:wiki/api']").focus();
    await expect.poll(between, { timeout: 100_000 }).toContain("wiki/api to shop/api, tcp/3000");
  }));

test("a hidden page sends no requests", () =>
  looking({}, async ({ page }) => {
    // With a clock of ours a minute takes no time.
    await page.clock.install();
    await page.reload();
    await inGraph(page, "vps this host").waitFor();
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
    const next = page.waitForRequest(/\/v1\/map\?/);
    await hide(false);
    await next;
  }));

test("without a link there is nothing to see, but how to get one", async () => {
  const { page, faults } = await visit(browser, new URL("/", await served.link()).href);
  await page.getByText("Run weave map on the host for a new link").waitFor();
  expect(await page.getByRole("link", { name: /vps/ }).count()).toBe(0);
  expect(faults).toEqual([]);
});
