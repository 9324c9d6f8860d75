/**
 * Machines come and go on one token for five ephemeral hosts, while either of two admins is off (decision 0184 and
 * mesh/members/README.md#ephemeral-hosts).
 */

import { expect, test } from "vitest";
import type { IpamReply } from "../../ipam-crdt/ipam-types.ts";
import { sizeOf } from "../../ipam-crdt/range.ts";
import { noTerms } from "../../mesh/members/terms.ts";
import { alike, range, worldOf } from "./by-hand.ts";
import type { Host } from "./host.ts";
import { Workload } from "./workload.ts";

const places = 5;
const terminations = process.env["WEAVE_TEST_FULL"] === "1" ? 200 : 30;
const dayMs = 86_400_000;

function fleet() {
  const world = worldOf(alike(2 + places));
  const [first, second, ...workers] = world.hosts as [Host, Host, ...Host[]];
  const admins = [first, second];
  const workload = new Workload(world);
  const waitFor = (what: string, isDone: () => boolean) => {
    const isChecked = () => {
      world.ownership.check();
      return isDone();
    };
    expect(world.runUntil(isChecked, 120_000), `${what} at ${world.time.now} ms`).toBe(true);
  };
  const lists = (evaluate: Host, { identity }: Host, wanted: string) =>
    evaluate.members.some(({ peer, state }) => peer === identity.key && state === wanted);

  for (const admin of admins) world.launch(admin);
  waitFor("the second host's ring", () => second.ipam?.range !== undefined);
  workload.start({ kind: "recover", host: second.index, dismisses: false });
  waitFor("the second admin", () => lists(first, second, "admin"));
  const secret = world.random("token").bytes(16);
  const terms = { ...noTerms, ephemeralSeconds: 10 };
  first.request({ kind: "invite", secret, uses: places, seconds: 30 * 86_400, terms }, () => undefined);
  const invitationOn = ({ router }: Host) =>
    router?.machines.members.status().invitations.find(({ uses }) => uses === places);
  waitFor("the invitation", () => invitationOn(second) !== undefined);
  const join = { recoveryKey: first.router!.status().members.recoveryKey!, secret, addresses: [] };
  // An admin that has never owned addresses could give none while the founder is off.
  workload.start({ kind: "attach", host: second.index, container: "own" });
  waitFor("the second admin's addresses", () => workload.answered === 1);

  /** Starts the machines, and a container on each. A machine that has a disk starts without the token. */
  const start = () => {
    for (const worker of workers) {
      const membership = worker.disk.keys("member/").length > 0 ? {} : { join };
      worker.launch = { ...worker.launch, targets: ["h1", "h2"], membership };
      worker.start();
    }
    const evaluate = admins.find(({ running }) => running)!;
    const isIn = (worker: Host) => lists(evaluate, worker, "member") && worker.ipam?.state === "ready";
    waitFor("five members", () => workers.every(isIn));
    const answered = workload.answered + places;
    for (const { index } of workers) workload.start({ kind: "attach", host: index, container: "job" });
    waitFor("five addresses", () => workload.answered === answered);
    expect(invitationOn(evaluate)?.used).toBe(places);
  };
  const end = (worker: Host) => {
    worker.powerCut(false);
    world.ledger.forgetHost(worker.index);
  };
  /** The two requests of router/process/power-off.ts, with its limits. */
  const powerOff = (hosts: readonly Host[]) => {
    const replies: string[] = [];
    for (const worker of hosts) {
      world.ledger.forgetHost(worker.index);
      world.ledger.endQuarantines(worker.index);
      const note = (reply: IpamReply) => replies.push(reply.ok ? "left" : `${worker.name}: ${reply.message}`);
      const depart = () => worker.request({ kind: "depart" }, note, 2_000);
      worker.request({ kind: "leave" }, depart, 2_000);
    }
    waitFor("the departures", () => replies.length === hosts.length);
    expect(replies, `at ${world.time.now} ms`).toEqual(hosts.map(() => "left"));
    for (const worker of hosts) end(worker);
  };
  return { world, admins, workers, waitFor, invitationOn, start, end, powerOff };
}

test(`${terminations} joins and terminations leak no place and no address`, { timeout: 600_000 }, () => {
  const { world, admins, workers, waitFor, invitationOn, start, end, powerOff } = fleet();
  const ownersOn = (admin: Host) => admin.ipam!.owners.filter(({ addresses }) => addresses > 0).map(({ key }) => key);
  for (let round = 0; round < terminations / places; round++) {
    start();
    // In turn the first admin is off, then the second one, then none. So hosts end under another admin than admitted them.
    const off = admins[round % 3];
    for (const admin of admins) if (admin !== off) admin.start();
    waitFor("the admins' launch", () => admins.every((admin) => admin === off || admin.ipam?.isCautious === false));
    off?.powerCut(false);
    const evaluate = admins.find(({ running }) => running)!;
    const [vanished, ...others] = workers as [Host, ...Host[]];
    const isAway = (worker: Host) => !worker.router?.topology()?.peers.get(off!.identity.key)?.reachable;
    if (off) waitFor("the loss of the admin", () => workers.every(isAway));
    end(vanished);
    powerOff(others);
    // The places and the addresses of the hosts that powered off are free at once.
    waitFor("the departures' records", () => invitationOn(evaluate)?.used === 1);
    for (const { identity } of others) expect(ownersOn(evaluate)).not.toContain(identity.key);
    // The last machine is started again. New ones replace the others.
    for (const worker of workers.slice(0, -1)) worker.replace();
  }
  for (const admin of admins) admin.start();
  start();
  powerOff(workers);
  world.run(30_000);
  world.skippedMs += dayMs;
  for (const admin of admins) admin.skip(dayMs);
  const isAdmin = (key: string) => admins.some(({ identity }) => identity.key === key);
  waitFor("the vanished hosts' addresses", () => admins.every((admin) => ownersOn(admin).every(isAdmin)));
  expect(admins.map((admin) => invitationOn(admin)?.used)).toEqual([0, 0]);
  expect(sizeOf(admins.flatMap((admin) => admin.ipam!.owned))).toBe(2 ** (32 - range.prefixLength));
  expect(world.violations).toEqual([]);
});
