/**
 * Chooses the addresses that a router dials to connect to the cluster's nodes. Pure.
 *
 * A Node does not say which site it is in, so its addresses are tried in turn. An address works only if the router with
 * the Node's key answers, because two sites may use the same private addresses.
 * See docs/design/kubernetes.md#nodes-in-several-sites.
 */
import type { PeerKey } from "../base/host-id.ts";
import type { Millis } from "../base/time.ts";
import type { NodeFacts } from "./nodes.ts";

type Dialled = Pick<NodeFacts, "name" | "key" | "internal" | "external">;

export interface MeshView {
  /** The remote address of each established connection, by the peer's key. */
  readonly connected: ReadonlyMap<string, string>;
  /** The keys of the routers that this router reaches, directly or through other routers. */
  readonly reachable: ReadonlySet<string>;
  /** The addresses that this router dials now. */
  readonly targets: ReadonlySet<string>;
  /** The targets at which another router refused this router. */
  readonly refused: ReadonlySet<string>;
}

const dialledMax = 20;
const externalMin = 3;
/**
 * How long only a node's first address is dialled before the others are tried. Within a site the first address is the
 * shortest path, and traffic to an ExternalIP may cost money.
 */
export const headStartMs: Millis = 10_000;
/**
 * How long only the first address is dialled, in place of `headStartMs`, if the node is unreachable but its router has
 * answered before. That router is probably restarting, or waiting for an admission.
 */
export const longHeadStartMs: Millis = 120_000;
/**
 * How long to dial a node that is reachable only through other routers. After this time the node is assumed to be
 * behind another NAT. Dialling stops because every failing target causes a warning.
 */
export const giveUpMs: Millis = 30_000;

/**
 * Returns the first `dialledMax` nodes, plus the first `externalMin` nodes with an ExternalIP, because nodes without
 * one may all be behind NATs. The mesh discovers the remaining nodes by itself.
 */
function firstOf<Node extends Dialled>(nodes: readonly Node[]): readonly Node[] {
  const withExternal = nodes.filter(({ external }) => external.length > 0);
  return [...new Set([...nodes.slice(0, dialledMax), ...withExternal.slice(0, externalMin)])];
}

/**
 * Returns the nodes that the node `self` dials: its successors in a circle of all node names, so that the hosts stay
 * connected when many are gone.
 */
export function dialledBy<Node extends Dialled>(self: string, nodes: readonly Node[]): readonly Node[] {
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
  /**
   * The attempts to connect, indexed by a node's name, key and addresses. If one of these changes, a new attempt
   * begins.
   */
  #attempts: ReadonlyMap<string, Attempt> = new Map();

  /** Whether time alone may still change the targets. */
  isWaiting(now: Millis): boolean {
    return [...this.#attempts.values()].some(
      ({ state, since }) => state !== "connected" && now - since < longHeadStartMs,
    );
  }

  /**
   * Returns the addresses to dial now. The addresses of this node itself, `own`, are left out: a node in another site
   * may have the same ones.
   */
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
  let state: Attempt["state"] = "unreachable";
  if (connected.has(key)) state = "connected";
  else if (reachable.has(key)) state = "indirect";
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
