/** Real sockets and files, with clients that misbehave. */
import { once } from "node:events";
import {
  chmodSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { get as httpGet, type IncomingMessage } from "node:http";
import { connect, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { text } from "node:stream/consumers";
import { expect, onTestFinished, test } from "vitest";
import { runPaths } from "../../../api/paths.ts";
import { systemClock } from "../../../host/system/clock.ts";
import type { ListedContainer } from "../listing.ts";
import { listed, listingOf, self } from "../testing/listings.ts";
import { connectionsMax, streamsMax } from "./server.ts";
import { removeSocketFiles } from "./socket-file.ts";
import { Sockets } from "./sockets.ts";

function setUp() {
  const root = mkdtempSync(`${tmpdir()}/discovery-`);
  const paths = runPaths({ WEAVE_RUN_DIR: root });
  const sockets = new Sockets(paths, self, systemClock);
  onTestFinished(() => {
    sockets.close();
    rmSync(root, { recursive: true });
  });
  const directory = `${paths.discovery}/front`;
  const socketPath = `${directory}/docker.sock`;
  const serve = (containers: readonly ListedContainer[]) => sockets.serve(new Map([["front", listingOf(containers)]]));
  const open = (path: string) =>
    new Promise<IncomingMessage>((resolve, reject) =>
      httpGet({ socketPath, path, agent: false }, resolve).on("error", reject),
    );
  const get = async (path: string) => text(await open(path));
  /** Sends bytes, and does not read the response. */
  const send = async (bytes: string) => {
    const client = connect(socketPath).on("error", () => client.destroy());
    onTestFinished(() => void client.destroy());
    await once(client, "connect");
    client.write(bytes);
    return client;
  };
  return { root, paths, sockets, directory, socketPath, serve, open, get, send };
}

const modeOf = (path: string) => (statSync(path).mode & 0o777).toString(8);
const request = (path: string) => `GET ${path} HTTP/1.1\r\n\r\n`;
const closed = (client: Socket) => new Promise((resolve) => client.resume().once("close", resolve));

test("a request waits until the listing is known", async () => {
  const { paths, sockets, serve, send } = setUp();
  sockets.serve(new Map(Object.entries({ front: listingOf([], false), back: listingOf([]) })));
  const waiting = await send("GET /containers/json HTTP/1.1\r\nConnection: close\r\n\r\n");
  // A later request on another socket is answered, so the server has had time for the first one too.
  await text(connect(`${paths.discovery}/back/docker.sock`).end("GET /_ping HTTP/1.0\r\n\r\n"));
  serve([listed("home", "web")]);
  expect(await text(waiting)).toContain("/web@home");
});

test("directories that Docker has created are reused and protected, and outlast the socket", async () => {
  const { paths, sockets, directory, socketPath, serve, get } = setUp();
  mkdirSync(socketPath, { recursive: true, mode: 0o755 });
  const { ino } = statSync(directory);
  serve([]);
  expect([paths.discovery, directory, socketPath].map(modeOf)).toEqual(["700", "755", "666"]);
  sockets.serve(new Map());
  expect(readdirSync(directory)).toEqual([]);
  serve([]);
  expect(await get("/_ping")).toBe("OK");
  expect(statSync(directory).ino).toBe(ino);
});

test("the socket is restored after a container has tampered with it, and no symbolic link is followed", async () => {
  const { root, directory, socketPath, serve, get } = setUp();
  const victim = `${root}/victim`;
  writeFileSync(victim, "", { mode: 0o600 });
  serve([]);
  for (const tamper of [
    () => symlinkSync(victim, socketPath),
    () => mkdirSync(`${socketPath}/full`, { recursive: true }),
  ]) {
    chmodSync(socketPath, 0o000);
    rmSync(socketPath);
    tamper();
    chmodSync(directory, 0o700);
    serve([]);
    expect([victim, directory, socketPath].map(modeOf)).toEqual(["600", "755", "666"]);
    expect(await get("/_ping")).toBe("OK");
  }

  rmSync(directory, { recursive: true });
  symlinkSync(root, directory);
  expect(() => serve([])).toThrow(directory);
  expect(modeOf(root)).toBe("700");
});

test("leaving the mesh removes the sockets, and keeps the directories that containers have mounted", () => {
  const { root, paths, sockets, serve } = setUp();
  removeSocketFiles(paths);
  serve([]);
  sockets.close();
  removeSocketFiles(paths);
  expect(readdirSync(root, { recursive: true })).toEqual(["discovery", "discovery/front"]);
});

test("a network's name may be longer than the path of a socket", () => {
  const { paths, sockets } = setUp();
  const name = "n".repeat(128);
  sockets.serve(new Map([[name, listingOf([])]]));
  expect(lstatSync(`${paths.discovery}/${name}/docker.sock`).isSocket()).toBe(true);
});

test("an event stream follows changes, and ends at `until`", async () => {
  const { serve, open } = setUp();
  serve([]);
  const response = await open(`/events?until=${(Date.now() + 1_000) / 1_000}`);
  serve([listed("home", "web")]);
  expect((await text(response)).match(/(?<="Action":")\w+/g)).toEqual(["create", "start"]);
});

test("a client that hoards connections and event streams does not keep others from listing", async () => {
  const { serve, get, send } = setUp();
  serve([listed("home", "web")]);
  for (let count = 0; count < streamsMax; count++) await once(await send(request("/events")), "data");
  expect(await get("/events")).toContain("has reached its limit of 64 event streams");
  const oldest = closed(await send(""));
  for (let count = 0; count < connectionsMax; count++) await send("");
  await oldest;
  expect(await get("/containers/json")).toContain("/web@home");
});

test("pipelined requests end their connections before they can stall the router", async () => {
  const { serve, send } = setUp();
  serve([]);
  const clients = await Promise.all(Array.from({ length: 120 }, () => send("")));
  const before = process.threadCpuUsage();
  for (const client of clients) client.write(request("/").repeat(3_500));
  await Promise.all(clients.map(closed));
  expect(process.threadCpuUsage(before).user / 1_000, "milliseconds of CPU time").toBeLessThan(500);
});

test("a write with a body gets its error, and so do oversized headers", async () => {
  const { serve, send } = setUp();
  serve([]);
  const write = "POST /containers/create HTTP/1.1\r\nContent-Length: 2\r\n\r\n{}";
  expect(await text(await send(write))).toMatch(/^HTTP\/1.1 403.*read-only/s);
  expect(await text(await send(request(`/${"a".repeat(20_000)}`)))).toMatch(/^HTTP\/1.1 431/);
});

test("clients that do not read cannot fill the router's memory", async () => {
  const { serve, get, send } = setUp();
  serve([listed("home", "web", { labels: { text: "x".repeat(9_000_000) } })]);
  const first = await send(request("/containers/json"));
  await once(first, "readable");
  await once(await send(request("/containers/json")), "readable");
  await get("/_ping");
  expect((await text(first)).length).toBeLessThan(9_000_000);
});

test("a client that has fallen behind with its events is disconnected", async () => {
  const { serve, send } = setUp();
  serve([]);
  const client = await send(request("/events"));
  await once(client, "data");
  serve(Array.from({ length: 5_000 }, (_, number) => listed("vps", `web-${number}`)));
  await closed(client);
});
