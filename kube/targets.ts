/**
 * Chooses the addresses that a router dials to connect to the cluster's nodes. Pure.
 *
 * A Node does not name its site, so its addresses are tried. Its key decides whether an address works, because two
 * sites may use the same private addresses. See docs/decisions/0050-nodes-in-several-sites.md.
 */
import type { PeerKey } from "../base/host-id.ts";
import type { Millis } from "../base/time.ts";
import type { NodeFacts } from "./nodes.ts";

type Dialled = Pick<NodeFacts, "name" | "key" | "internal" | "external">;

export interface MeshView {
  /** The remote address of each established connection. */
  readonly connected: ReadonlyMap<string, string>;
  /** Keys of the routers that it reaches, also through others. */
  readonly reachable: ReadonlySet<string>;
  /** The addresses that it dials now. */
  readonly targets: ReadonlySet<string>;
  /** Targets at which a router refused it. */
  readonly refused: ReadonlySet<string>;
}

const dialledMax = 20;
const externalMin = 3;
/** A node's first address gets this head start. Within a site it is the shortest path, and an ExternalIP may cost money. */
export const headStartMs: Millis = 10_000;
/** The head start where a router has answered. It is probably restarting, or waits for an admission. */
export const longHeadStartMs: Millis = 120_000;
/** A node that runs and was not connected within this time is behind another NAT. A target that fails is a warning. */
export const giveUpMs: Millis = 30_000;

/** The first nodes, and the first ones with an ExternalIP: all others may be behind NATs. The mesh finds the rest by itself. */
function firstOf<One extends Dialled>(nodes: readonly One[]): readonly One[] {
  const withExternal = nodes.filter(({ external }) => external.length > 0);
  return [...new Set([...nodes.slice(0, dialledMax), ...withExternal.slice(0, externalMin)])];
}

/** The next nodes in a circle of all names, so that the hosts stay connected when many are gone. */
export function dialledBy<One extends Dialled>(self: string, nodes: readonly One[]): readonly One[] {
  const others = nodes.toSorted((a, b) => (a.name < b.name ? -1 : 1));
  return firstOf([...others.filter(({ name }) => name > self), ...others.filter(({ name }) => name < self)]);
}

interface Attempt {
  readonly state: "connected" | "indirect" | "unreachable";
  readonly since: Millis;
  /** The address at which the node was last connected. */
  readonly proven: string | undefined;
  readonly wasRefused: boolean;
}

export class Targets {
  /** By a node's name, key and addresses: when one of them changes, the attempt starts again. */
  #attempts: ReadonlyMap<string, Attempt> = new Map();

  /** Whether time alone may still change the targets. */
  isWaiting(now: Millis): boolean {
    return [...this.#attempts.values()].some(
      ({ state, since }) => state !== "connected" && now - since < longHeadStartMs,
    );
  }

  /** `own`: the addresses of the dialling router's node, which a node of another site may have too. */
  update(now: Millis, nodes: readonly Dialled[], view: MeshView, own: readonly string[] = []): readonly string[] {
    const attempts = new Map<string, Attempt>();
    const targets = nodes.flatMap(({ name, key, internal, external }) => {
      const addresses = [...internal, ...external].filter((address) => !own.includes(address));
      if (key === undefined) return addresses.slice(0, 1);
      const id = [name, key, ...addresses].join();
      const attempt = nextAttempt(now, this.#attempts.get(id), key, addresses, view);
      attempts.set(id, attempt);
      return targetsOf(now, attempt, addresses, view);
    });
    this.#attempts = attempts;
    return [...new Set(targets)];
  }
}

function nextAttempt(
  now: Millis,
  before: Attempt | undefined,
  key: PeerKey,
  addresses: readonly string[],
  { connected, reachable, refused }: MeshView,
): Attempt {
  const state = connected.has(key) ? "connected" : reachable.has(key) ? "indirect" : "unreachable";
  return {
    state,
    since: before?.state === state ? before.since : now,
    proven: addresses.find((address) => address === connected.get(key)) ?? before?.proven,
    wasRefused: before?.wasRefused === true || addresses.some((address) => refused.has(address)),
  };
}

function targetsOf(now: Millis, attempt: Attempt, addresses: readonly string[], view: MeshView): readonly string[] {
  const { state, since, proven, wasRefused } = attempt;
  if (state === "connected" || (state === "indirect" && now - since >= giveUpMs))
    return addresses.filter((address) => address === proven);
  const hasAnswered = state === "unreachable" && (proven !== undefined || wasRefused);
  if (now - since >= (hasAnswered ? longHeadStartMs : headStartMs)) return addresses;
  return addresses.filter((address) => address === (proven ?? addresses[0]) || view.targets.has(address));
}
