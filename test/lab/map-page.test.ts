/**
 * The map of a real mesh in a real browser, used as an operator would: reads, clicks, breaks the mesh, and sees it on the page.
 */
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { MapLinkView } from "../../api/mesh-map.ts";
import { openBrowser, type Visit, visit } from "../map/browser.ts";
import { meshLab } from "./mesh-lab.ts";

const lab = meshLab({ hosts: 3, words: ["--nat=h2=port-restricted"] });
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
  await shows("Host", "encrypted, direct");
  await page.getByRole("complementary").getByRole("link", { name: "h3" }).click();
  await shows("Host", lab.address("h3c1"));
  await page.getByRole("button", { name: "Close" }).click();
});

test("the graph has the admin, the NAT, a separate network and a route; flows of other hosts show", async () => {
  const card = (name: RegExp) => page.getByRole("region", { name: "Graph" }).getByRole("link", { name }).waitFor();
  await lab.ok("h2c1", "ping", "-c1", "-w10", lab.address("h3c1"));
  await lab.ok("h2", "ping", "-c1", "-w10", lab.address("h3c1"));
  const h3 = lab.client("h3");
  await h3.call("POST /v1/networks", { name: "shop" });
  const container = lab.containers().find(({ name }) => name === "h3c1")?.netns ?? "";
  await lab.ok("h3", "weave", "attach", "--network", "shop", container);
  await h3.call("PUT /v1/routes", { network: "192.168.77.0/24", twoWay: false });
  await card(/^h1 admin (?!behind)/);
  await card(/^h2 behind NAT/);
  await card(/^h3 (?!admin|behind).* shop .* route, unapproved 192.168.77.0\/24$/);
});

test("a cut shows as a way over the third host, until it is healed", async () => {
  await lab.lab("cut", "h1", "h2");
  await shows("Graph", "via h3");
  await lab.lab("heal", "h1", "h2");
  await page.getByText("via h3").waitFor({ state: "detached" });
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
