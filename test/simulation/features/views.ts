/** A host (`site.ts`) and its router (`router.ts`), as the platform and the checkers inside them see them. */
import type { Handlers } from "../../../api/routes.ts";
import type { Clock, Millis } from "../../../base/time.ts";
import type { EndpointRow } from "../../../features/containers/endpoint-row.ts";
import type { FileReader } from "../../../features/docker/daemon-files.ts";
import type { FeatureContext } from "../../../features/feature.ts";
import type { DockerApi } from "../../../host/runtimes/docker.ts";
import type { PodmanProgram } from "../../../host/runtimes/podman.ts";
import type { Features } from "../../../router/features.ts";
import type { World } from "../world.ts";
import type { SimulatedDrive } from "./drive.ts";
import type { Lan, Member } from "./lan.ts";
import type { InKernel } from "./veths.ts";

/** The time that the kernel takes to answer, during which other events happen. */
export const kernelMs: Millis = 3;

export interface RouterView {
  readonly clock: Clock;
  readonly drive: SimulatedDrive;
  readonly context: FeatureContext;
  readonly features: Features;
  readonly api: Handlers;
  readonly isReady: boolean;
  readonly inKernel: InKernel;
  readonly writeRules: (change: () => void) => Promise<void>;
  readonly barrierChecker: { received(): void; polled(): void };
}

export interface SiteView extends Member {
  readonly checksBarrier: boolean;
  readonly world: World;
  readonly lan: Lan;
  readonly runtimes: Runtimes | undefined;
  readonly isBusy: boolean;
  readonly flags: readonly string[];
}

/** A host whose features have begun. */
export type RunningView = SiteView & { readonly router: RouterView };

/** The parts that a host with models of runtimes adds to its routers (`runtimes/`). */
export interface Runtimes {
  dockerFor(router: RouterView): DockerApi;
  /** Undefined if the router cannot see dockerd's process. */
  readonly dockerFiles: FileReader | undefined;
  podmanFor(router: RouterView): PodmanProgram;
  /** Called for each row that enters the table, before the endpoint machine's next step. */
  changed(before: EndpointRow | undefined, after: EndpointRow): void;
  isBusy(): boolean;
  /** The expected kernel state for the containers of each runtime that has no unreported changes. */
  facts(): Iterable<readonly [fact: string, holds: () => boolean]>;
}
