/**
 * The map of a real mesh in a real browser, used as an operator would: reads, clicks, breaks the mesh, and sees it on the page.
 */
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { MapLinkView } from "../../api/mesh-map.ts";
import { openBrowser, type Visit, visit } from "../map/browser.ts";
import { meshLab } from "./mesh-lab.ts";

const lab = meshLab({ hosts: 3, encrypt: true, words: ["--flag=--map"] });
let browser: Browser;
let looking: Visit;
let page: Page;

beforeAll(async () => {
  browser = await openBrowser();
  const { url } = JSON.parse(await lab.lab("map", "h1", "--json")) as MapLinkView;
  looking = await visit(browser, url);
  page = looking.page;
});
afterAll(() => browser?.close());

/** Waits for text in one of the page's parts, found by its accessible name. */
const shows = (part: string, text: string | RegExp) =>
  page.getByLabel(part, { exact: true }).getByText(text).first().waitFor();

test("any host's page has the whole mesh: hosts, their containers, and the reason of every path", async () => {
  // Paths without traffic are shown as idle.
  for (const to of ["h2c1", "h3c1"]) lab.start("h1c1", "ping", "-i0.2", lab.address(to));
  await page.getByRole("link", { name: "h2 1 container" }).click();
  await shows("Host", lab.address("h2c1"));
  await shows("Host", "direct, by the sleeve");
  await page.getByRole("complementary").getByRole("link", { name: "h3" }).click();
  await shows("Host", lab.address("h3c1"));
  await page.getByRole("button", { name: "Close" }).click();
});

test("a cut shows as a way over the third host, until it is healed", async () => {
  await lab.lab("cut", "h1", "h2");
  await shows("Hosts", "h1 – h2: over h3");
  await lab.lab("heal", "h1", "h2");
  await page.getByText("h1 – h2: over h3").waitFor({ state: "detached" });
});

test("lost packets show, and a router that is away", async () => {
  await lab.lab("loss", "h1", "h3", "40%");
  await shows("Hosts", /h1 – h3: \d+ % lost/);
  await lab.lab("loss", "h1", "h3", "0");
  await lab.lab("kill", "h2");
  await shows("Hosts", "h2: its router is away, its containers still answer");
  await lab.lab("start", "h2");
});

test("a page whose router dies says so, and goes on with the next one", async () => {
  await lab.lab("kill", "h1");
  await page.getByText("The router does not answer").waitFor();
  await lab.lab("start", "h1");
  await page.getByText("The router does not answer").waitFor({ state: "detached" });
  await shows("Hosts", "this host");
  expect(looking.faults).toEqual([]);
});

test("members, invitations and an ejection show, and no token does", async () => {
  const row = (name: RegExp) => page.getByRole("row", { name }).waitFor();
  const { id, token } = await lab.json<{ id: string; token: string }>("h1", "invite");
  const answer = page.waitForResponse(/\/v1\/members$/);
  await page.getByRole("link", { name: "Members" }).click();
  await row(/^h1 .* admin appointed by the recovery phrase/);
  await row(/^h3 .* admitted by h1/);
  await row(new RegExp(`^${id} one host h1`));
  expect(await (await answer).text()).not.toContain(token);
  await lab.ok("h1", "weave", "eject", "h3");
  await row(/^h3 .* ejected by h1/);
  await page.getByRole("link", { name: "Events" }).click();
  await page
    .getByRole("listitem")
    .filter({ hasText: /host-ejected.*nickname h3/ })
    .waitFor();
  expect(looking.faults).toEqual([]);
});
