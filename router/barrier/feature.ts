/** Connects the barrier to the router's core, to other hosts and to the API (docs/design/barrier.md). */
import type { Handlers } from "../../api/routes.ts";
import type { SqliteStore } from "../../base/store.ts";
import type { MeshQueries } from "../../features/enforcement/deps.ts";
import type { Feature, FeatureContext } from "../../features/feature.ts";
import type { RouterCore } from "../core.ts";
import type { Drive } from "../drive.ts";
import type { WriteCache } from "../state/write-cache.ts";
import { MeshBarrier } from "./mesh-barrier.ts";
import { OwnAnswers } from "./own-answers.ts";
import { RecordVersions } from "./record-versions.ts";
import { trackRestrictions } from "./restrictions.ts";

type Context = Pick<
  FeatureContext,
  | "self"
  | "barrier"
  | "clock"
  | "crypto"
  | "present"
  | "members"
  | "isAdmin"
  | "peerKeyOf"
  | "values"
  | "watchValues"
  | "revisions"
  | "store"
>;

interface Parts {
  readonly core: RouterCore;
  readonly drive: Pick<Drive<unknown>, "on" | "feed">;
  readonly store: Pick<SqliteStore, "hasWaitingWrites">;
  readonly cache: Pick<WriteCache, "flush">;
}

/** Creates the barrier's feature. It must begin last, because this host counts as pending until then. */
export function barrierFeature(context: Context, { core, drive, store, cache }: Parts): Feature & MeshQueries {
  const { barrier } = context;
  const begun = Promise.withResolvers<void>();
  let starting: Promise<void> | undefined = begun.promise;
  // Other hosts can ask while the router starts, and a controller that has not started reports no work.
  barrier.track({ name: "its startup state", problem: undefined, pending: () => starting });
  barrier.track({
    name: "the stored records",
    get problem() {
      return store.hasWaitingWrites
        ? "the disk is full, so records from other hosts are held only in memory"
        : undefined;
    },
    pending() {
      // The barrier skips the cache's delay like any other pause, so "applied" means "on disk" for every record.
      cache.flush();
      return undefined;
    },
  });

  const versions = new RecordVersions(core.machines);
  const mesh = new MeshBarrier({
    ...context,
    own: new OwnAnswers({
      ...context,
      has: (record) => versions.has(record),
      isTrusted: (requester) => requester === context.self || context.isAdmin(requester),
    }),
    roundTripMs: () => core.machines.mesh.roundTripMs(),
    feed: (input) => drive.feed(input),
  });
  drive.on(["applied-wanted", "applied-received"], (output) => mesh.take(output));
  return {
    name: "barrier",
    restrictions: trackRestrictions(context, versions),
    ask: mesh.ask.bind(mesh),
    begin() {
      starting = undefined;
      begun.resolve();
    },
    handlers: handlersOf(context, core, versions, mesh),
  };
}

function handlersOf(
  { barrier, members, peerKeyOf }: Context,
  { machines }: RouterCore,
  versions: RecordVersions,
  mesh: MeshBarrier,
): Partial<Handlers> {
  return {
    "GET /v1/settled": async ({ timeoutMs }) => {
      const { pending, failed } = await barrier.settled(timeoutMs);
      return { settled: pending.length + failed.length === 0, pending, failed };
    },
    "GET /v1/records": ({ values, members: hosts }) =>
      values === undefined && hosts === undefined
        ? versions.written()
        : [
            ...(values ?? []).map((name) => versions.ofValue(name)),
            ...versions.aboutHosts(new Set(hosts?.map((host) => peerKeyOf(host)))),
          ],
    "POST /v1/applied": async ({ records = versions.written(), hosts, except, timeoutMs }, signal) => {
      const all = () => members().hosts.flatMap(({ peer, state }) => (state === "removed" ? [] : peer));
      const asked = new Set(hosts?.map((host) => peerKeyOf(host)) ?? [machines.self, ...all()]);
      for (const host of except) asked.delete(peerKeyOf(host));
      const listed = Array.from(asked, (key) => ({ id: machines.idOf(key), name: machines.members.nameOf(key) }));
      const outcomes = await mesh.ask([...asked], records, timeoutMs, { signal });
      return {
        applied: outcomes.every(({ state }) => state === "applied"),
        hosts: outcomes.map(({ state, reasons }, index) => ({
          ...(listed[index] as (typeof listed)[number]),
          state,
          reasons,
        })),
      };
    },
  };
}
