/** Responses to the queries of many kinds of resolver, datagram by datagram. */
import {
  type Answer,
  type DecodedPacket,
  decode,
  encode,
  type OptAnswer,
  type Packet,
  type PacketOpt,
  type RecordType,
} from "dns-packet";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import type { PeerKey } from "../../base/host-id.ts";
import { seededRandom } from "../../base/random.ts";
import { NameIndex, type NameRecord } from "./name-index.ts";
import { passedOn } from "./query.ts";
import { failure, Responder } from "./responder.ts";

function indexOf(records: readonly NameRecord[]): NameIndex {
  const index = new NameIndex({
    isOwn: (address) => !address.startsWith("192.0.2."),
    networkName: (number) => (number === 0 ? "weave" : undefined),
  });
  for (const record of records) index.add(record);
  return index;
}

const registered = (name: string, addresses: readonly string[], services = {}): NameRecord => ({
  host: "p" as PeerKey,
  level: "container",
  isAway: false,
  owner: "o",
  name: `${name}.weave.internal`,
  network: 0,
  addresses,
  services,
});
const many = Array.from({ length: 50 }, (_, at) => `10.32.1.${at}`);
const all = [
  registered("db", ["10.32.0.1", "fd00::1"], { "_http._tcp": 80 }),
  registered("*.apps", ["10.32.0.2"]),
  registered("many", many),
  registered("elsewhere", ["192.0.2.1"]),
];
const index = indexOf(all);
const responder = new Responder(index, { domain: "weave.internal", ttl: 7 }, seededRandom(1), () => {});

const queryFor = (name: string, type: RecordType, more: Packet = {}) =>
  encode({ type: "query", id: 4_711, flags: 256, questions: [{ name, type }], ...more });

function responseTo(query: Buffer, isStream = false): DecodedPacket {
  const response = responder.respond(query, isStream, [0]);
  if (response.kind !== "answer") throw new Error(response.kind);
  return decode(Buffer.from(response.bytes));
}

const rcode = ({ flags = 0 }: Packet) => flags & 15;
const dataOf = ({ answers = [] }: Packet) => answers.map((answer) => (answer as Answer & { data: unknown }).data);

test("reports the host of each response, also of one that was kept", () => {
  const used: string[] = [];
  const watched = new Responder(index, { domain: "weave.internal", ttl: 7 }, seededRandom(1), (hosts) =>
    used.push(...hosts),
  );
  for (const name of ["db", "db", "unknown"]) watched.respond(queryFor(name, "A"), false, [0]);
  expect(used).toEqual(["p", "p"]);
});

describe("tasks.NAME", () => {
  const replica = (name: string, last: number, more: Partial<NameRecord> = {}): NameRecord => ({
    ...registered(name, [`10.32.0.${last}`]),
    ...more,
  });
  /** Returns the last bytes of the addresses in the response, or else its kind. */
  function ask(records: readonly NameRecord[], name: string, networks = [0], type: RecordType = "A") {
    const server = new Responder(indexOf(records), { domain: "weave.internal", ttl: 7 }, seededRandom(1), () => {});
    const response = server.respond(queryFor(name, type), false, networks);
    if (response.kind !== "answer") return response.kind;
    const data = dataOf(decode(Buffer.from(response.bytes)));
    return data
      .map((item) => (typeof item === "string" ? item.replace(/.*[.:]/, "") : JSON.stringify(item)))
      .sort()
      .join();
  }
  const web = [
    replica("web", 1, { services: { "_http._tcp": 80 } }),
    replica("web", 2, { isUnhealthy: true }),
    replica("web", 3, { isStopping: true }),
    replica("web", 4, { isAway: true, addresses: ["10.32.0.4", "fd00::4"] }),
    replica("web", 5, { addresses: [] }),
    replica("web", 6, { level: "other" }),
  ];

  test.each(["tasks.web", "tasks.web.weave", "TASKS.web.weave.internal"])("%s has all running replicas", (name) => {
    expect([ask(web, "web"), ask(web, name), ask(web, name, [0], "AAAA")]).toEqual(["1", "1,2,3,4", "4"]);
  });

  test("is forwarded only if the client's networks do not have NAME", () => {
    expect([ask(web, "tasks.db"), ask(web, "tasks.web", [1])]).toEqual(["forward", "forward"]);
    expect([ask(web, "tasks.web", [0], "SRV"), ask(web.slice(4, 5), "tasks.web")]).toEqual(["", ""]);
    expect(ask(web, "_http._tcp.tasks.web.weave.internal", [0], "SRV")).toContain(
      '"target":"tasks.web.weave.internal"',
    );
  });

  test("follows the order of networks, in which a confined host comes last", () => {
    const on = (isConfined: boolean) => [...web, replica("web", 7, { network: 1, isConfined })];
    expect([ask(on(false), "tasks.web", [1, 0]), ask(on(true), "tasks.web", [1, 0])]).toEqual(["7", "1,2,3,4"]);
    expect(ask(on(true), "tasks.web.weave.internal", [1])).toBe("7");
  });

  test("works for a name that is a top-level domain, and hides no other public name", () => {
    const records = [replica("app", 1), replica("example.com", 2, { level: "approved" })];
    expect([ask(records, "tasks.app"), ask(records, "tasks.example.com.weave.internal")]).toEqual(["1", "2"]);
    for (const name of ["www.tasks.app", "tasks.tasks.app", "other.app", "tasks.example.com"])
      expect(ask(records, name), name).toBe("forward");
  });

  test("does not exist for a host", () => {
    expect(ask([replica("home", 1, { level: "host" })], "tasks.home")).toBe("forward");
  });

  test("does not leak a confined host's replicas into tasks.NAME.NETWORK", () => {
    expect(ask([replica("web", 1), replica("web", 2, { isConfined: true })], "tasks.web.weave")).toBe("1");
  });

  test.each([0, 1])("is not hidden by a container of that name on network %i", (network) => {
    const forms = ["tasks.web", "tasks.web.weave", "tasks.web.weave.internal"];
    const literals = [...forms, "*.web.weave.internal"].map((name) => replica("", 8, { name, network }));
    for (const name of forms) expect(ask([...web, ...literals], name, [1, 0]), name).toBe("1,2,3,4");
  });

  test("of a confined host hides no name of another network", () => {
    const records = [replica("web", 1, { network: 1, isConfined: true }), replica("tasks.web", 8)];
    expect(ask(records, "tasks.web.weave.internal", [1, 0])).toBe("8");
  });

  test("has a short form only if a replica may hide a public name, and then lists all replicas", () => {
    const confined = replica("org", 1, { isConfined: true });
    expect([ask([confined], "tasks.org"), ask([confined], "tasks.org.weave.internal")]).toEqual(["forward", "1"]);
    expect(ask([confined, replica("org", 2)], "tasks.org")).toBe("1,2");
    expect(ask([{ ...confined, level: "approved" }], "tasks.org")).toBe("1");
  });

  test("yields to a registered name or a wildcard only if that has a higher precedence", () => {
    const name = "tasks.web.weave.internal";
    expect(ask([...web, replica("tasks.web", 8, { level: "approved" })], name)).toBe("8");
    expect(ask([...web, replica("", 8, { name: "tasks.web", level: "approved" })], "tasks.web")).toBe("8");
    expect(ask([replica("tasks.web", 8)], name)).toBe("8");
    expect(ask([...web, replica("*.web", 8, { level: "approved" })], name)).toBe("8");
    expect(ask([replica("web", 1, { level: "approved" }), replica("tasks.web", 8)], name)).toBe("1");
  });
});

test("a client gets the names of its networks only, also when the response was kept for another client", () => {
  const on = (network: number, name: string) => ({ ...registered(name, [`10.${32 + network}.0.1`]), network });
  const names = indexOf([on(0, "db"), on(1, "db"), on(2, "db"), on(2, "*.apps"), on(1, "x.cache"), on(2, "cache")]);
  const server = new Responder(names, { domain: "weave.internal", ttl: 7 }, seededRandom(1), () => {});
  const found = (name: string, type: RecordType, networks: readonly number[]) => {
    const response = server.respond(queryFor(name, type), false, networks);
    return response.kind === "answer" ? dataOf(decode(Buffer.from(response.bytes))).join() : "";
  };
  const clients = [[0], [1], [2], [2, 1], [1, 2], [3]];
  const addresses = (name: string) => clients.map((networks) => found(`${name}.weave.internal`, "A", networks));
  expect(addresses("db")).toEqual(["10.32.0.1", "10.33.0.1", "10.34.0.1", "10.34.0.1", "10.33.0.1", ""]);
  for (const name of ["a.apps", "cache"])
    expect(addresses(name)).toEqual(["", "", "10.34.0.1", "10.34.0.1", "10.34.0.1", ""]);
  const reverse = clients.map((networks) => found("1.0.32.10.in-addr.arpa", "PTR", networks));
  expect(reverse).toEqual(["db.weave.internal", "", "", "", "", ""]);
});

describe("a query for", () => {
  test.each([
    ["db.weave.internal", "A", ["10.32.0.1"]],
    ["DB.Weave.Internal", "AAAA", ["fd00::1"]],
    ["db", "A", ["10.32.0.1"]],
    ["x.y.apps.weave.internal", "A", ["10.32.0.2"]],
    ["db.weave.internal", "MX", []],
    ["apps.weave.internal", "A", []],
    ["weave.internal", "A", []],
    ["1.0.32.10.in-addr.arpa", "PTR", ["db.weave.internal"]],
    [`1.${"0.".repeat(27)}0.0.d.f.ip6.arpa`, "PTR", ["db.weave.internal"]],
  ] as const)("%s %s finds %j", (name, type, data) => {
    const response = responseTo(queryFor(name, type));
    expect([response.id, rcode(response), response.flag_aa, response.flag_ra, response.flag_rd]).toEqual([
      4_711,
      0,
      true,
      true,
      true,
    ]);
    expect(dataOf(response)).toEqual(data);
    expect(response.authorities?.map(({ type: kind }) => kind)).toEqual(data.length === 0 ? ["SOA"] : []);
  });

  test("an unknown name gets a response with the time for which it is valid", () => {
    const response = responseTo(queryFor("unknown.weave.internal", "A"));
    expect([rcode(response), response.authorities?.[0]]).toMatchObject([3, { type: "SOA", data: { minimum: 7 } }]);
  });

  test("a name without a dot that the mesh does not have goes to other servers, and does not exist if they do not know", () => {
    const response = responder.respond(queryFor("printer", "A"), false, [0]);
    if (response.kind !== "forward") throw new Error(response.kind);
    expect(rcode(decode(Buffer.from(response.otherwise ?? [])))).toBe(3);
  });

  test.each([
    ["example.org", "A"],
    ["org", "NS"],
    [".", "NS"],
    ["9.2.0.192.in-addr.arpa", "PTR"],
    // It has a name here, but is not an address of the mesh.
    ["1.2.0.192.in-addr.arpa", "PTR"],
    ["myweave.internal", "A"],
  ] as const)("%s %s is others' business", (name, type) => {
    expect(responder.respond(queryFor(name, type), false, [0]).kind).toBe("forward");
  });

  test("a service finds port and addresses", () => {
    const response = responseTo(queryFor("_http._tcp.db.weave.internal", "SRV"));
    expect(dataOf(response)).toMatchObject([{ port: 80, target: "db.weave.internal" }]);
    expect(response.additionals?.map(({ type }) => type).toSorted()).toEqual(["A", "AAAA"]);
    expect(rcode(responseTo(queryFor("_ftp._tcp.db.weave.internal", "SRV")))).toBe(3);
  });
});

test("what does not fit is cut and said to be, and comes whole by TCP", () => {
  const options: Omit<OptAnswer, "udpPayloadSize"> = {
    type: "OPT",
    name: ".",
    extendedRcode: 0,
    ednsVersion: 0,
    flags: 0,
    flag_do: false,
    options: [],
  };
  const query = queryFor("many.weave.internal", "A", { additionals: [{ ...options, udpPayloadSize: 700 }] });
  const [plain, larger, stream] = [
    responseTo(queryFor("many.weave.internal", "A")),
    responseTo(query),
    responseTo(query, true),
  ];
  expect([plain, larger, stream].map((response) => response.flag_tc)).toEqual([true, true, false]);
  const counts = [plain, larger, stream].map((response) => dataOf(response).length);
  expect(counts[0]).toBeGreaterThan(10);
  expect(counts[1]).toBeGreaterThan(counts[0] as number);
  expect(counts[2]).toBe(50);
  const bytes = responder.respond(query, false, [0]);
  expect(bytes.kind === "answer" && bytes.bytes.length).toBeLessThanOrEqual(700);
});

test("several addresses come in any order, so that those who take the first share them", () => {
  const firsts = new Set(
    Array.from({ length: 200 }, () => dataOf(responseTo(queryFor("many.weave.internal", "A"), true))[0]),
  );
  expect(firsts.size).toBeGreaterThan(20);
});

test("a response that was kept is given up with the name", () => {
  const ask = () => dataOf(responseTo(queryFor("new.weave.internal", "A")));
  expect([ask(), ask()]).toEqual([[], []]);
  const added = registered("new", ["10.32.0.3"]);
  index.add(added);
  expect([ask(), ask()]).toEqual([["10.32.0.3"], ["10.32.0.3"]]);
  index.delete(added);
  expect(ask()).toEqual([]);
});

test("nonsense is refused or ignored, and responses are never answered", async () => {
  const query = queryFor("db.weave.internal", "A");
  const isResponse = Buffer.from(query);
  isResponse.writeUInt8(0x80, 2);
  const isStatus = Buffer.from(query);
  isStatus.writeUInt8(0x10, 2);
  expect(responder.respond(isResponse, false, [0]).kind).toBe("ignore");
  expect(rcode(responseTo(isStatus))).toBe(4);
  expect(rcode(responseTo(query.subarray(0, 20)))).toBe(1);
  const failed = decode(Buffer.from(failure(query)));
  expect([rcode(failed), failed.questions]).toEqual([2, decode(query).questions]);
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 60 }), fc.nat(40), (bytes, at) => {
      const broken = Buffer.from(query);
      broken.set(bytes.subarray(0, Math.max(0, broken.length - at)), Math.min(at, broken.length));
      responder.respond(broken, false, [0]);
      responder.respond(Buffer.from(bytes), true, [0]);
    }),
    { numRuns: 2_000 },
  );
});

test("a message with more than a question and EDNS is refused, so that no chain of pointers is decoded", () => {
  const record = { type: "A", name: "db.weave.internal", data: "10.32.0.1" } as const;
  const questions = [{ name: "db.weave.internal", type: "A" } as const];
  const refused = [
    ...[{ answers: [record] }, { authorities: [record] }, { additionals: [record] }].map((more) =>
      queryFor("db.weave.internal", "A", more),
    ),
    queryFor("db.weave.internal", "A", { questions: [...questions, ...questions] }),
    queryFor(`${"a.".repeat(128)}weave.internal`, "A"),
    Buffer.concat([queryFor("db.weave.internal", "A"), Buffer.alloc(2_000)]),
  ];
  expect(refused.map((query) => rcode(responseTo(query, true)))).toEqual(refused.map(() => 1));
  // The longest valid name: 253 characters.
  expect(rcode(responseTo(queryFor(`a${"a.".repeat(119)}weave.internal`, "A")))).toBe(3);
});

test("what is passed on has the question and the size, and no cookie", () => {
  const cookie = { code: 10, data: Buffer.from("cookie!!") } as unknown as PacketOpt;
  const options = {
    type: "OPT",
    name: ".",
    udpPayloadSize: 1_400,
    extendedRcode: 0,
    ednsVersion: 0,
    flags: 0x8000,
  } as const;
  const query = queryFor("example.org", "MX", { additionals: [{ ...options, flag_do: true, options: [cookie] }] });
  const passed = decode(passedOn(query) as Buffer);
  expect(passed.questions).toMatchObject([{ name: "example.org", type: "MX" }]);
  expect(passed.additionals).toMatchObject([{ type: "OPT", udpPayloadSize: 1_400, flag_do: true, options: [] }]);
  expect([passed.id, passed.flag_rd]).toEqual([4_711, true]);
  expect(decode(passedOn(queryFor("example.org", "MX")) as Buffer).additionals).toEqual([]);
  expect(passedOn(query.subarray(0, 20))).toBeUndefined();
});

test("a reverse query for an unnamed address of the mesh is not forwarded, because systemd-resolved would send it back", () => {
  const response = responder.respond(queryFor("3.3.33.10.in-addr.arpa", "PTR"), false, [0]);
  expect(response).toMatchObject({ kind: "answer", isName: false });
});
