/**
 * The map of a real mesh in a real browser, used as an operator would: reads, clicks, breaks the mesh, and sees it on the page.
 */

import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { MapLinkView } from "../../../api/mesh-map.ts";
import { labKill } from "../../../weave-cli/lab/power.ts";
import { openBrowser, type Visit, visit } from "../../map/browser.ts";
import { internetOf, sendVisitors } from "../../map/visitors.ts";
import { networkPolicy, selecting, soon } from "../support/container-lab.ts";
import { meshLab } from "../support/mesh-lab.ts";
import { addressServer } from "../support/topologies/site.ts";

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

const inGraph = (name: string | RegExp) => page.getByRole("main").getByRole("link", { name }).first();

test("the graph has every host with its containers, their traffic and network, its paths and routes", async () => {
  // Paths without traffic are shown as idle.
  for (const to of ["h2c1", "h3c1"]) lab.start("h1c1", "ping", "-i0.2", lab.address(to));
  const h3 = lab.client("h3");
  await h3.call("POST /v1/networks", { name: "shop" });
  const container = lab.containers().find(({ name }) => name === "h3c1")?.netns ?? "";
  await lab.ok("h3", "weave", "attach", "--network", "shop", container);
  await h3.call("PUT /v1/routes", { network: "192.168.77.0/24", twoWay: false });
  for (const row of [
    "h2 behind NAT",
    /^h3c1 shop [\d.]+ k?B$/,
    /^h2 direct, [\d.]+ ms$/,
    "192.168.77.0/24 unapproved",
    "h1c1 to h2c1",
  ])
    await inGraph(row).waitFor();
  await inGraph(/^h2c1 [\d.]+ k?B$/).click();
  await shows("Details", lab.address("h2c1"));
  await page.getByRole("link", { name: "Close" }).click();
});

test("a published port shows, and its 200 visitors add no row and no wire", async () => {
  await using internet = await internetOf(lab, ["h1"]);
  await lab.start("h2c1", process.execPath, "-e", addressServer, "80").printed("listening");
  await lab.ok("h1", "sh", "-ec", "weave publish approve h1 h2c1 80; weave publish add h2c1 8080:80");
  await inGraph("8080 published").waitFor();
  await inGraph("ports of h1 to h2c1").waitFor({ state: "attached" });
  const drawn = async () => [
    await page.locator(".card.outside .row span").allTextContents(),
    await page.locator(".wire title", { hasNotText: "h1c1" }).allTextContents(),
  ];
  const before = await drawn();
  await soon(() => sendVisitors(internet, 8_080, 1).then(() => true)).toBe(true);
  await sendVisitors(internet, 8_080, 200);
  await inGraph(/^external clients \d{2,3} kB$/).waitFor();
  expect(await drawn()).toEqual(before);
});

test("a connection between two other hosts that a policy refuses shows, and a click names the policy", async () => {
  const policy = networkPolicy("default/only-h1", {
    podSelector: {},
    ingress: [{ from: [selecting("h1", "weave.host")] }],
  });
  await lab.client("h1").call("POST /v1/policy/objects", { manifests: [policy] });
  await lab.settled();
  expect((await lab.exec("h2c1", "ping", "-c1", "-w1", lab.address("h3c1"))).status).not.toBe(0);
  await inGraph("h2c1 to h3c1, denied").press("Enter");
  await shows("Details", "Denied by policy default/only-h1");
  await page.keyboard.press("Escape");
});

test("a container is marked as unprotected exactly while an unrelated one can reach it", async () => {
  const canPing = async () => (await lab.exec("h2c1", "ping", "-c1", "-w1", lab.address("h3c1"))).status === 0;
  await page.getByRole("link", { name: "Projects" }).click();
  await inGraph(/^h3c1 h3 /).waitFor();
  const policy = networkPolicy("default/all", { podSelector: {}, ingress: [{ from: [{ namespaceSelector: {} }] }] });
  await lab.client("h1").call("POST /v1/policy/objects", { manifests: [policy] });
  await lab.settled();
  expect(await canPing()).toBe(true);
  await inGraph(/^h3c1 unprotected/).press("Enter");
  await shows("Policies", "default/all");
  // `weave trace` reads the map too, and must not pay for the marks.
  expect(JSON.stringify(await lab.client("h1").call("GET /v1/map"))).not.toContain('"protection"');
  await page.getByRole("link", { name: "Hosts" }).click();
});

test("a cut shows as a way over the third host, until it is healed", async () => {
  await lab.lab("cut", "h1", "h2");
  await shows("Graph", "via h3");
  await lab.lab("heal", "h1", "h2");
  await page.getByText("via h3").first().waitFor({ state: "detached" });
});

test("lost packets show, and a router that is away", async () => {
  await lab.lab("loss", "h1", "h3", "40%");
  await shows("Warnings", /h1 – h3: \d+ % lost/);
  await lab.lab("loss", "h1", "h3", "0");
  await lab.lab("kill", "h2");
  await shows("Down", /^h2, since .* its containers are still reachable/);
  await lab.lab("start", "h2");
});

test("a page whose router dies says so, and goes on with the next one", async () => {
  await lab.lab("kill", "h1");
  await page.getByText("The router has not responded").waitFor();
  await lab.lab("start", "h1");
  await page.getByText("The router has not responded").waitFor({ state: "detached" });
  await shows("Graph", "this host");
  expect(looking.faults).toEqual([]);
});

test("a host without power keeps its containers, and is down since then", async () => {
  await labKill(lab.name, "h3", "host");
  await inGraph(/^down since \d/).waitFor();
  await inGraph(/^h3c1 shop$/).waitFor();
});
