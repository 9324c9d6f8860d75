/**
 * The boundary inside this feature. One half decides which containers this host lists on each network that it serves,
 * and fetches their labels. The other half presents these listings as Docker's API.
 */
import type { PeerKey } from "../../base/host-id.ts";
import type { Input } from "../../base/input.ts";
import type { Network } from "../networks/network.ts";

/** A port that a container or its image declares with `EXPOSE`, `--expose` or `--publish`. */
export interface ExposedPort {
  readonly port: number;
  readonly protocol: "tcp" | "udp" | "sctp";
}

/** A running container that shares its labels, on this host or on an approved one. */
export interface ListedContainer {
  readonly host: PeerKey;
  /** The name that an admin signed for the host. */
  readonly hostName: string;
  /** The runtime's full id. Its host chooses it, so it is unique only together with `host`. */
  readonly id: string;
  /** The name that its runtime shows, without a leading slash. Containers on different hosts may have the same name. */
  readonly name: string;
  /** The name of the network. */
  readonly network: string;
  /** Its addresses on the network, without prefix lengths. The first is IPv4. Its host owns all of them. */
  readonly addresses: readonly string[];
  /** Its DNS names on the network, without the mesh's domain. */
  readonly aliases: readonly string[];
  /** All labels that `docker inspect` shows, including those of the image. They may hold secrets: never log them. */
  readonly labels: Readonly<Record<string, string>>;
  readonly exposedPorts: readonly ExposedPort[];
  /** The image as the user named it, such as `nginx:1.27`. */
  readonly image: string;
  /** When the container was created and last started, in milliseconds since 1970 by its host's clock. */
  readonly createdAt: number;
  readonly startedAt: number;
  /** A container is `unhealthy` while it is paused, too, and until its first check has passed. `none`: it has no check. */
  readonly health: "none" | "healthy" | "unhealthy";
  /** Whether it has received its stop signal. */
  readonly isStopping: boolean;
  /** Whether this host can reach the container's host. Always true for this host's own containers. */
  readonly isReachable: boolean;
}

/** The containers that this host lists on one network. */
export interface Listing {
  /** Undefined while the network does not exist, as before `docker compose up`. It has no containers then. */
  readonly network: Network | undefined;
  /**
   * False while a router that has just started cannot tell yet which containers to list. Clients must wait or get an
   * error then, because they would take a short list for the truth. Once true, it stays true.
   */
  readonly isKnown: boolean;
  /** Sorted by host and id. A container that has not changed keeps its object identity. */
  readonly containers: readonly ListedContainer[];
}

/**
 * The listing of each network that this host serves, by the network's name. A network is a key from
 * `weave discovery add` until `weave discovery rm`. A listing that has not changed keeps its object identity.
 */
export type Listings = Input<ReadonlyMap<string, Listing>>;
