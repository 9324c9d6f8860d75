/** The routes and events, as clients see them. */
import { describe, expect, test } from "vitest";
import type { ListedContainer } from "../listing.ts";
import { listed, listingOf, self } from "../testing/listings.ts";
import { Catalog } from "./catalog.ts";
import type { EventCursor } from "./event-cursor.ts";
import { HttpRefusal } from "./refusal.ts";
import { route } from "./routes.ts";

const now = 3_000_000;

function catalogOf(containers: readonly ListedContainer[]): Catalog {
  const catalog = new Catalog("front", self);
  catalog.update(listingOf(containers), now);
  return catalog;
}

/** Returns the response as a client parses it, or the status and the message of a refusal. */
function get(catalog: Catalog, target: string, method = "GET") {
  try {
    const reply = route(catalog, method, target, now);
    return "json" in reply ? JSON.parse(JSON.stringify(reply.json)) : reply;
  } catch (error) {
    if (error instanceof HttpRefusal) return `${error.status} ${error.message}`;
    throw error;
  }
}

const withFilters = (filters: object) => `filters=${encodeURIComponent(JSON.stringify(filters))}`;

function names(catalog: Catalog, query = ""): readonly string[] {
  return get(catalog, `/containers/json?${query}`).map(({ Names }: { Names: string[] }) => Names[0]);
}

describe("containers", () => {
  test("equal names and ids on several hosts stay distinct, and this host's container keeps its own", () => {
    const local = listed("vps", "web");
    const catalog = catalogOf([listed("home", "web"), listed("office", "web"), local]);
    const list: { Id: string; Names: string[] }[] = get(catalog, "/containers/json");
    expect(list.map(({ Names }) => Names)).toEqual([["/web@home"], ["/web@office"], ["/web"]]);
    expect(new Set(list.map(({ Id }) => Id)).size).toBe(3);
    for (const { Id, Names } of list)
      for (const text of [Id, Id.slice(0, 12), Names[0], encodeURIComponent(Names[0]?.slice(1) ?? "")])
        expect(get(catalog, `/v1.24/containers/${text}/json`).Id).toBe(Id);
    expect(get(catalog, `/containers/${local.id}/json`).Name).toBe("/web");
  });

  test("a name without its host must be unambiguous", () => {
    const catalog = catalogOf([listed("home", "db"), listed("home", "web"), listed("office", "web")]);
    expect(get(catalog, "/containers/db/json").Name).toBe("/db@home");
    expect(get(catalog, "/containers/web/json")).toBe("400 web matches several containers: web@home, web@office");
    expect(get(catalog, "/containers/mail/json")).toMatch(/^404 No such container: mail\..*weave\.share-labels=true/);
  });

  test.each([
    ["unhealthy", { health: "unhealthy" }],
    ["stopping", { health: "healthy", isStopping: true }],
    ["host unreachable", { isReachable: false }],
  ] as const)("a container out of rotation (%s) is listed only on request, as unhealthy", (note, fields) => {
    const catalog = catalogOf([listed("vps", "good"), listed("vps", "bad", fields)]);
    for (const query of ["", "all=0", "limit=-1", "limit=0"]) expect(names(catalog, query)).toEqual(["/good"]);
    for (const query of ["all=1", "all=true", "limit=5", withFilters({ status: { running: true } })])
      expect(names(catalog, query)).toEqual(["/good", "/bad"]);
    expect(get(catalog, "/containers/json?all=1")[1].Status).toBe(`Up 16 minutes (${note})`);
    expect(get(catalog, "/containers/bad/json").State.Health).toEqual({ Status: "unhealthy" });
    expect(get(catalog, "/containers/good/json").State.Health).toBeUndefined();
  });

  test.each([
    [{ label: ["tier"] }, ["/api@home", "/web"]],
    [{ label: ["tier=front", "rule=a=b"] }, ["/web"]],
    [{ label: ["constructor"] }, []],
    [{ name: ["^/web$", "@office$"] }, ["/db@office", "/web"]],
    [{ name: ["web"], label: ["tier=back"] }, []],
    [{ id: ["776562"] }, ["/web"]],
    [{ health: ["healthy"] }, ["/api@home"]],
    [{ status: ["exited"] }, []],
    [{ ancestor: ["postgres"] }, ["/db@office"]],
    [{ expose: ["5000-6000"] }, ["/db@office"]],
    [{ expose: ["5432/udp"] }, []],
    [{ network: ["back"] }, []],
    [{ network: ["front"] }, ["/api@home", "/db@office", "/web"]],
  ])("the filters %j select %j", (filters, selected) => {
    const catalog = catalogOf([
      listed("home", "api", { labels: { tier: "back" }, health: "healthy" }),
      listed("office", "db", { image: "postgres:17", exposedPorts: [{ port: 5432, protocol: "tcp" }] }),
      listed("vps", "web", { labels: { tier: "front", rule: "a=b" } }),
    ]);
    expect(names(catalog, withFilters(filters))).toEqual(selected);
  });

  test("a limit keeps the newest containers", () => {
    const catalog = catalogOf([1, 3, 2].map((createdAt) => listed("vps", `c${createdAt}`, { createdAt })));
    expect(names(catalog, "limit=2")).toEqual(["/c3", "/c2"]);
  });

  test("a host's absurd clock yields times that clients can parse", () => {
    const catalog = catalogOf([listed("home", "web", { createdAt: 2 ** 53 - 1, startedAt: 2 ** 53 - 1 })]);
    expect(get(catalog, "/containers/web/json").Created).toMatch(/^9999-/);
    expect(get(catalog, "/containers/json")[0].Status).toBe("Up 0 seconds");
  });
});

test("a container's network can be looked up by the id and the name in its inspection", () => {
  const catalog = catalogOf([listed("home", "web")]);
  const { NetworkID, IPAddress } = get(catalog, "/containers/web/json").NetworkSettings.Networks.front;
  expect(IPAddress).toBe("10.40.0.2");
  const [network] = get(catalog, "/v1.47/networks");
  expect(network).toMatchObject({ Id: NetworkID, Name: "front", IPAM: { Config: [{ Subnet: "10.40.0.0/24" }] } });
  for (const text of [NetworkID, "front"]) expect(get(catalog, `/networks/${text}`)).toEqual(network);
  expect(get(catalog, `/networks?${withFilters({ driver: ["overlay"] })}`)).toEqual([]);
});

test.each([
  ["POST", "/v1.41/containers/create", /^403 .*read-only.*POST \/containers\/create/],
  ["DELETE", "/containers/web", /^403 .*read-only/],
  ["GET", "/containers/web/logs", /^404 .*does not serve \/containers\/web\/logs; it serves \/_ping/],
  ["GET", "/networks/bridge", /^404 network bridge not found/],
  ["GET", "/containers/%ff/json", /^400 invalid percent-encoding/],
  ["GET", "/containers/json?limit=many", /^400 invalid limit 'many'/],
  ["GET", "/containers/json?before=web", /^400 .*before parameter/],
  ["GET", `/containers/json?${withFilters({ volume: ["data"] })}`, /^400 invalid filter 'volume': use anc/],
  ["GET", `/containers/json?${withFilters({ toString: ["x"] })}`, /^400 invalid filter 'toString'/],
  ["GET", `/containers/json?${withFilters({ status: ["up"] })}`, /^400 invalid filter 'status=up'/],
  ["GET", `/containers/json?${withFilters({ name: ["(a+)+$"] })}`, /^400 .*only the operators/],
  ["GET", `/events?${withFilters({ daemon: ["x"] })}`, /^400 invalid filter 'daemon'/],
  ["GET", "/events?since=yesterday", /^400 invalid time 'since=yesterday'/],
  ["GET", "/events?since=2&until=1", /^400 .*after/],
])("%s %s is refused", (method, target, message) => {
  expect(get(catalogOf([listed("vps", "web")]), target, method)).toMatch(message);
});

describe("events", () => {
  const subscribe = (catalog: Catalog, query: string, unixMs: number) =>
    (route(catalog, "GET", `/events?${query}`, unixMs) as { events: EventCursor }).events;

  function readAll(cursor: EventCursor): readonly string[] {
    let text = "";
    while (cursor.hasMore) text += cursor.read();
    const events = text.split("\n").flatMap((line) => (line === "" ? [] : JSON.parse(line)));
    return events.map(({ Actor, Action }) => `${Actor.Attributes.name} ${Action}`);
  }

  test("a container starts when it enters the rotation, and dies when it leaves", () => {
    const other = listed("vps", "other");
    const catalog = catalogOf([other]);
    const cursor = subscribe(catalog, "", now + 61_000);
    const change = (fields?: Partial<ListedContainer>) => {
      catalog.update(listingOf(fields ? [other, listed("vps", "web", fields)] : [other]), now + 62_000);
      return readAll(cursor);
    };
    expect(change({ health: "unhealthy" })).toEqual(["web create", "web health_status: unhealthy"]);
    expect(change({ health: "healthy" })).toEqual(["web start", "web health_status: healthy"]);
    expect(change({ health: "healthy", addresses: ["10.40.0.9"] })).toEqual(["web start"]);
    expect(change({ health: "healthy", isStopping: true })).toEqual(["web health_status: unhealthy", "web die"]);
    expect(change()).toEqual(["web die", "web destroy"]);
    expect(change()).toEqual([]);
  });

  test("a new stream repeats a recent change, which its client may have missed after listing", () => {
    const catalog = catalogOf([listed("vps", "a"), listed("vps", "b")]);
    expect(readAll(subscribe(catalog, "", now + 1_000))).toEqual(["b create", "b start"]);
  });

  test("since, until and filters select from the past", () => {
    const catalog = catalogOf([listed("vps", "a")]);
    catalog.update(listingOf([listed("vps", "b")]), now + 5_000);
    const read = (query: string) => readAll(subscribe(catalog, query, now + 9_000));
    expect(read("since=3000&until=3004.5")).toEqual(["a create", "a start"]);
    expect(read("since=3000.001")).toEqual(["a die", "a destroy", "b create", "b start"]);
    const filters = { type: ["service", "container"], scope: ["swarm", "local"], event: ["start", "die"] };
    expect(read(`since=0&${withFilters({ ...filters, container: ["a"] })}`)).toEqual(["a start", "a die"]);
    expect(read(`since=0&${withFilters({ type: ["network"] })}`)).toEqual([]);
  });

  test("a client that falls too far behind is noticed", () => {
    const catalog = catalogOf([]);
    const cursor = subscribe(catalog, "", now);
    for (let round = 0; round < 4_096; round++) catalog.update(listingOf([listed("vps", "web")]), now);
    expect(cursor.isOverrun).toBe(false);
    catalog.update(listingOf([]), now);
    expect(cursor.isOverrun).toBe(true);
  });
});
