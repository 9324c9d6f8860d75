/** Plays a non-interference scenario (../README.md#non-interference): the attacker's moves, and then its removal. */
import { assert } from "../../../base/assert.ts";
import type { PeerKey } from "../../../base/host-id.ts";
import type { Millis } from "../../../base/time.ts";
import type { Gossip } from "../../../gossip/gossip.ts";
import { decodeFrame } from "../../../gossip/wire.ts";
import { frame } from "../../../mesh/connections/framing.ts";
import type { Host } from "../host.ts";
import { runPromises } from "../promises.ts";
import type { World } from "../world.ts";
import { Messages } from "./messages.ts";
import { moves, siegeMoves } from "./moves.ts";
import {
  attackerIsRemoved,
  containersWork,
  foreignAddresses,
  meshWorks,
  nothingRemains,
  storageIsBounded,
} from "./rules.ts";
import { attackBeginsAt, type Interference, Stage } from "./stage.ts";
import { metered } from "./work-meter.ts";

export interface MoveStep {
  readonly at: Millis;
  /** A name in `moves`. */
  readonly move: string;
}

/** The most work for one event, in the units of work-meter.ts. */
const stepBudget = 15_000_000;
/** The most work of all hosts from one move to the next. It leaves room for the bursts of gossip/budgets.ts. */
const burstBudget = 150_000_000;
/** The attacker's link has about 0.5 Gbit/s. */
const bytesPerMs = 65_536;
const checkEveryMs: Millis = 200;
/** The time in which a new container or a removal must reach all hosts. */
const spreadMs: Millis = 3_000;
const cleanUpMs: Millis = 60_000;

export function playAttack(world: World, setting: Interference, steps: readonly MoveStep[]): void {
  world.time.afterEach = runPromises;
  new Attack(new Stage(world, setting)).play(steps);
}

/** Makes the host's running router drop the gossip of other hosts that it should forward. */
function stopRelaying({ router, identity }: Host): void {
  assert(router, "the attacker's router runs");
  const gossip = router.machines.gossip as Gossip;
  const step = gossip.step.bind(gossip);
  const isRelayed = (bytes: Uint8Array) => {
    const decoded = decodeFrame(bytes);
    if (!decoded.ok) return false;
    if (decoded.value.kind === "unicast") return decoded.value.unicast.source !== identity.key;
    return decoded.value.kind === "broadcast" && decoded.value.broadcast.source !== identity.key;
  };
  gossip.step = (now, input) => step(now, input).filter((output) => !("bytes" in output && isRelayed(output.bytes)));
}

class Attack {
  readonly #stage: Stage;
  readonly #world: World;
  /** A founder may keep the addresses that it had when it was confined. */
  readonly #foreignAtStart: ReadonlySet<string>;
  /** The work of the current event. */
  #work = 0;
  #workMost = 0;
  /** The work since the last move. */
  #burst = 0;
  #burstMost = 0;

  constructor(stage: Stage) {
    this.#stage = stage;
    this.#world = stage.world;
    this.#foreignAtStart = foreignAddresses(stage);
  }

  play(steps: readonly MoveStep[]): void {
    const [world, stage] = [this.#world, this.#stage];
    this.#watchEvents();
    this.#checkNewSessions();
    let previousAt = attackBeginsAt;
    for (const step of steps) {
      this.#run(step.at - previousAt);
      previousAt = step.at;
      this.#make(step);
    }
    // The last move is a siege. Most of it must arrive before the removal cuts it short.
    this.#run(2 * checkEveryMs);
    stage.startContainers("web");
    this.#expectWithin(spreadMs, () => containersWork(stage, "web"));
    world.operator.start({ kind: "eject", host: stage.attacker.index, releaseSeconds: 0 });
    this.#expectWithin(spreadMs, () => attackerIsRemoved(stage));
    this.#expectWithin(cleanUpMs, () => nothingRemains(stage));
    stage.startContainers("cache");
    this.#expectWithin(cleanUpMs, () => containersWork(stage, "cache"));
    world.log(`the largest step took ${this.#workMost} units of work, and the largest burst ${this.#burstMost}`);
  }

  get #hasFailed(): boolean {
    return this.#world.violations.length > 0;
  }

  /** The handshakes of a restarted datapath must find the honest path, although the attacker offers one as short. */
  #checkNewSessions(): void {
    const stage = this.#stage;
    stopRelaying(stage.attacker);
    stage.sites[2].host.restartDatapath();
    this.#world.runUntil(() => [...meshWorks(stage)].length === 0, cleanUpMs);
    this.#run(checkEveryMs);
  }

  #watchEvents(): void {
    const world = this.#world;
    const honest = new Set<unknown>(this.#stage.sites.map(({ host }) => host.identity.key));
    world.eventListeners.push((host, { name, facts }) => {
      if (
        name === "connection-down" &&
        honest.has(host.identity.key) &&
        honest.has(facts["peer"]) &&
        facts["code"] !== "not-needed"
      )
        world.violate(`${host.name} loses its connection to an honest host: ${facts["code"]}`);
    });
    world.time.afterEach = () => {
      runPromises();
      if (this.#work > stepBudget) world.violate(`a step exceeds its work budget: ${this.#work} units`);
      this.#workMost = Math.max(this.#workMost, this.#work);
      this.#work = 0;
    };
  }

  /** Writes the move's messages into the connections of the attacker's router, which keeps the host connected. */
  #make({ at, move }: MoveStep): void {
    const world = this.#world;
    const { attacker, sites } = this.#stage;
    const only = siegeMoves.has(move) ? sites[0].host.identity.key : undefined;
    if (this.#connections(only).length === 0) {
      // A restart ends the back-off after the connections that earlier moves have ended.
      attacker.kill();
      attacker.start();
      stopRelaying(attacker);
      // A founder has no targets, and the other hosts wait for minutes if it has told them that it is full.
      attacker.request({ kind: "connect", targets: [sites[0].host.name], replace: false }, () => undefined);
      this.#expectWithin(cleanUpMs, () => (this.#connections(only).length > 0 ? [] : ["the attacker cannot connect"]));
      this.#run(checkEveryMs);
    }
    if (this.#hasFailed) return;
    this.#burst = 0;
    world.log(`MOVE ${move}`);
    const known = this.#stage.knowledge(world.random(`move ${at}`));
    const messages = moves.get(move)?.(known, new Messages(known, (type) => world.count(`generated ${type}`))) ?? [];
    const connections = this.#connections(only);
    let sentBytes = 0;
    for (const message of messages) {
      world.time.after(sentBytes / bytesPerMs, () => {
        for (const connection of connections) world.network.write(attacker.index, connection, frame(message));
      });
      sentBytes += message.length;
    }
  }

  #connections(only?: PeerKey) {
    const all = this.#stage.attacker.router?.machines.mesh.status().connections ?? [];
    return all.flatMap(({ connection, state, byDatagrams, peer }) =>
      (only ?? peer) === peer && state === "established" && !byDatagrams ? (connection ?? []) : [],
    );
  }

  /** Lets time pass under the rules that hold at all times. */
  #run(forMs: Millis): void {
    const [world, stage] = [this.#world, this.#stage];
    const charge = (units: number) => {
      this.#work += units;
      this.#burst += units;
    };
    for (let ran = 0; ran < forMs && !this.#hasFailed; ran += checkEveryMs) {
      metered(world.crypto, charge, () => world.run(checkEveryMs));
      if (this.#burst > burstBudget) world.violate(`a burst of messages exceeds its work budget: ${this.#burst} units`);
      this.#burstMost = Math.max(this.#burstMost, this.#burst);
      for (const text of [...meshWorks(stage), ...storageIsBounded(stage), ...containersWork(stage, "db")])
        world.violate(text);
      const taken = foreignAddresses(stage).difference(this.#foreignAtStart);
      if (taken.size > 0) world.violate(`the attacker has taken ${taken.size} addresses of the private network`);
    }
  }

  #expectWithin(ms: Millis, rule: () => Iterable<string>): void {
    for (let ran = 0; ran < ms && !this.#hasFailed && [...rule()].length > 0; ran += checkEveryMs)
      this.#run(checkEveryMs);
    if (!this.#hasFailed) for (const text of rule()) this.#world.violate(text);
  }
}
