/**
 * The behaviour of Kubernetes' API on which the agent's watch client relies. Runs against our own small server and,
 * when `WEAVE_TEST_API_SERVER` has the URL of a Kubernetes API server without authentication, against that server,
 * except for the tests that inject faults.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import type { WeaveError } from "../../../base/error.ts";
import { seededRandom } from "../../../base/random.ts";
import { ApiServer } from "../../../kube/api-server.ts";
import { type CollectionListener, follow } from "../../../kube/collection.ts";
import type { ConfigMap } from "../../../kube/objects.ts";
import { startApiServer, type TestApiServer } from "./api-server.ts";

const real = process.env["WEAVE_TEST_API_SERVER"];
const collection = "/api/v1/namespaces/default/configmaps";
const timeoutMs = 15_000;

let ours: TestApiServer | undefined;
let url: string;
let client: ApiServer;
let made = 0;
let names: string[];
let ending: AbortController;
let following: Promise<void> | undefined;

beforeEach(async () => {
  ours = real === undefined ? await startApiServer() : undefined;
  url = real ?? (ours as TestApiServer).url;
  client = new ApiServer({ url, authority: undefined, token: () => undefined });
  names = [];
  ending = new AbortController();
});

afterEach(async () => {
  ending.abort();
  await following;
  for (const name of names) await write("DELETE", `${collection}/${name}`).catch(() => {});
  await ours?.close();
});

async function write(method: string, path: string, body?: object): Promise<void> {
  const headers = { "content-type": "application/json" };
  const answer = await fetch(url + path, { method, headers, ...(body && { body: JSON.stringify(body) }) });
  if (!answer.ok) throw new Error(`${method} ${path}: ${answer.status} ${await answer.text()}`);
  await answer.arrayBuffer();
}

async function create(data: Record<string, string> = {}): Promise<string> {
  const name = `conformance-${process.pid}-${++made}`;
  await write("POST", collection, { apiVersion: "v1", kind: "ConfigMap", metadata: { name }, data });
  names.push(name);
  return name;
}

/** The listener's state: each ConfigMap's `value`, by name. */
class View implements CollectionListener<ConfigMap> {
  readonly known = new Map<string, string | undefined>();
  lists = 0;
  failures: string[] = [];

  replace(objects: readonly ConfigMap[]): void {
    this.lists++;
    this.known.clear();
    for (const object of objects) this.set(object);
  }

  set({ metadata, data }: ConfigMap): void {
    this.known.set(metadata.name, data?.["value"]);
  }

  remove({ metadata }: ConfigMap): void {
    this.known.delete(metadata.name);
  }
}

function startFollowing(): View {
  const view = new View();
  const surroundings = {
    // A tenth of the time, so that the test does not wait for back-off.
    sleep: (ms: number) => sleep(ms / 10),
    random: seededRandom(1),
    failed: ({ code }: WeaveError) => void view.failures.push(code),
  };
  following = follow(
    client,
    { path: collection, keep: (object: ConfigMap) => object },
    view,
    surroundings,
    ending.signal,
  );
  return view;
}

async function eventually(what: string, holds: () => boolean): Promise<void> {
  for (const deadline = performance.now() + timeoutMs; !holds(); await sleep(10))
    if (performance.now() > deadline) throw new Error(`waited in vain for ${what}`);
}

describe("objects", () => {
  it("a write from an old version is a conflict, and changes nothing", async () => {
    const path = `${collection}/${await create({ value: "1" })}`;
    const old = await client.call<ConfigMap>("GET", path);
    await client.call("PUT", path, { ...old, data: { value: "2" } });
    await expect(client.call("PUT", path, { ...old, data: { value: "3" } })).rejects.toMatchObject({
      code: "KUBE_CONFLICT",
    });
    expect((await client.call<ConfigMap>("GET", path)).data).toEqual({ value: "2" });
  });

  it("what is not there is refused with the server's words", async () => {
    await expect(client.call("GET", `${collection}/unknown`)).rejects.toMatchObject({
      code: "KUBE_REFUSED",
      facts: { status: 404 },
      message: expect.stringContaining("not found") as string,
    });
  });
});

describe("a watch", () => {
  it("tells what is there, what comes, what changes and what goes", async () => {
    const before = await create({ value: "1" });
    const view = startFollowing();
    await eventually("the list", () => view.known.get(before) === "1");
    const after = await create({ value: "2" });
    await eventually("what comes", () => view.known.get(after) === "2");
    await client.call("PATCH", `${collection}/${after}`, { data: { value: "3" } });
    await eventually("the change", () => view.known.get(after) === "3");
    await write("DELETE", `${collection}/${before}`);
    await eventually("the end", () => !view.known.has(before));
    expect(view.lists).toBe(1);
  });
});

describe.runIf(real === undefined)("a watch under faults", () => {
  it("lists more than a page holds, and begins again when the list grew too old between two", async () => {
    for (let at = 0; at < 240; at++) ours!.store.create(collection, { metadata: { name: `many-${at}` } });
    const pages = () => ours!.requests.filter((line) => !line.includes("watch=1")).length;
    ours!.onRequest((line) => line.includes("continue=") && pages() === 2 && ours!.store.compact());
    const view = startFollowing();
    await eventually("the list", () => view.lists === 1);
    expect(view.known.size).toBe(240);
    expect(pages()).toBe(5);
  });

  it("goes on where it was after connections drop, without a list", async () => {
    const view = startFollowing();
    await eventually("the list", () => view.lists === 1);
    for (let at = 0; at < 5; at++) {
      ours!.drop();
      const name = await create({ value: `${at}` });
      await eventually("what came meanwhile", () => view.known.get(name) === `${at}`);
    }
    expect(view.lists).toBe(1);
  });

  it("goes on from the last bookmark, so that what others changed may be forgotten", async () => {
    const view = startFollowing();
    const from = () =>
      ours!.requests.filter((line) => line.includes("watch=1")).map((line) => /resourceVersion=(\d+)/.exec(line)?.[1]);
    await eventually("the watch", () => from().length === 1);
    const others = "/api/v1/namespaces/other/configmaps";
    ours!.store.create(others, { metadata: { name: "one" } });
    ours!.store.compact();
    // By then a bookmark has come: they come five times a second.
    await sleep(1_000);
    ours!.drop();
    await eventually("another watch", () => from().length >= 2);
    expect(Number(from().at(-1))).toBeGreaterThan(Number(from()[0]));
    expect(view.lists).toBe(1);
    expect(view.known.size).toBe(0);
  });
});
