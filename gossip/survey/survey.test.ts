/** Hosts are asked while a user looks at the map, and answer for themselves. */
import { describe, expect, it } from "vitest";
import type { PeerKey } from "../../base/host-id.ts";
import { seededRandom } from "../../base/random.ts";
import type { Millis } from "../../base/time.ts";
import { deriveIdentity } from "../../crypto/identity.ts";
import { standInCrypto as crypto } from "../../crypto/testing/stand-in.ts";
import type { HostDescription } from "./description.ts";
import { Survey } from "./survey.ts";
import type { SurveyInput, SurveyOutput } from "./survey-types.ts";
import { decodeSurveyMessage, encodeSurveyMessage } from "./wire.ts";

const flow = {
  from: { type: "container", address: "10.32.0.1", name: "web", host: "aa" },
  to: { type: "route", address: "10.32.0.2", name: null, host: null },
  protocol: "tcp",
  port: 80,
  bytesOut: 1,
  bytesIn: 2,
  lastMs: 3,
  verdict: "allowed",
  policies: ["default/db"],
} as const;

/** A mesh whose unicasts arrive at once, and whose hosts are described after `describeMs`. */
class Mesh {
  now: Millis = 0;
  readonly hosts: readonly { readonly key: PeerKey; readonly survey: Survey }[];
  /** Those that know no survey. */
  readonly silent = new Set<PeerKey>();
  /** The messages, with sender and receiver. */
  readonly sent: { readonly at: Millis; readonly from: PeerKey; readonly to: PeerKey; readonly payload: Uint8Array }[] =
    [];
  readonly flowOutputs: SurveyOutput[] = [];
  descriptions = 0;
  /** The current version of each host. */
  readonly versions = new Map<PeerKey, string>();
  readonly #describeMs: Millis;
  readonly #due: { readonly at: Millis; readonly of: PeerKey }[] = [];

  constructor(size: number, describeMs: Millis = 0) {
    this.#describeMs = describeMs;
    const isAdmin = (host: PeerKey) => host === this.hosts[0]?.key;
    const isConfined = (host: PeerKey) => host === this.hosts[2]?.key;
    this.hosts = Array.from({ length: size }, (_, at) => {
      const identity = deriveIdentity(crypto, seededRandom(at + 1).bytes(32));
      return {
        key: identity.key,
        survey: new Survey({ crypto, random: seededRandom(100 + at), isAdmin, isConfined }, identity),
      };
    });
    const present = new Set(this.hosts.map(({ key }) => key));
    for (const { key } of this.hosts) this.feed(key, { kind: "peers", present });
  }

  feed(to: PeerKey, input: SurveyInput): void {
    const host = this.hosts.find(({ key }) => key === to)!;
    for (const output of host.survey.step(this.now, input)) {
      if (output.kind === "describe") this.#due.push({ at: this.now + this.#describeMs, of: to });
      else if (output.kind !== "unicast") this.flowOutputs.push(output);
      else {
        this.sent.push({ at: this.now, from: to, to: output.to, payload: output.payload });
        if (!this.silent.has(output.to)) this.feed(output.to, { kind: "unicast", source: to, payload: output.payload });
      }
    }
    this.#describe();
  }

  #describe(): void {
    for (;;) {
      const next = this.#due.findIndex(({ at }) => at <= this.now);
      const [due] = next < 0 ? [] : this.#due.splice(next, 1);
      if (due === undefined) return;
      this.descriptions++;
      this.feed(due.of, { kind: "description", description: this.#descriptionOf(due.of) });
    }
  }

  #descriptionOf(key: PeerKey): HostDescription {
    const version = this.versions.get(key) ?? key;
    return {
      version,
      cutOff: [{ address: "10.32.0.1", reason: "container db is cut off" }],
      traffic: [{ id: "db", bytesIn: 1, bytesOut: 2 }],
      paths: [],
      warnings: ["container db is cut off"],
      warningCounts: [{ kind: "containers", count: 1 }],
      published: [{ address: null, hostPorts: "80/tcp", ports: "80/tcp", name: "db", target: null, dead: true }],
      behindNat: false,
      address: null,
      exposed: false,
      ready: true,
      flows: [flow],
    };
  }

  /** `looker` looks every second while time passes. */
  run(forMs: Millis, looker?: PeerKey): void {
    for (const end = this.now + forMs; this.now < end; this.now += 50) {
      if (looker !== undefined && this.now % 1_000 === 0) this.feed(looker, { kind: "look" });
      for (const { key, survey } of this.hosts) if (survey.wakeAt() <= this.now) this.feed(key, { kind: "wake" });
      this.#describe();
    }
  }
}

const told = ({ survey }: Mesh["hosts"][number]) =>
  new Map([...survey.status().descriptions].map(([key, { description }]) => [key, description.version]));

describe("a survey", () => {
  it("asks each host exactly once for a command", () => {
    const mesh = new Mesh(20);
    const [looker] = mesh.hosts as [Mesh["hosts"][number]];
    mesh.feed(looker.key, { kind: "look", once: true });
    mesh.run(60_000);
    expect([told(looker).size, looker.survey.status().asked]).toEqual([19, 19]);
  });

  it("leaves out the hosts that a scrape excepts", () => {
    const mesh = new Mesh(3);
    const [looker, spared, asked] = mesh.hosts.map(({ key }) => key) as [PeerKey, PeerKey, PeerKey];
    mesh.feed(looker, { kind: "look", once: true, except: [spared] });
    mesh.run(60_000);
    expect(mesh.sent.filter(({ from }) => from === looker).map(({ to }) => to)).toEqual([asked]);
  });

  it("knows all others at once in a small mesh, and asks no host while the map is closed", () => {
    const mesh = new Mesh(3);
    const [looker, ...others] = mesh.hosts as [Mesh["hosts"][number]];
    mesh.run(20_000);
    expect(mesh.sent).toEqual([]);
    mesh.feed(looker.key, { kind: "look" });
    expect(told(looker)).toEqual(new Map(others.map(({ key }) => [key, key])));
    mesh.run(60_000);
    const last = mesh.sent.at(-1)!.at - mesh.sent[0]!.at;
    expect([last > 20_000, last < 31_000]).toEqual([true, true]);
    mesh.run(600_000);
    expect([told(looker).size, looker.survey.wakeAt()]).toEqual([0, Number.POSITIVE_INFINITY]);
  });

  it("reports flows only to an admin, and nothing about containers to a confined host", () => {
    const mesh = new Mesh(3);
    for (const { key } of mesh.hosts) mesh.feed(key, { kind: "look" });
    const seen = mesh.hosts.map(({ survey }) => [...survey.status().descriptions.values()][0]?.description);
    expect(seen.map((one) => one?.flows)).toEqual([[flow], [], []]);
    expect(seen.map((one) => one?.traffic.length)).toEqual([1, 1, 0]);
    expect(seen.map((description) => description?.published.length)).toEqual([1, 1, 0]);
    expect(seen.map((one) => JSON.stringify(one).includes("container db"))).toEqual([true, true, false]);
  });

  it("asks each host once a second while the map is open, and so sees its changes", () => {
    const mesh = new Mesh(5);
    const [looker, other] = mesh.hosts as [Mesh["hosts"][number], Mesh["hosts"][number]];
    mesh.run(20_000, looker.key);
    expect(mesh.hosts.map(({ survey }) => survey.status().asked)).toEqual([20 * 4, 0, 0, 0, 0]);
    mesh.versions.set(other.key, "new");
    mesh.run(1_000, looker.key);
    expect(told(looker).get(other.key)).toBe("new");
  });

  it("reaches 300 hosts in 8 s with 40 questions a second, and keeps all of them young with half as many", () => {
    const mesh = new Mesh(300);
    const [looker] = mesh.hosts as [Mesh["hosts"][number]];
    mesh.run(8_000, looker.key);
    expect(told(looker).size).toBe(299);
    mesh.run(30_000, looker.key);
    const asked = looker.survey.status().asked;
    mesh.run(30_000, looker.key);
    expect(looker.survey.status().asked - asked).toBeLessThanOrEqual(30 * 20);
    const ages = [...looker.survey.status().descriptions.values()].map(({ at }) => mesh.now - at);
    expect(Math.max(...ages)).toBeLessThan(16_000);
    const queries = mesh.sent.filter(({ from }) => from === looker.key);
    for (let at = 0; at < mesh.now; at += 1_000)
      expect(queries.filter((one) => one.at >= at && one.at < at + 1_000).length).toBeLessThanOrEqual(40);
  });

  it("describes a host once for all who ask at a time, and goes on when one does not answer", () => {
    const mesh = new Mesh(20, 300);
    const [silent, asked, ...lookers] = mesh.hosts;
    mesh.silent.add(silent!.key);
    for (const { key } of lookers) mesh.feed(key, { kind: "look" });
    mesh.run(4_000);
    for (const looker of lookers) expect([...told(looker).keys()]).toEqual(expect.arrayContaining([asked!.key]));
    expect(told(lookers[0]!).has(silent!.key)).toBe(false);
    // Eighteen look, and each host makes at most four descriptions a second.
    expect(mesh.descriptions).toBeLessThanOrEqual(20 * 4 * 4 + 20);
  });

  it("waits for a host that takes its time", () => {
    const mesh = new Mesh(2, 3_000);
    const [looker] = mesh.hosts as [Mesh["hosts"][number]];
    mesh.run(10_000, looker.key);
    expect(told(looker).size).toBe(1);
    expect(looker.survey.status().refused).toBe(0);
  });

  it("refuses an answer that was not requested, is malformed, or is repeated", () => {
    const mesh = new Mesh(3);
    const [looker, honest, other] = mesh.hosts as [Mesh["hosts"][number], Mesh["hosts"][number], Mesh["hosts"][number]];
    mesh.silent.add(honest.key);
    mesh.feed(looker.key, { kind: "look" });
    const query = mesh.sent.find(({ to }) => to === honest.key)!;
    const before = looker.survey.status().refused;
    const take = (source: PeerKey, payload: Uint8Array) => mesh.feed(looker.key, { kind: "unicast", source, payload });

    // The other host answers a question that was not its own.
    mesh.feed(other.key, { kind: "unicast", source: looker.key, payload: query.payload });
    take(other.key, mesh.sent.findLast(({ from }) => from === other.key)!.payload);
    take(honest.key, Uint8Array.of(255, 1, 2));
    expect(told(looker).has(honest.key)).toBe(false);
    expect(looker.survey.status().refused - before).toBeGreaterThanOrEqual(2);

    mesh.silent.clear();
    mesh.feed(honest.key, { kind: "unicast", source: looker.key, payload: query.payload });
    expect(told(looker).get(honest.key)).toBe(honest.key);
    const refused = looker.survey.status().refused;
    take(honest.key, mesh.sent.findLast(({ from }) => from === honest.key)!.payload);
    expect(looker.survey.status().refused).toBe(refused + 1);
  });

  it("answers a flood of questions at a bounded rate, and other hosts meanwhile", () => {
    const mesh = new Mesh(3);
    const [looker, victim, flooder] = mesh.hosts as [
      Mesh["hosts"][number],
      Mesh["hosts"][number],
      Mesh["hosts"][number],
    ];
    mesh.silent.add(flooder.key);
    const nonce = new Uint8Array(24);
    for (let sent = 0; sent < 10_000; sent++) {
      mesh.now = sent;
      const payload = encodeSurveyMessage({ kind: "query", nonce, key: new Uint8Array(32) });
      mesh.feed(victim.key, { kind: "unicast", source: flooder.key, payload });
      if (sent === 5_010) mesh.feed(looker.key, { kind: "look", once: true });
    }
    expect(told(looker).has(victim.key)).toBe(true);
    const answers = mesh.sent.filter(({ payload }) => decodeSurveyMessage(payload)?.kind === "answer");
    expect(answers.length).toBeLessThanOrEqual(4 * 10 + 1);
  });
});

describe("a page of the flow record", () => {
  const page = Uint8Array.of(1, 2, 3);

  it("goes to an admin once, and another host hears that it is refused", () => {
    const mesh = new Mesh(2);
    const [admin, member] = mesh.hosts.map(({ key }) => key) as [PeerKey, PeerKey];
    mesh.feed(member, { kind: "ask-flow-page", host: admin, after: "" });
    expect(mesh.flowOutputs.splice(0)).toEqual([{ kind: "flow-page-received", host: admin, page: undefined }]);
    mesh.feed(admin, { kind: "ask-flow-page", host: member, after: "key" });
    const [wanted] = mesh.flowOutputs.splice(0);
    if (wanted?.kind !== "flow-page-wanted") return expect.fail("the host was not asked");
    expect([wanted.host, wanted.query.after]).toEqual([admin, "key"]);
    for (const _ of [1, 2]) mesh.feed(member, { ...wanted, kind: "flow-page", page });
    expect(mesh.flowOutputs).toEqual([{ kind: "flow-page-received", host: member, page }]);
  });

  it("is not taken for the answer to a later question", () => {
    const mesh = new Mesh(2);
    const [admin, member] = mesh.hosts.map(({ key }) => key) as [PeerKey, PeerKey];
    for (const after of ["first", "second"]) mesh.feed(admin, { kind: "ask-flow-page", host: member, after });
    for (const [at, wanted] of mesh.flowOutputs.splice(0).entries())
      if (wanted.kind === "flow-page-wanted")
        mesh.feed(member, { ...wanted, kind: "flow-page", page: Uint8Array.of(at) });
    expect(mesh.flowOutputs).toMatchObject([{ page: Uint8Array.of(1) }]);
  });
});

it("a flood of announced probes finds an end each second", () => {
  const mesh = new Mesh(2);
  const [admin, member] = mesh.hosts.map(({ key }) => key) as [PeerKey, PeerKey];
  const probe = { from: "10.32.0.1", to: "10.32.0.2", protocol: "tcp", port: 80 } as const;
  for (mesh.now = 0; mesh.now < 2_000; mesh.now++) mesh.feed(member, { kind: "announce-probe", host: admin, probe });
  expect(mesh.flowOutputs).toHaveLength(40);
  expect(mesh.flowOutputs[0]).toMatchObject({ host: member, probe });
});

it("a host's settings go only to an admin, and once for each question", () => {
  const mesh = new Mesh(2);
  const [admin, member] = mesh.hosts.map(({ key }) => key) as [PeerKey, PeerKey];
  const settings = Uint8Array.of(1, 2, 3);
  mesh.feed(member, { kind: "ask-settings", host: admin });
  expect(mesh.flowOutputs).toEqual([]);
  mesh.feed(admin, { kind: "ask-settings", host: member });
  const [wanted] = mesh.flowOutputs.splice(0);
  if (wanted?.kind !== "settings-wanted") return expect.fail("the host was not asked");
  for (const _ of [1, 2]) mesh.feed(member, { ...wanted, kind: "settings", settings });
  expect(mesh.flowOutputs).toEqual([{ kind: "settings-received", host: member, settings }]);
});
