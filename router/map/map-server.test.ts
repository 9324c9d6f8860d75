/** The map's server over real connections: access, its duration, and refused requests. */
import { mkdtempSync, rmSync, statSync, writeFileSync } from "node:fs";
import { request } from "node:http";
import { tmpdir } from "node:os";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import type { Handlers } from "../../api/routes.ts";
import { isAskedByAddress } from "../../api/server/loopback.ts";
import { testVariants } from "../../base/testing/variants.ts";
import { MapAccess, mapKeyIn } from "./map-access.ts";
import { MapServer } from "./map-server.ts";

const handlers = {
  "GET /v1/map": () => ({ self: "n" }),
  "GET /v1/report": () => ({}),
  "POST /v1/stop": () => ({ done: true }),
} as unknown as Handlers;

interface Answer {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  readonly text: string;
}

describe("the map's server", () => {
  let directory = "";
  let server: MapServer;
  let address: URL;
  const start = async () => {
    const options = { port: 0, self: "02:00:00:00:00:01", keyFile: `${directory}/map.key` };
    server = new MapServer(options, handlers, (error) => {
      throw error;
    });
    address = new URL((await server.link()).url);
  };
  beforeEach(async () => {
    directory = mkdtempSync(`${tmpdir()}/weave-map-`);
    await start();
  });
  afterEach(() => {
    server.close();
    rmSync(directory, { recursive: true });
  });

  function ask(path: string, headers: Readonly<Record<string, string>> = {}, method = "GET"): Promise<Answer> {
    return new Promise((resolve, reject) => {
      const sent = request({ host: "127.0.0.1", port: address.port, path, method, headers }, (response) => {
        let text = "";
        response.setEncoding("utf8").on("data", (chunk: string) => {
          text += chunk;
        });
        response.on("end", () => resolve({ status: response.statusCode ?? 0, headers: response.headers, text }));
      });
      sent.on("error", reject);
      sent.end();
    });
  }
  const exchange = (url: string) =>
    ask("/session", { authorization: `Bearer ${new URL(url).hash.slice("#link=".length)}` });
  const sessionOf = ({ headers, text }: Answer) => ({
    cookie: String(headers["set-cookie"]).split(";")[0] ?? "",
    authorization: `Bearer ${text}`,
  });

  test("a link opens the map once; without a link there is no access", async () => {
    expect((await ask("/v1/map")).status).toBe(401);
    const { url } = await server.link();
    const opened = await exchange(url);
    expect(String(opened.headers["set-cookie"])).toMatch(/HttpOnly; SameSite=Strict$/);
    expect(JSON.parse((await ask("/v1/map", sessionOf(opened))).text)).toMatchObject({ self: "n" });
    expect((await exchange(url)).status).toBe(401);
    // The same browser sends this cookie to servers on other ports.
    expect((await ask("/v1/map", { cookie: sessionOf(opened).cookie })).status).toBe(401);
  });

  testVariants(
    "a request with both secrets of a session is answered",
    async ({ cookie, word, host }: { cookie: string; word: string; host: string }) => {
      const session = sessionOf(await exchange((await server.link()).url));
      const [name, value] = session.cookie.split("=") as [string, string];
      const parts = {
        NAME: name,
        END: value.split(".")[0],
        PROOF: value.split(".")[1],
        WORD: session.authorization.slice(7),
      };
      const filled = (text: string) =>
        text.replace(/NAME|END|PROOF|WORD/g, (part) => parts[part as keyof typeof parts] ?? "");
      return (await ask("/v1/map", { host, cookie: filled(cookie), authorization: `Bearer ${filled(word)}` })).status;
    },
    { cookie: "NAME=END.PROOF", word: "WORD", host: "127.0.0.1:1" },
    200,
    [
      ["cookie", "other=1; NAME=END.PROOF", 200],
      ["cookie", "other=END.PROOF", 401],
      ["cookie", "NAME=END0.PROOF", 401],
      ["cookie", "NAME=END.WORD", 401],
      ["cookie", "NAME=END.", 401],
      // A server on another port gets the cookie.
      ["word", "PROOF", 401],
      ["word", "WORDx", 401],
      ["host", "localhost:1", 200],
      ["host", "[::1]:1", 200],
      ["host", "localhost.example:1", 421],
    ],
  );

  test("a session outlives the router, but not its key, which only root reads", async () => {
    const session = sessionOf(await exchange((await server.link()).url));
    expect(statSync(`${directory}/map.key`).mode & 0o777).toBe(0o600);
    server.close();
    await start();
    expect((await ask("/v1/map", session)).status).toBe(200);
    server.close();
    rmSync(`${directory}/map.key`);
    await start();
    expect((await ask("/v1/map", session)).status).toBe(401);
  });

  test("a key file that a crash has cut short is replaced", () => {
    writeFileSync(`${directory}/short.key`, "");
    expect(mapKeyIn(`${directory}/short.key`)).toHaveLength(32);
  });

  test("answers GET of what the page needs, and nothing else", async () => {
    const session = sessionOf(await exchange((await server.link()).url));
    expect((await ask("/v1/report", session)).status).toBe(404);
    expect((await ask("/v1/stop", session, "POST")).status).toBe(405);
    for (const path of ["/../package.json", "/assets/../index.html", "/assets/%2e%2e%2findex.html"])
      expect((await ask(path)).status).toBe(404);
  });

  test("a name that was made to lead here gets nothing", async () => {
    expect((await ask("/", { host: "evil.example:6785" })).status).toBe(421);
    expect((await exchangeAs("evil.example")).status).toBe(421);
  });
  const exchangeAs = (host: string) =>
    ask("/session", { host, authorization: `Bearer ${address.hash.slice("#link=".length)}` });

  test("a page may load and run nothing but its own files", async () => {
    const { headers } = await ask("/");
    expect(headers["content-security-policy"]).toMatch(/^default-src 'none'; script-src 'self';/);
    expect(headers["content-security-policy"]).not.toContain("unsafe");
  });

  const atSamePort = (keyFile: string) =>
    new MapServer({ port: Number(address.port), self: "n", keyFile: `${directory}/${keyFile}` }, handlers, () => {});

  test("if the port is taken, the link names another one", async () => {
    const second = atSamePort("map.key");
    const url = new URL((await second.link()).url);
    expect(url.port).not.toBe(address.port);
    expect((await fetch(url)).status).toBe(200);
    second.close();
  });

  test("the port is closed before the first link, and after the last session", async () => {
    server.close();
    server = atSamePort("new.key");
    await server.resume();
    await expect(ask("/v1/map")).rejects.toThrow(/ECONNREFUSED/);
    vi.useFakeTimers({ toFake: ["setTimeout"] });
    await server.link();
    vi.advanceTimersByTime(12 * 3_600_000);
    expect((await ask("/v1/map", { connection: "close" })).status).toBe(401);
    vi.advanceTimersByTime(3_600_000);
    vi.useRealTimers();
    await expect(ask("/v1/map")).rejects.toThrow(/ECONNREFUSED/);
  });
});

test("links expire after five minutes, sessions after twelve hours, and forged ones are refused", () => {
  let now = 1_000;
  const access = new MapAccess(new Uint8Array(32), () => now);
  const [soon, late] = [access.newLink(), access.newLink()];
  const session = access.exchange(soon) ?? { cookie: "", word: "" };
  expect(access.admits(session)).toBe(true);
  now += 300_001;
  expect(access.exchange(late)).toBeUndefined();
  const [end = "", proof = ""] = session.cookie.split(".");
  expect(access.admits({ ...session, cookie: `${Number(end) + 1}.${proof}` })).toBe(false);
  expect(new MapAccess(new Uint8Array(32).fill(1), () => now).admits(session)).toBe(false);
  now += 12 * 3_600_000;
  expect(access.admits(session)).toBe(false);
});

test("a request without the header Host cannot come from a web page", () => {
  expect([undefined, "example.com"].map(isAskedByAddress)).toEqual([true, false]);
});
