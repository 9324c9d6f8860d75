/** The API over a real socket: requests are parsed by the schemas, errors are problems, and events arrive. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, statSync } from "node:fs";
import { type IncomingMessage, request, type Server } from "node:http";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { WeaveClient, watchEvents } from "../client.ts";
import { apiError, isProblem } from "../error.ts";
import { openApi } from "../generate-openapi.ts";
import type { EventView } from "../mesh-map.ts";
import { type Handlers, routes } from "../routes.ts";
import { createApiServer, listenOn } from "./http.ts";

const listeners = new Set<(event: EventView) => void>();
/** Answers with the request as the handler got it. */
const echo = (parsed: unknown) => parsed ?? {};
const handlers = {
  ...Object.fromEntries(Object.keys(routes).map((name) => [name, echo])),
  "GET /v1/events": () => (take) => {
    listeners.add(take);
    return () => listeners.delete(take);
  },
  "POST /v1/stop": () => Promise.reject(apiError("API_ROUTER_ENDING", "the router is shutting down")),
} satisfies Partial<Handlers>;

const directory = mkdtempSync(`${tmpdir()}/weave-http-`);
const socket = `${directory}/weave.sock`;
let server: Server;
const client = new WeaveClient({ socket });

beforeAll(async () => {
  server = createApiServer(handlers, () => {});
  await listenOn(server, socket);
});
afterAll(() => {
  server.close();
  rmSync(directory, { recursive: true });
});

function ask(method: string, path: string, body?: string): Promise<{ status: number; type: string; value: unknown }> {
  return new Promise((resolve, reject) => {
    const sent = request({ socketPath: socket, method, path, agent: false }, (response) => {
      let text = "";
      response.on("data", (chunk: Buffer) => (text += chunk.toString()));
      response.on("end", () =>
        resolve({
          status: response.statusCode ?? 0,
          type: response.headers["content-type"] ?? "",
          value: JSON.parse(text),
        }),
      );
    });
    sent.on("error", reject);
    sent.end(body);
  });
}

test("the server ends each connection with its answer, so that no request meets the end of an idle one", async () => {
  const connection = connect(socket);
  connection.write("GET /v1/status HTTP/1.1\r\nHost: weave\r\n\r\n");
  expect((await connection.toArray()).join("")).toMatch(/^HTTP\/1.1 200 .*\r\nconnection: close\r\n/s);
});

test.each([
  ["/v1/connect", "the body is larger than 65536 bytes"],
  ["/v1/none", "no such endpoint: /v1/none"],
])("a client that sends a large body to %s before it reads gets the error", async (path, message) => {
  const [connection, body] = [connect(socket), " ".repeat(4_000_000)];
  await new Promise((resolve, reject) => {
    connection.on("error", reject);
    connection.write(`POST ${path} HTTP/1.1\r\nHost: weave\r\nContent-Length: ${body.length}\r\n\r\n${body}`, resolve);
  });
  expect((await connection.toArray()).join("")).toContain(message);
});

test("a malformed body ends the connection, and with it the handler", async () => {
  const connection = connect(socket);
  connection.write("POST /v1/connect HTTP/1.1\r\nHost: weave\r\nTransfer-Encoding: chunked\r\n\r\n???");
  expect((await connection.toArray()).join("")).toBe("");
});

test.each([
  ["a long URL", `GET /v1/status?${"x".repeat(4_000_000)}`, "the URL and headers are larger than 1048576 bytes"],
  ["no HTTP", "?".repeat(4_000_000), "the request is not valid HTTP"],
])("a client that sends %s before it reads gets the error", async (_, line, message) => {
  const connection = connect(socket);
  await new Promise((resolve, reject) => {
    connection.on("error", reject);
    connection.write(`${line} HTTP/1.1\r\nHost: weave\r\n\r\n`, (error) =>
      error ? reject(error) : resolve(undefined),
    );
  });
  const [head, body = ""] = (await connection.toArray()).join("").split("\r\n\r\n");
  expect(head).toContain("application/problem+json");
  expect(JSON.parse(body)).toMatchObject({ status: 400, detail: expect.stringContaining(message) });
});

test("openapi.yaml is as routes.ts has the API", () => {
  const file = readFileSync(new URL("../openapi.yaml", import.meta.url), "utf8");
  expect(file, "run: node api/generate-openapi.ts").toBe(openApi());
});

test("events arrive, until the caller hangs up", async () => {
  const stop = new AbortController();
  const response = await new Promise<IncomingMessage>((resolve) => {
    request({ socketPath: socket, path: "/v1/events", signal: stop.signal, agent: false }, resolve)
      .on("error", () => {})
      .end();
  });
  const texts = (response as AsyncIterable<Buffer>)[Symbol.asyncIterator]();
  expect((await texts.next()).value?.toString()).toBe(":\n\n");
  const event = { time: 1, level: "info", name: "connection-up", facts: { peer: "h2" } } as const;
  for (const take of listeners) take(event);
  const [name, data = ""] = (await texts.next()).value?.toString().split("\n") ?? [];
  expect([name, JSON.parse(data.slice(6))]).toEqual(["event: connection-up", event]);
  response.on("error", () => {});
  stop.abort();
  await expect.poll(() => listeners.size).toBe(0);
});

test("no text of another host breaks the line of an event", async () => {
  vi.stubEnv("WEAVE_RUN_DIR", directory);
  const taken: EventView[] = [];
  const watching = watchEvents((one) => taken.push(one));
  vi.unstubAllEnvs();
  await expect.poll(() => listeners.size).toBe(1);
  const event = { time: 1, level: "warn", name: "refused", facts: { theirs: "a\nb\rc\u2028d\u2029e\u0085f" } } as const;
  for (const take of listeners) take(event);
  await expect.poll(() => taken).toEqual([event]);
  server.closeAllConnections();
  await watching;
});

describe("a request", () => {
  test("has its query's texts as the schema wants them", async () => {
    const asked = { from: "n/a b&c", to: "10.32.0.1" };
    expect(await client.call("GET /v1/policy/ends", asked)).toEqual(asked);
    expect(await client.call("GET /v1/settled", { timeoutMs: 80 })).toEqual({ timeoutMs: 80 });
    expect(await client.call("GET /v1/settled", {})).toEqual({ timeoutMs: 10_000 });
    const addresses = ["10.32.0.9", "10.32.0.8"];
    expect(await client.call("DELETE /v1/names", { addresses })).toEqual({ addresses });
  });

  test("may have a parameter of the greatest length in any script, and a longer one gets a problem", async () => {
    const explain = (length: number) => ask("GET", `/v1/ipam/explain?about=${encodeURIComponent("☃".repeat(length))}`);
    expect((await explain(4_096)).status).toBe(200);
    expect(await explain(4_097)).toMatchObject({ status: 400, type: "application/problem+json" });
  });

  test("has the path's parameters, the body's known fields, and defaults", async () => {
    const { value } = await ask("POST", "/v1/containers", '{"container":"c","other":1,"__proto__":{"mtu":600}}');
    expect(value).toEqual({ container: "c", addresses: [] });
    const owner = { container: "a/b", interface: "eth0" };
    const parsed = await client.call("DELETE /v1/addresses/{container}/{interface}", {
      ...owner,
      address: "10.32.0.9",
    });
    expect(parsed).toEqual({ ...owner, address: 0x0a200009 });
  });

  test.each([
    ["GET", "/", undefined, 404, "no such endpoint: /; see api/openapi.yaml for the API"],
    ["GET", "/v2/status", undefined, 404, "no such endpoint: /v2/status; see api/openapi.yaml for the API"],
    ["GET", "/v1/containers/%ff", undefined, 404, /^no such endpoint/],
    ["PATCH", "/v1/status", undefined, 405, "/v1/status does not support PATCH, only GET"],
    ["GET", "/v1/trace", undefined, 400, "to is missing"],
    ["GET", "/v1/ipam/explain?about=", undefined, 400, 'about must be a string of 1 to 4096 characters, not ""'],
    ["GET", "/v1/settled?timeoutMs=-1", undefined, 400, /^timeoutMs must be a whole number from 0 to \d+, not -1$/],
    ["GET", "/v1/settled?timeoutMs=x", undefined, 400, /^timeoutMs must be a whole number from 0 to \d+, not "x"$/],
    ["PUT", "/v1/policy/kubernetes", '{"namespaces":[],"policies":[]}', 400, "pods is missing"],
    ["PUT", "/v1/log-level", '{"level":"loud"}', 400, 'level must be one of debug, info, warn, error, not "loud"'],
    ["POST", "/v1/connect", "{", 400, /^the body is not valid JSON: /],
    ["POST", "/v1/connect", "[]", 400, "the body must be a JSON object"],
    ["POST", "/v1/connect", '{"targets":[1]}', 400, "targets.0 must be a string of 1 to 4096 characters, not 1"],
    ["POST", "/v1/containers", "{}", 400, "container is missing"],
    [
      "POST",
      "/v1/containers",
      '{"container":"c","mtu":{}}',
      400,
      "mtu must be a whole number from 576 to 9000, not an object",
    ],
    ["POST", "/v1/containers", `"${"x".repeat(70_000)}"`, 400, "the body is larger than 65536 bytes"],
    [
      "POST",
      "/v1/networks",
      '{"name":"n","subnet":"10.2.1.0"}',
      400,
      'subnet must be a subnet, such as 10.2.1.0/24, not "10.2.1.0"',
    ],
  ] as const)("%s %s with %s is refused", async (method, path, body, code, reason) => {
    const answer = await ask(method, path, body);
    expect(answer).toMatchObject({ status: code, type: "application/problem+json" });
    expect(isProblem(answer.value)).toBe(true);
    const { detail } = answer.value as { readonly detail: string };
    if (typeof reason === "string") expect(detail).toBe(reason);
    else expect(detail).toMatch(reason);
  });
});

test("a client gets answers, and errors with the router's code", async () => {
  expect(await client.call("PUT /v1/log-level", { level: "warn" })).toEqual({ level: "warn" });
  await expect(client.call("POST /v1/stop")).rejects.toMatchObject({ code: "API_ROUTER_ENDING" });
  await expect(new WeaveClient({ socket: `${directory}/none` }).call("GET /v1/status")).rejects.toMatchObject({
    code: "API_UNREACHABLE",
  });
});

test("only its owner can open the socket, and a second router is refused", async () => {
  expect(statSync(socket).mode & 0o777).toBe(0o600);
  const second = createApiServer({}, () => {});
  await expect(listenOn(second, socket)).rejects.toMatchObject({ code: "ROUTER_ALREADY_RUNNING" });
});

test("only the group with the exact name weave gets the socket", () => {
  const others =
    "weavers:x:1:\nweave-metrics:x:2:\nweav:x:3:\nunweave:x:4:\nWeave:x:5:\n#weave:x:6:\nusers:x:7:weave\n";
  const script = `
    import { statSync, writeFileSync } from "node:fs";
    import { createApiServer, listenOn } from "${import.meta.dirname}/http.ts";
    for (const groups of process.argv.slice(1)) {
      writeFileSync("${directory}/group", groups);
      const server = createApiServer({}, () => {});
      await listenOn(server, "${directory}/shared.sock");
      const { gid, mode } = statSync("${directory}/shared.sock");
      console.log(gid, (mode & 0o777).toString(8));
      await new Promise((resolve) => server.close(resolve));
    }`;
  const bind = `touch ${directory}/group && mount --bind ${directory}/group /etc/group && exec "$@"`;
  const node = [process.execPath, "--input-type=module", "--eval", script, others, `${others}weave:x:8:\n${others}`];
  expect(execFileSync("unshare", ["--mount", "sh", "-c", bind, "sh", ...node], { encoding: "utf8" })).toBe(
    "0 600\n8 660\n",
  );
});
