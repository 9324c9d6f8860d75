/**
 * The workload: containers start, ask again, claim an address of their own, and go; operators connect and forget;
 * containers send. Every answer passes the ledger. A container has one request under way at a time; one whose router
 * died before it answered may ask again, as a CNI plugin does.
 */
import type { Cidr } from "../../base/address.ts";
import { randomBelow } from "../../base/random.ts";
import type { Millis } from "../../base/time.ts";
import type { IpamReply } from "../../ipam-crdt/ipam-types.ts";
import type { RouterRequest } from "../../router/core/core-types.ts";
import { ownerOf } from "./address-ledger.ts";
import type { MembersWork } from "./operator.ts";
import type { World } from "./world.ts";

export type Work =
  | MembersWork
  /** A container is attached; the same one again must get the same address. Without `subnet`: in the default network. */
  | { readonly kind: "attach"; readonly host: number; readonly container: string; readonly subnet?: Cidr }
  | { readonly kind: "detach"; readonly host: number; readonly container: string }
  | { readonly kind: "claim"; readonly host: number; readonly container: string; readonly address: Cidr }
  | { readonly kind: "connect"; readonly host: number; readonly target: string }
  | { readonly kind: "forget"; readonly host: number; readonly target: string };

type ContainerWork = Extract<Work, { readonly container: string }>;

const trafficEveryMs: Millis = 400;

export class Workload {
  answered = 0;
  refused = 0;
  readonly #world: World;
  /** Containers with a request under way, and the launch of their router that has it. */
  readonly #busy = new Map<string, number>();

  constructor(world: World) {
    this.#world = world;
  }

  /** Does one piece of work now, if the host's router runs. */
  start(piece: Work): void {
    const host = this.#world.host(piece.host);
    if (!host.running || host.leaving) return;
    switch (piece.kind) {
      case "attach":
      case "claim":
      case "detach":
        this.#container(piece);
        return;
      case "eject":
      case "undo-eject":
      case "recover":
        this.#world.operator.start(piece);
        return;
      case "connect":
        host.request({ kind: "connect", targets: [piece.target], replace: false }, () => undefined);
        return;
      case "forget":
        host.request({ kind: "forget", targets: [piece.target] }, () => undefined);
        return;
    }
  }

  /** Containers of random pairs of hosts send to each other until `end`, so that sessions are wanted and renewed. */
  keepSending(end: Millis): void {
    const world = this.#world;
    const random = world.random("traffic");
    const send = () => {
      const from = world.host(randomBelow(random, world.hosts.length));
      const to = world.host(randomBelow(random, world.hosts.length));
      if (from !== to && from.twin.running && to.twin.shortId !== 0) from.twin.send(to.twin.shortId);
      if (world.time.now < end) world.time.after(trafficEveryMs, send);
    };
    world.time.after(trafficEveryMs, send);
  }

  #container(piece: ContainerWork): void {
    const world = this.#world;
    const host = world.host(piece.host);
    const { launches } = host;
    const name = `${piece.host} ${piece.container}`;
    if (this.#busy.get(name) === launches) return;
    this.#busy.set(name, launches);
    if (piece.kind === "detach") world.ledger.release(world.time.now, piece);
    this.#afterClaim(piece, () => {
      host.request(requestOf(piece), (reply) => {
        this.#busy.delete(name);
        this.#take(piece, reply);
      });
    });
  }

  /**
   * A restored router may not know that a container has an address. It then claims the address first, as `claimInUse` in
   * features/containers/adoption.ts does. If the claim fails, the container gets a second address, which the ledger does not model.
   */
  #afterClaim(piece: ContainerWork, ask: () => void): void {
    const host = this.#world.host(piece.host);
    const address = this.#world.ledger.heldBy(piece);
    const isKnown = host.ipam?.allocations.some(({ addresses }) => addresses.some((one) => one.address === address));
    // A store that is still checked may turn out to be older than that of a clone.
    const isCertain = isKnown !== false && host.ipam?.state !== "confirming";
    if (piece.kind !== "attach" || address === undefined || isCertain) {
      ask();
      return;
    }
    const claim = { kind: "claim", host: piece.host, container: piece.container } as const;
    host.request(
      requestOf({ ...claim, address: { address, prefixLength: host.launch.range.prefixLength } }),
      (reply) => {
        if (reply.ok) ask();
        else this.#busy.delete(`${piece.host} ${piece.container}`);
      },
    );
  }

  #take(piece: ContainerWork, reply: IpamReply): void {
    const world = this.#world;
    if (reply.ok) this.answered++;
    else this.refused++;
    if (!reply.ok) world.log(`h${piece.host + 1} refused to ${piece.kind} ${piece.container}: ${reply.code}`);
    const host = world.host(piece.host);
    // Earlier requests are abandoned with the container.
    if (host.leaving) return;
    if (!reply.ok || !("addresses" in reply)) return;
    if (piece.kind === "detach") {
      for (const { address } of reply.addresses) world.ledger.endUnseen(piece, address);
      return;
    }
    if (host.fenced) world.violate(`${host.name} is fenced and gives`);
    const holder = { host: piece.host, container: piece.container };
    for (const { address } of reply.addresses) world.give(holder, address, piece.kind === "claim");
  }
}

function requestOf(piece: ContainerWork): RouterRequest {
  const owner = ownerOf(piece.container);
  switch (piece.kind) {
    case "attach":
      return { kind: "allocate", owner, subnet: piece.subnet };
    case "claim":
      return { kind: "claim", owner, address: piece.address };
    case "detach":
      return { kind: "release", owner, address: undefined };
  }
}
