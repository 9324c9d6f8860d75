/**
 * The Lease that lets one controller act at a time. A Deployment does not ensure this: a container outlives its kubelet. Two
 * controllers have one identity, and would give the same addresses to different nodes.
 *
 * Each controller measures time with its own monotonic clock, so the clocks of nodes need not agree.
 */
import { randomUUID } from "node:crypto";
import { hostname } from "node:os";
import type { Millis } from "../../base/time.ts";
import type { ApiServer } from "../api-server.ts";
import type { Lease } from "../objects.ts";

/** A controller takes a Lease that was unchanged for this time. */
const expiresMs: Millis = 30_000;
/** The holder acts for this time after it sent a renewal. The rest until `expiresMs` is its time to stop. */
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

  /** The same object as long as this controller holds the Lease without a gap; undefined: it must not act. */
  get term(): object | undefined {
    return this.#term && this.#now() < this.#term.until ? this.#term : undefined;
  }

  /** Renews the Lease, or takes it if it is free or expired. @throws the errors of `ApiServer` */
  async claim(): Promise<void> {
    const lease = await this.#server.call<Lease>("GET", this.#path);
    const [now, version, holder] = [this.#now(), lease.metadata.resourceVersion, lease.spec?.holderIdentity];
    if (!this.#seen || this.#seen.version !== version) this.#seen = { version, at: now };
    if (holder !== this.#self) this.#term = undefined;
    if (holder && holder !== this.#self && now - this.#seen.at < expiresMs) return;
    // The API server requires microseconds. It refuses the write if the Lease changed since it was read.
    const renewTime = new Date().toISOString().replace("Z", "000Z");
    const spec = { holderIdentity: this.#self, leaseDurationSeconds: expiresMs / 1_000, renewTime };
    await this.#server.call("PUT", this.#path, { ...lease, spec });
    this.#term = Object.assign(this.term ?? {}, { until: now + heldMs });
  }

  /** Lets the next controller start at once. @throws the errors of `ApiServer` */
  async release(): Promise<void> {
    if (!this.term) return;
    this.#term = undefined;
    const lease = await this.#server.call<Lease>("GET", this.#path);
    if (lease.spec?.holderIdentity === this.#self) await this.#server.call("PUT", this.#path, { ...lease, spec: {} });
  }
}
