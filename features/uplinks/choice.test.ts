/** The choice among uplinks in virtual time: a host with Wi-Fi and LTE, and members that can be off. */
import { expect, test } from "vitest";
import { type Millis, never } from "../../base/time.ts";
import { type ChoiceInput, UplinkChoice } from "./choice.ts";
import { connectMs, overheadBytes } from "./probe.ts";

const [second, minute, hour, day] = [1_000, 60_000, 3_600_000, 86_400_000];
/** The datapath process reports a dead path after this time. */
const pathDiesMs = 1_500;

/** `portal`: it accepts each TCP connection, and sends a first flight of ten segments. */
type Link = "works" | "dead" | "portal";

class World {
  now: Millis = 0;
  readonly links: Record<string, Link> = { wifi: "works", lte: "works" };
  readonly off = new Set<string>();
  readonly bytes: Record<string, number> = { wifi: 0, lte: 0 };
  /** Each change of the uplink in use, with its time. */
  readonly moves: (readonly [Millis, string])[] = [];
  handshakeMs: Millis = 200;
  /** Members answer datagrams, but not dials. */
  isTcpBlockedOn: string | undefined;
  /** Members answer dials, but have no path or connection yet. */
  areUnheard = false;
  readonly choice: UplinkChoice<string>;
  readonly #members: readonly string[];
  #due: { readonly at: Millis; readonly input: ChoiceInput<string> }[] = [];
  #heardAt: Millis = -never;
  #inUse: string;

  constructor(members = 1, backup?: string, devices = ["wifi", "lte"]) {
    this.#members = Array.from({ length: members }, (_, at) => `h${at}`);
    this.choice = new UplinkChoice({ heardAt: () => this.#heardAt, witnesses: () => this.#members }, backup);
    this.#inUse = backup ?? "wifi";
    this.feed({ kind: "uplinks", devices });
  }

  get inUse(): string {
    return this.#inUse;
  }

  /** Makes a change that kills paths. */
  fail(change: () => void): void {
    change();
    this.#due.push({ at: this.now + pathDiesMs, input: { kind: "suspect" } });
  }

  run(ms: Millis): void {
    for (const end = this.now + ms; this.now < end;) {
      const first = this.#due.toSorted((a, b) => a.at - b.at)[0];
      this.now = Math.min(end, first?.at ?? never, this.choice.wakeAt());
      const isReached = this.links[this.#inUse] === "works" && this.off.size < this.#members.length;
      if (isReached && !this.areUnheard) this.#heardAt = this.now;
      const isDue = first !== undefined && first.at <= this.now;
      if (isDue) this.#due = this.#due.filter((other) => other !== first);
      this.feed(isDue ? first.input : { kind: "wake" });
    }
  }

  feed(input: ChoiceInput<string>): void {
    for (const output of this.choice.step(this.now, input))
      if (output.kind === "probe") this.#probe(output.id, output.device, output.witnesses);
    const inUse = this.choice.inUse ?? "wifi";
    if (inUse !== this.#inUse) this.moves.push([this.now, inUse]);
    this.#inUse = inUse;
  }

  #probe(id: number, device: string, witnesses: readonly string[]): void {
    const link = device === this.isTcpBlockedOn ? "dead" : this.links[device];
    const witness = link === "works" ? witnesses.find((candidate) => !this.off.has(candidate)) : undefined;
    const isOpen = link === "portal" || witness !== undefined;
    const bytes = witnesses.length * (isOpen ? overheadBytes.connected + 16_000 : overheadBytes.unanswered);
    this.bytes[device] = (this.bytes[device] ?? 0) + bytes;
    const at = this.now + (isOpen ? this.handshakeMs : connectMs);
    this.#due.push({ at, input: { kind: "probed", id, witness, bytes } });
  }
}

/** A world that has run for a minute, in which the Wi-Fi has just lost the internet. */
function afterCut(link: Link = "dead", world = new World()): World {
  world.run(minute);
  world.fail(() => {
    world.links["wifi"] = link;
  });
  return world;
}

test("while members answer, no probe is sent, even when other members come and go", () => {
  const world = new World(3);
  for (let round = 0; round < 24; round++) {
    world.fail(() => world.off.add("h0"));
    world.run(30 * minute);
    world.off.clear();
    world.run(30 * minute);
  }
  expect(world).toMatchObject({ bytes: { wifi: 0, lte: 0 }, moves: [] });
});

test.each(["dead", "portal"] as const)("the backup takes over within 6 s from a first uplink that is %s", (link) => {
  const world = afterCut(link);
  world.run(6 * second);
  expect(world.inUse).toBe("lte");
  world.run(day);
  expect(world.moves).toHaveLength(1);
});

test("a host that starts with a dead first uplink takes the backup, and an idle one notices the silence", () => {
  const starting = new World();
  starting.links["wifi"] = "dead";
  starting.run(5 * second);
  const idle = new World();
  idle.run(minute);
  idle.links["wifi"] = "dead";
  idle.run(50 * second);
  expect([starting.inUse, idle.inUse]).toEqual(["lte", "lte"]);
});

test("the only member that is on is found among many", () => {
  const world = new World(12);
  for (let at = 0; at < 11; at++) world.off.add(`h${at}`);
  afterCut("dead", world).run(minute);
  expect(world.inUse).toBe("lte");
});

test("the traffic returns when the first uplink has answered for 10 s, and later after each relapse", () => {
  const world = afterCut();
  const waits = Array.from({ length: 4 }, () => {
    world.run(minute);
    world.links["wifi"] = "works";
    const since = world.now;
    while (world.inUse === "lte") world.run(second);
    world.fail(() => {
      world.links["wifi"] = "dead";
    });
    return Math.floor((world.now - since) / (10 * second)) * 10;
  });
  expect(waits).toEqual([10, 20, 40, 80]);
});

test("a first uplink that works for a few seconds at a time does not get the traffic back", () => {
  const world = afterCut();
  for (let round = 0; round < 100; round++)
    for (const link of ["dead", "works"] as const) {
      world.links["wifi"] = link;
      world.run(7 * second);
    }
  expect(world.moves.map(([, uplink]) => uplink)).toEqual(["lte"]);
});

test("a member that returns during a test moves nothing, whenever it does", () => {
  for (let offMs = 1_000; offMs < 20_000; offMs += 100) {
    const world = new World();
    world.run(minute);
    world.fail(() => world.off.add("h0"));
    world.run(offMs);
    world.off.clear();
    world.areUnheard = true;
    world.run(minute);
    expect(world.moves, `off for ${offMs} ms`).toEqual([]);
  }
});

test("a first uplink that passes datagrams but no dials keeps the traffic after a short outage", () => {
  const world = afterCut();
  world.isTcpBlockedOn = "wifi";
  world.run(4 * second);
  world.links["wifi"] = "works";
  world.run(hour);
  expect(world.moves).toEqual([]);
});

test("a third uplink takes over when the second is dead too, and hands back to the second", () => {
  const world = new World(1, undefined, ["wifi", "lte", "satellite"]);
  Object.assign(world.links, { lte: "dead", satellite: "works" });
  afterCut("dead", world).run(minute);
  world.links["lte"] = "works";
  world.run(minute);
  expect(world.moves.map(([, uplink]) => uplink)).toEqual(["satellite", "lte"]);
});

test("a backup is left when no member answers through any uplink, and at once when the uplinks are gone", () => {
  const [deserted, underVpn] = [afterCut(), afterCut()];
  for (const world of [deserted, underVpn]) world.run(minute);
  deserted.fail(() => deserted.off.add("h0"));
  deserted.run(minute);
  underVpn.feed({ kind: "uplinks", devices: [] });
  expect(deserted.choice.status()).toEqual({ backup: undefined, isUnanswered: true });
  expect([underVpn.choice.status().backup, underVpn.choice.wakeAt()]).toEqual([undefined, never]);
});

test("a new router keeps the backup of the last one until the first uplink answers", () => {
  const world = new World(1, "lte");
  world.links["wifi"] = "dead";
  world.run(hour);
  expect(world.moves).toEqual([]);
  world.links["wifi"] = "works";
  world.run(6 * second);
  expect(world.inUse).toBe("wifi");
});

const unneeded = [1, 2, 20].flatMap((members) =>
  (["works", "dead", "portal"] as const).flatMap((lte) =>
    [day, hour, 20 * second].map((offMs) => ({ members, lte, offMs })),
  ),
);

test.each(unneeded)(
  "an IP family spends under 500 kB a day on a backup ($lte) while all $members members are off for $offMs ms at a time",
  ({ members, lte, offMs }) => {
    const world = new World(members);
    world.links["lte"] = lte;
    while (world.now < day) {
      world.fail(() => {
        for (let at = 0; at < members; at++) world.off.add(`h${at}`);
      });
      world.run(offMs);
      world.off.clear();
      world.run(10 * second);
    }
    expect(world.moves).toEqual([]);
    expect(world.bytes["lte"]).toBeGreaterThan(0);
    expect(world.bytes["lte"]).toBeLessThan(500_000);
  },
);

test("after a week without members, the budget still pays for a takeover", () => {
  const world = new World(4);
  world.fail(() => {
    for (let at = 0; at < 4; at++) world.off.add(`h${at}`);
  });
  world.run(7 * day);
  world.off.clear();
  afterCut("dead", world).run(6 * second);
  expect(world.inUse).toBe("lte");
});
