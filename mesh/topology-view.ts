/**
 * The snapshot that the rest of the router sees: every peer with its record, whether we reach it, whether it is stale
 * (its control connections are lost, but its datapath answers), and where its UDP port is. Cost: O(peers) for each
 * change, plus the links of peers that are not our neighbours.
 */
import { type Endpoint, parseHostPort } from "../base/address.ts";
import type { HostId, PeerKey } from "../base/host-id.ts";
import { linkAddress } from "../base/link-address.ts";
import type { Connection } from "./connections/connection.ts";
import { isSelective } from "./connections/connection-choice.ts";
import type { MeshPeerView, TopologyView } from "./mesh-types.ts";
import type { OwnRecord } from "./own-record.ts";
import { sightedUnderlay, throughMapping } from "./peer-endpoints.ts";
import { linksOf, type PeerRecord } from "./peer-record.ts";
import type { Routes } from "./routes/routes.ts";

export interface ViewSources {
  readonly self: PeerKey;
  readonly connectionLimit: number;
  readonly records: ReadonlyMap<PeerKey, PeerRecord>;
  readonly routes: Routes;
  readonly nameOf: (peer: PeerKey) => string;
  readonly isConfined: (peer: PeerKey) => boolean;
  readonly own: OwnRecord;
  readonly mapped: ReadonlyMap<PeerKey, Endpoint>;
  readonly active: ReadonlyMap<PeerKey, Connection>;
}

export function createTopologyView(sources: ViewSources): TopologyView {
  const peers = new Map<PeerKey, MeshPeerView>();
  for (const record of sources.records.values())
    if (!record.withdrawn || record.key === sources.self) peers.set(record.key, new RecordView(sources, record));
  return { self: sources.self, peers, routes: sources.routes.view() };
}

/**
 * Whether a peer is *present*: reachable over control connections, or stale. The datapath and all features use this.
 */
export function isPresent(peer: Pick<MeshPeerView, "reachable" | "stale"> | undefined): boolean {
  return peer !== undefined && (peer.reachable || peer.stale);
}

/** The view of one peer. It computes the peer's endpoint and links lazily, because most are never read. */
class RecordView implements MeshPeerView {
  readonly reachable: boolean;
  readonly stale: boolean;
  readonly #sources: ViewSources;
  readonly #record: PeerRecord;
  #underlay: Endpoint | undefined;
  #isUnderlayKnown: boolean;

  constructor(sources: ViewSources, record: PeerRecord) {
    const isSelf = record.key === sources.self;
    this.#sources = sources;
    this.#record = record;
    this.reachable = isSelf || sources.routes.reaches(record.key);
    // A new connection over datagrams counts for routes only when both records list it. Until then the peer counts as
    // stale, so that its frames pass.
    const isUnlisted = !this.reachable && sources.active.get(record.key)?.isTcp === false;
    this.stale = sources.own.isStale(record.key) || isUnlisted;
    this.#isUnderlayKnown = isSelf;
  }

  get key(): PeerKey {
    return this.#record.key;
  }

  get id(): HostId {
    return this.#record.hostId;
  }

  get name(): string {
    return this.#sources.nameOf(this.key);
  }

  get shortId(): number {
    return this.#record.shortId;
  }

  get isStub(): boolean {
    return this.#record.isStub;
  }

  get isSelective(): boolean {
    const { connectionLimit, routes } = this.#sources;
    return isSelective(this.#record.connectionLimit, connectionLimit, routes.reached);
  }

  get underlay(): Endpoint | undefined {
    if (!this.#isUnderlayKnown) this.#underlay = underlayOf(this.#sources, this.#record);
    this.#isUnderlayKnown = true;
    return this.#underlay && throughMapping(this.#underlay, this.#sources.mapped.get(this.key));
  }

  get connections(): MeshPeerView["connections"] {
    return linksOf(this.#record);
  }
}

/** Returns the peer's UDP endpoint: from our current or last connection to it, or else as its neighbours see it. */
function underlayOf(sources: ViewSources, record: PeerRecord): Endpoint | undefined {
  const active = sources.active.get(record.key);
  if (active) return { host: active.peerHost, port: record.port };
  const remembered = sources.own.remoteOf(record.key);
  const remote = remembered === undefined ? undefined : parseHostPort(linkAddress(remembered), record.port);
  if (remote) return { host: remote.host, port: record.port };
  return sightedUnderlay(sources.records, record, sources.self, sources.isConfined);
}
