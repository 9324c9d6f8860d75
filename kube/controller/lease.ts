/**
 * The Lease that lets one controller act at a time. A Deployment does not ensure this, because a container keeps
 * running when its kubelet fails. Two controllers would share one identity, and would give the same addresses to
 * different nodes.
 *
 * Each controller measures time with its own monotonic clock, so the clocks of nodes need not agree.
 */
import { randomUUID } from "node:crypto";
import { hostname } from "node:os";
import type { Millis } from "../../base/time.ts";
import type { ApiServer } from "../api-server.ts";
import type { Lease } from "../objects.ts";

/** A controller takes over the Lease after it has seen it unchanged for this long. */
const expiresMs: Millis = 30_000;
/** How long the holder may act after it sent a renewal. The margin up to `expiresMs` gives it time to stop. */
const heldMs: Millis = 20_000;

export class ControllerLease {
  readonly #server: ApiServer;
  readonly #path: string;
  readonly #now: () => Millis;
  readonly #self = `${hostname()}_${randomUUID()}`;
  #seen: { readonly version: string | undefined; readonly at: Millis } | undefined;
  #term: { until: Millis } | undefined;

  constructor(server: ApiServer, namespace: string, now: () => Millis) {
    this.#server = server;
    this.#path = `/apis/coordination.k8s.io/v1/namespaces/${namespace}/leases/weave-controller`;
    this.#now = now;
  }

  /**
   * Identifies the current period of leadership: the same object for as long as this controller holds the Lease without
   * a gap. Undefined if the controller does not hold the Lease, and so must not act.
   */
  get term(): object | undefined {
    return this.#term && this.#now() < this.#term.until ? this.#term : undefined;
  }

  /** Renews the Lease, or takes it if it is free or expired. @throws the errors of `ApiServer` */
  async claim(): Promise<void> {
    const lease = await this.#server.call<Lease>("GET", this.#path);
    const now = this.#now();
    const version = lease.metadata.resourceVersion;
    const holder = lease.spec?.holderIdentity;
    if (!this.#seen || this.#seen.version !== version) this.#seen = { version, at: now };
    if (holder !== this.#self) this.#term = undefined;
    if (holder && holder !== this.#self && now - this.#seen.at < expiresMs) return;
    // The API server requires microseconds. It refuses the write if the Lease changed since it was read.
    const renewTime = new Date().toISOString().replace("Z", "000Z");
    const spec = { holderIdentity: this.#self, leaseDurationSeconds: expiresMs / 1_000, renewTime };
    await this.#server.call("PUT", this.#path, { ...lease, spec });
    this.#term = Object.assign(this.term ?? {}, { until: now + heldMs });
  }

  /** Gives up the Lease, so that the next controller need not wait for its expiry. @throws the errors of `ApiServer` */
  async release(): Promise<void> {
    if (!this.term) return;
    this.#term = undefined;
    const lease = await this.#server.call<Lease>("GET", this.#path);
    if (lease.spec?.holderIdentity === this.#self) await this.#server.call("PUT", this.#path, { ...lease, spec: {} });
  }
}
