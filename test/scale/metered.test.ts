/**
 * The budgets of one host with `--conn-limit 4` in a mesh whose other hosts are all connected to each other
 * (docs/guides/metered.md). Every other host has it as a target, as if all had joined through it.
 */
import { beforeAll, describe, expect, test } from "vitest";
import type { Millis } from "../../base/time.ts";
import { sessionLifetimeMs } from "../../datapath/session.ts";
import type { Host } from "../simulation/host.ts";
import { MeasuredMesh } from "./events.ts";
import { defaultConnectionLimit, type LargeMesh } from "./large-mesh.ts";

const hosts = process.env["WEAVE_TEST_FULL"] === "1" ? 50 : 8;
/** The metered host's control traffic in the minute after an event. It grows with the hosts that announce a link. */
const budgetBytes = { reboot: 13_000 + 250 * hosts, joinThroughIt: 45_000 + 3_500 * hosts, join: 12_000 + 300 * hosts };
const limit = 4;
const timeout = 3_600_000;
const minuteMs: Millis = 60_000;
const dayMs: Millis = 86_400_000;
/** The simulator's heartbeats have no size. This is the budget of `idle-bytes.slow.test.ts` for both directions of a path. */
const pathBytesPerMinute = 2 * 195;

describe(`one host with ${limit} connections among ${hosts}`, { timeout }, () => {
  let mesh: LargeMesh;
  let metered: Host;

  const connections = (host: Host) => host.router?.status().mesh.connections ?? [];
  const neighbours = () => connections(metered).flatMap(({ state, peer }) => (state === "established" ? [peer] : []));
  const stranger = () =>
    mesh.running.findLast((host) => host !== metered && !neighbours().includes(host.identity.key)) as Host;

  /** Returns the metered host's control traffic in the minute after `event`, when all hosts agree again. */
  function costOf(event: () => void) {
    const meter = mesh.network.meter(metered.index);
    event();
    mesh.run(minuteMs);
    expect(mesh.allHold(mesh.converged())).toBe(true);
    expect(neighbours()).toHaveLength(limit);
    return meter;
  }

  beforeAll(() => {
    const measured = new MeasuredMesh({ hosts, connectionLimit: defaultConnectionLimit, seed: 1 });
    measured.measure("boot");
    mesh = measured.mesh;
    metered = mesh.host(2);
  }, timeout);

  test("a restart with the lower limit ends the other connections, and no host reports them as failing", () => {
    expect(neighbours()).toHaveLength(hosts - 1);
    costOf(() => {
      metered.kill();
      metered.launch = { ...metered.launch, connectionLimit: limit };
      metered.start();
    });
    const states = new Set(mesh.running.flatMap(connections).map(({ state }) => state));
    expect(states).toEqual(new Set(["established", "not-needed"]));
  });

  test("idle, it is never dialled, and has less than 10 MB of traffic a day", () => {
    // Sessions with the former neighbours end after five minutes without traffic.
    mesh.run(5 * minuteMs);
    const meter = mesh.network.meter(metered.index);
    let pathBytes = 0;
    // Every periodic task runs within the lifetime of a session. The rarest is the renewal of its keys.
    for (let ms = 0; ms < sessionLifetimeMs; ms += minuteMs) {
      mesh.run(minuteMs);
      pathBytes += pathBytesPerMinute * metered.twin.tableSizes().sessions;
    }
    expect(meter.connections).toBe(0);
    expect(((meter.bytes + pathBytes) * dayMs) / sessionLifetimeMs).toBeLessThan(10e6);
  });

  test("another host's reboot costs it little", () => {
    const host = stranger();
    const cost = costOf(() => {
      host.powerCut(false);
      host.start();
    });
    expect(cost.connections).toBeLessThanOrEqual(2);
    expect(cost.bytes).toBeLessThan(budgetBytes.reboot);
  });

  test("a host joins through it, and connects to the others", () => {
    const newcomer = mesh.host(hosts);
    newcomer.launch = { ...newcomer.launch, targets: [metered.name] };
    const cost = costOf(() => newcomer.start());
    expect(connections(newcomer).filter(({ state }) => state === "established").length).toBeGreaterThanOrEqual(
      hosts - 1,
    );
    expect(cost.bytes).toBeLessThan(budgetBytes.joinThroughIt);
  });

  test("a join through another host costs it little", () => {
    const newcomer = mesh.host(hosts + 1);
    newcomer.launch = { ...newcomer.launch, targets: ["h1"] };
    expect(costOf(() => newcomer.start()).bytes).toBeLessThan(budgetBytes.join);
  });
});
