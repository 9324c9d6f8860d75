/** The listening sockets of all networks that this host serves, and their servers. */
import { closeSync } from "node:fs";
import type { PeerKey } from "../../../base/host-id.ts";
import type { Clock } from "../../../base/time.ts";
import { loadAddon } from "../../../host/addon.ts";
import { ownNetnsIdentity } from "../../../host/netns.ts";
import { HeldSockets } from "../../held-sockets.ts";
import type { Listing } from "../listing.ts";
import { Catalog } from "./catalog.ts";
import { DockerApiServer } from "./server.ts";
import { SocketFile, type SocketPaths } from "./socket-file.ts";
import { Throttle } from "./throttle.ts";

interface Served {
  readonly file: SocketFile;
  readonly descriptor: number;
  readonly catalog: Catalog;
  /** Undefined until the listing is known. Connections wait in the socket's backlog until then. */
  server?: DockerApiServer;
}

export class Sockets {
  readonly #paths: SocketPaths;
  readonly #self: PeerKey;
  readonly #held: HeldSockets;
  readonly #throttle: Throttle;
  /** The previous router's sockets, by `SocketFile.boundName`, until the first call of `serve`. */
  readonly #inherited = new Map<string, number>();
  readonly #served = new Map<string, Served>();

  constructor(paths: SocketPaths, self: PeerKey, clock: Clock) {
    this.#paths = paths;
    this.#self = self;
    this.#throttle = new Throttle(clock);
    this.#held = HeldSockets.at(paths.datapathSocket);
    // Take them now, because unclaimed sockets are closed soon after the DNS server has begun.
    const take = () => this.#held.take(ownNetnsIdentity, "unix");
    for (let descriptor = take(); descriptor !== undefined; descriptor = take()) {
      const [, , name = ""] = loadAddon().describeSocket(descriptor).split(" ");
      if (this.#inherited.has(name)) closeSync(descriptor);
      else this.#inherited.set(name, this.#held.add(descriptor));
    }
  }

  /**
   * Serves exactly these listings, and restores each socket's file if something has changed it.
   * @throws if a socket cannot be created or removed. The other networks are served nevertheless.
   */
  serve(listings: ReadonlyMap<string, Listing>): void {
    const failures: string[] = [];
    for (const network of new Set([...this.#served.keys(), ...listings.keys()])) {
      const listing = listings.get(network);
      try {
        if (listing === undefined) this.#remove(network)?.file.remove();
        else this.#update(network, listing);
      } catch (error) {
        failures.push(`${this.#paths.discovery}/${network}: ${(error as Error).message}`);
      }
    }
    for (const descriptor of this.#inherited.values()) {
      this.#held.remove(descriptor);
      closeSync(descriptor);
    }
    this.#inherited.clear();
    if (failures.length > 0) throw new Error(failures.join("; "));
  }

  /** Stops serving. The files stay, and the datapath process keeps the sockets open for the next router. */
  close(): void {
    this.#held.end();
    for (const network of this.#served.keys()) this.#remove(network);
  }

  #update(network: string, listing: Listing): void {
    if (this.#served.get(network)?.file.isBound() === false) this.#remove(network);
    const served = this.#served.get(network) ?? this.#open(network);
    if (listing.isKnown) {
      served.catalog.update(listing, Date.now());
      served.server ??= new DockerApiServer(served.descriptor, served.catalog, this.#throttle);
      served.server.notify();
    }
    served.file.publish();
  }

  #open(network: string): Served {
    const file = new SocketFile(this.#paths, network);
    const inherited = file.isBound() ? this.#inherited.get(file.boundName) : undefined;
    if (inherited !== undefined) this.#inherited.delete(file.boundName);
    const served = {
      file,
      descriptor: inherited ?? this.#held.add(file.bind()),
      catalog: new Catalog(network, this.#self),
    };
    this.#served.set(network, served);
    return served;
  }

  #remove(network: string): Served | undefined {
    const served = this.#served.get(network);
    if (served === undefined) return undefined;
    this.#served.delete(network);
    this.#held.remove(served.descriptor);
    if (served.server === undefined) closeSync(served.descriptor);
    else served.server.close();
    return served;
  }
}
