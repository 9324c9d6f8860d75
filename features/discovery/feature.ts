/** Discovery: lists the containers of trusted hosts, with their labels, for proxies and monitors (README.md). */
import type { Controller } from "../../base/controller.ts";
import { derived } from "../../base/input.ts";
import type { DirectoryView } from "../containers/directory.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import type { EndpointsView, Feature, FeatureContext } from "../feature.ts";
import type { Networks } from "../networks/host-networks.ts";
import { discoveryHandlers } from "./handlers.ts";
import { answerLabelQueries, sharingRowsOf } from "./label-answers.ts";
import { LabelCopies } from "./label-copies.ts";
import { LabelFetcher } from "./label-fetcher.ts";
import type { Listings } from "./listing.ts";
import { DiscoverySelection } from "./selection.ts";
import { ServedNetworks } from "./served-networks.ts";
import { DiscoveryViews } from "./views.ts";

export interface DiscoveryDeps extends FeatureContext {
  readonly table: EndpointsView<EndpointRow>;
  readonly directory: DirectoryView;
  readonly networks: Pick<Networks, "find" | "revision">;
  /** The DNS domain of the containers' names. */
  readonly domain: string;
  /** The directory that has a subdirectory for each served network. */
  readonly socketsDirectory: string;
  /** Resolves when the sockets serve the current listings, and rejects if they cannot. */
  readonly socketsApplied: () => Promise<void>;
}

export class Discovery implements Feature {
  readonly name = "Discovery";
  readonly warningKind = "containers";
  readonly handlers: NonNullable<Feature["handlers"]>;
  readonly served: ServedNetworks;
  readonly listings: Listings;
  readonly #selection: DiscoverySelection;
  readonly #fetcher: LabelFetcher;
  readonly #views: DiscoveryViews;
  readonly #copying: Controller;

  constructor(deps: DiscoveryDeps) {
    const served = new ServedNetworks(deps.store);
    const ownRows = sharingRowsOf(deps.table);
    const copies = new LabelCopies(deps.store);
    const fetcher = new LabelFetcher(deps, copies);
    // The mesh keeps a host present while its router or this one restarts, so a restart drops no backend.
    const reachable = derived({ present: deps.revisions.present }, () => new Set([deps.self, ...deps.present()]));
    const parts = { ...deps, served, ownRows, copies, fetcher, reachable };
    const selection = new DiscoverySelection(parts);
    const views = new DiscoveryViews({ ...parts, selection });
    this.served = served;
    this.listings = selection.listings;
    this.#selection = selection;
    this.#fetcher = fetcher;
    this.#views = views;
    this.handlers = discoveryHandlers({ ...deps, served, views, applied: () => this.#applied(deps) });

    answerLabelQueries(deps, ownRows);
    deps.survey.watch((output) => {
      if (output.kind === "labels-received") copies.accept(output.host, output.page, selection.wanted.get());
    });
    this.#copying = deps.controllers.add({
      name: "the stored labels of other hosts' containers",
      warningKind: this.warningKind,
      enforces: ["members"],
      inputs: { wanted: selection.wanted, copies: copies.revision, reachable },
      apply: ({ wanted, reachable: hosts }) => {
        try {
          copies.keepOnly(wanted);
        } finally {
          // A failing disk must not keep new containers from being listed.
          fetcher.follow(wanted, hosts);
        }
      },
    });
  }

  /** It must be called when the directory has this host's own entries. */
  async begin(): Promise<void> {
    await this.#copying.start();
    this.#selection.isKnown.set(true);
  }

  close(): void {
    this.#fetcher.close();
  }

  statusLine(): string | undefined {
    return this.#views.statusLine();
  }

  warnings(): readonly string[] {
    return this.#views.warnings();
  }

  /** Resolves when a change of the settings is in effect, and the newly approved hosts have had time to answer. */
  async #applied({ socketsApplied }: DiscoveryDeps): Promise<void> {
    await this.#copying.applied();
    await this.#fetcher.pending();
    await socketsApplied();
  }
}
