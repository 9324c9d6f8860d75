/** The election of several ports on one LAN, in virtual time. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { PeerKey } from "../../base/host-id.ts";
import { helloEveryMs, LanElection, silenceMs } from "./election.ts";
import type { LanHello } from "./hello.ts";
import type { LanRole } from "./lan-rules.ts";

class Port {
  readonly self: { readonly host: PeerKey; readonly session: number };
  readonly election: LanElection;
  readonly sent: LanHello[] = [];
  inbox: LanHello[] = [];
  reach = 1;
  isDeaf = false;
  /** Its router does not run before this time. */
  pausedUntil = 0;

  constructor(name: number) {
    this.self = { host: String(name) as PeerKey, session: 1 };
    this.election = new LanElection(0, this.self, false);
  }

  get role(): LanRole {
    return this.sent.at(-1)?.role ?? "standby";
  }
}

/** Each port reads and sends in turn. Hellos take a round to arrive, so claims can cross. */
function play(ports: readonly Port[], from: number, until: number, each: (now: number) => void = () => {}): void {
  for (let now = from; now < until; now += helloEveryMs) {
    const hellos = ports
      .filter(({ pausedUntil }) => pausedUntil <= now)
      .map((port) => {
        for (const hello of port.inbox.splice(0)) port.election.receive(now, hello);
        const role = port.election.next(now, port.reach);
        const hello = {
          ...port.self,
          sequence: port.sent.length,
          role,
          reach: port.reach,
          network: 0,
          port: "eth1",
          macs: [],
        };
        port.sent.push(hello);
        return hello;
      });
    for (const port of ports) if (!port.isDeaf) port.inbox.push(...hellos);
    each(now);
  }
}

const roles = (ports: readonly Port[]) => ports.map(({ role }) => role);
const portsOf = (count: number) => Array.from({ length: count }, (_, name) => new Port(name));

test("two running routers never forward at once, whatever their pauses and reach, and in the end one of the best does", async () => {
  const change = fc.record({
    port: fc.nat(3),
    reach: fc.nat(3),
    pauseMs: fc.nat(2 * silenceMs),
    nextInMs: fc.nat(30).map((rounds) => rounds * helloEveryMs),
  });
  await fc.assert(
    fc.property(fc.array(change, { maxLength: 30 }), (changes) => {
      const ports = portsOf(4);
      const atMostOne = (now: number) => {
        const running = ports.filter(({ pausedUntil }) => pausedUntil <= now);
        expect(roles(running).filter((role) => role === "forwarding").length).toBeLessThanOrEqual(1);
      };
      let now = 0;
      for (const { port, reach, pauseMs, nextInMs } of changes) {
        Object.assign(ports[port] as Port, { reach, pausedUntil: now + pauseMs });
        play(ports, now, now + nextInMs, atMostOne);
        now += nextInMs;
      }
      play(ports, now, now + 5 * silenceMs, atMostOne);
      const best = Math.max(...ports.map(({ reach }) => reach));
      expect(ports.filter(({ role }) => role !== "standby")).toMatchObject([{ role: "forwarding", reach: best }]);
    }),
  );
});

test("a better port that returns interrupts nothing", () => {
  const ports = portsOf(2);
  (ports[0] as Port).pausedUntil = 5_000;
  play(ports, 0, 5_000);
  play(ports, 5_000, 15_000, () => expect(roles(ports)).toEqual(["standby", "forwarding"]));
});

test("a forwarder gives way to a port that cannot receive", () => {
  const ports = portsOf(2);
  play(ports, 0, 5_000);
  (ports[1] as Port).isDeaf = true;
  play(ports, 5_000, 15_000, () => expect(roles(ports)).not.toEqual(["forwarding", "forwarding"]));
});

test("replayed hellos of a dead forwarder do not delay the takeover", () => {
  const [dead, standby] = portsOf(2) as [Port, Port];
  play([dead, standby], 0, 5_000);
  play([standby], 5_000, 5_000 + silenceMs + 5 * helloEveryMs, () => standby.inbox.push(...dead.sent));
  expect(standby.role).toBe("forwarding");
});

test("a port that may have missed hellos does not take over", () => {
  const [port] = portsOf(1) as [Port];
  play([port], 0, 10_000, (now) => port.election.distrustSilence(now));
  expect(port.role).toBe("standby");
});
