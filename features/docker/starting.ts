/**
 * Finds the container for which Docker requests an address, so that the container gets its previous address again
 * (ipam-crdt/README.md#leases). Docker 29 names the container in the request. With older releases, it is the container
 * whose lock Docker holds. A wrong guess is caught before the container's port opens.
 */
import type { Reported } from "../containers/descriptions.ts";
import { reportedOf } from "./adapter.ts";
import type { DockerOverlay } from "./plugin.ts";

/**
 * The timeout for listing containers while dockerd starts. Its API does not answer then, so the start of each container
 * is delayed by this timeout.
 */
const startingMs = 300;
const busyMs = 5_000;
/** A container counts as locked if its inspection takes this much longer than a request that needs no lock. */
const lockedMs = 150;
/** The most containers that can be inspected within `lockedMs`. */
const fewContainers = 32;

/**
 * Returns the lease key, for `Joining.leaseKey`, of the container that Docker is starting. Undefined if the container
 * is unknown, or has no lease.
 * @param name the container's name, if Docker sent it
 * @throws DOCKER_REFUSED if the router defers the start (deferred-starts.ts)
 */
export async function leaseKeyOfStarting(
  overlay: DockerOverlay,
  network = "weave",
  name?: string,
): Promise<string | undefined> {
  const { number } = overlay.networks.get(network);
  return overlay.containers.stored.hasIdleLease(number) ? findLeaseKey(overlay, network, name) : undefined;
}

async function findLeaseKey(overlay: DockerOverlay, network: string, name: string | undefined) {
  const { stored } = overlay.containers;
  const { number } = overlay.networks.get(network);
  if (name === undefined) await overlay.deferredStarts.deferIfDockerStarts();
  const filters =
    name === undefined ? { network: [network], status: ["created", "exited", "restarting"] } : { name: [name] };
  const listed = (await overlay.adapter.listContainers(filters, overlay.adapter.isUp ? busyMs : startingMs))?.map(
    reportedOf,
  );
  if (listed === undefined) {
    const known = stored.existing().find((own) => own.name === name && own.description?.runtime === "docker");
    return known?.description && stored.leaseKeyFor(known.description, number);
  }
  const container =
    name === undefined
      ? await onlyLocked(listed, network, overlay)
      : listed.find((candidate) => candidate.name === name);
  if (container === undefined || !stored.mayHaveLease(container)) return undefined;
  return stored.leaseKeyFor(container, number);
}

/**
 * Guesses which container is starting or being reconnected: the only one whose lock Docker holds. Returns undefined if
 * none or several are locked, or if the locked one has no lease on an address. Most starts are of new containers, and
 * then this function does not wait.
 */
async function onlyLocked(
  stopped: readonly Reported[],
  network: string,
  overlay: DockerOverlay,
): Promise<Reported | undefined> {
  const { stored } = overlay.containers;
  if (overlay.deferredStarts.isStarting)
    return overlay.deferredStarts.identify(stopped, (others, timeoutMs) => locked(others, overlay, timeoutMs));
  // Stop guessing after a wrong guess, because its cause may last. For example, `docker cp` locks a container too.
  if (stored.hasRefused) return undefined;
  const candidates = [...stopped, ...(await listDisconnected(stopped, network, overlay))];
  const { known = [], others = [] } = Object.groupBy(candidates, (candidate) =>
    stored.mayHaveLease(candidate) ? "known" : "others",
  );
  if (known.length > fewContainers && (await locked(others, overlay)).length > 0) return undefined;
  const [only, ...more] = await locked(known, overlay);
  return only === undefined || more.length > 0 || (await locked(others, overlay)).length > 0 ? undefined : only;
}

/**
 * Returns the running containers that have been disconnected from the network. `docker network connect` holds the
 * container's lock, as a start does (`ConnectToNetwork` in Moby's daemon/container_operations.go). Usually all absent
 * containers are among the stopped ones, and then this function sends no request.
 */
async function listDisconnected(
  stopped: readonly Reported[],
  network: string,
  { adapter, containers, networks }: DockerOverlay,
): Promise<readonly Reported[]> {
  const absent = new Set(containers.stored.idsAbsentFrom(networks.get(network).number, "docker"));
  for (const { id } of stopped) absent.delete(id);
  if (absent.size === 0) return [];
  const running = (await adapter.listContainers({ status: ["running", "paused"] }, busyMs)) ?? [];
  // A container that is stopping is absent and locked too, but Docker still lists it on the network.
  return running
    .filter((container) => absent.has(container.id) && !container.networks.some((on) => on.network === network))
    .map(reportedOf);
}

/**
 * Returns the containers whose inspection does not answer in time. Docker blocks an inspection while it holds the
 * container's lock.
 */
async function locked(
  containers: readonly Reported[],
  { adapter, clock }: DockerOverlay,
  timeoutMs = lockedMs,
): Promise<readonly Reported[]> {
  if (containers.length === 0) return [];
  const silent = new Set(containers);
  const answers = containers.map(
    async (container) => (await adapter.answers(container.id)) && silent.delete(container),
  );
  // Start the timeout only after Docker has answered a ping, which needs no lock, because on a busy host all answers
  // are late.
  const deadline = adapter.answers().then(() => clock.sleep(timeoutMs + 2 * containers.length));
  await Promise.race([Promise.all(answers), deadline]);
  return [...silent];
}
