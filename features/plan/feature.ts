/** The API's handler for the plans of `weave diff`, `weave apply` and `weave policy`. */
import { invalidField } from "../../api/error.ts";
import type { PlannedConnectionView, PlanView } from "../../api/plan.ts";
import { type RequestOf, type RouteName, routes } from "../../api/routes.ts";
import { readRequest } from "../../api/server/request.ts";
import { nameFor } from "../containers/dns-name.ts";
import type { Decisions } from "../decision/feature.ts";
import type { Feature, FeatureContext } from "../feature.ts";
import type { HostPolicy } from "../policy/host-policy.ts";
import type { ObservedEnd } from "../suggest/connections.ts";
import { type RecordsDeps, readRecords } from "../suggest/records.ts";
import { allowlistPreviews } from "./allowlist-previews.ts";
import { effectsOf } from "./effect.ts";
import { policyPreviews } from "./policy-previews.ts";
import type { Prediction, Previews, State } from "./preview.ts";
import { publishPreviews } from "./publish-previews.ts";
import { type RouteDeps, routePreviews } from "./route-previews.ts";

interface Deps extends RecordsDeps, RouteDeps, Pick<FeatureContext, "clock" | "values"> {
  readonly decisions: Pick<Decisions, "beforeChange">;
  readonly policy: Pick<HostPolicy, "preview">;
}

type Operation = RequestOf<"POST /v1/plan">["operations"][number];
type Preview = (state: State) => Prediction;

/** The number of connections that a plan checks before it yields to the router's other work. */
const evaluatedAtOnce = 100;

export function planFeature(deps: Deps): Feature {
  const previews = {
    ...policyPreviews(deps.policy, deps.peerKeyOf),
    ...routePreviews(deps),
    ...publishPreviews(deps),
    ...allowlistPreviews,
  };
  return {
    name: "plans",
    handlers: {
      "POST /v1/plan": ({ operations }) =>
        plan(
          deps,
          operations.map((operation) => previewOf(previews, operation)),
        ),
    },
  };
}

/** @throws API_REQUEST_INVALID */
function previewOf(previews: Previews, { route, request }: Operation): Preview {
  if (!Object.hasOwn(routes, route)) throw invalidField("route", `${route} is not an API operation`);
  const preview = previews[route as RouteName];
  const described = routes[route as RouteName];
  if (preview === undefined || !("request" in described)) return () => ({ isIncomplete: true });
  const parsed = readRequest(described.request, request);
  return (state) => preview(parsed as never, state);
}

async function plan(deps: Deps, previews: readonly Preview[]): Promise<PlanView> {
  // Both calls read this host's state at once, because the command goes on to make the change while they wait for other
  // hosts. A plan allows nothing, so it need not distrust confined hosts, and merges all records.
  const ranges = deps.policy.preview([]).objects.podRanges;
  const [before, { hosts, connections, running }] = await Promise.all([
    deps.decisions.beforeChange(),
    readRecords(deps, ranges, new Map()),
  ]);
  let state: State = { snapshot: before, original: before, values: deps.values };
  const predictions = previews.map((preview) => {
    const prediction = preview(state);
    state = { ...state, ...prediction };
    return prediction;
  });
  const dnsNames = new Map(running.map((container) => [`${container.host} ${container.name}`, container.dnsNames]));
  const effectsOn = effectsOf(
    {
      before,
      after: state.snapshot,
      isOfPolicies: predictions.every(({ isOfPolicies }) => isOfPolicies),
      mayAllow: (connection, reason) => predictions.some(({ mayAllow }) => mayAllow?.(connection, reason)),
    },
    {
      domain: deps.domain,
      of: (server) => [
        ...(server.services ?? []),
        ...(dnsNames.get(`${server.host} ${server.name}`) ?? formerNameOf(server, deps.domain)),
      ],
    },
  );
  const list = () => new Map<string, PlannedConnectionView>();
  const lists = { denied: list(), allowed: list(), unknown: list(), stillDenied: list() };
  for (const [at, connection] of connections.entries()) {
    if (at % evaluatedAtOnce === 0) await deps.clock.sleep(0);
    for (const { kind, view } of effectsOn(connection)) {
      // A connection that was denied at one time and passed at another is in the records twice.
      const key = JSON.stringify([view.from, view.to, view.protocol, view.port]);
      if (view.lastMs < (lists[kind].get(key)?.lastMs ?? Number.POSITIVE_INFINITY)) lists[kind].set(key, view);
    }
  }
  const distinct = new Set(
    connections.map(({ from, to, protocol, port }) =>
      [from.address, from.name, to.address, to.name, protocol, port].join(),
    ),
  );
  return {
    hosts,
    recorded: distinct.size,
    denied: [...lists.denied.values()],
    allowed: [...lists.allowed.values()],
    unknown: [...lists.unknown.values()],
    stillDenied: [...lists.stillDenied.values()],
    unchecked: predictions.flatMap(({ isIncomplete }, at) => (isIncomplete ? at : [])),
  };
}

/** Returns the DNS name that a stopped container had and its replacement will have, without the domain. */
function formerNameOf({ type, name, isInRange }: ObservedEnd, domain: string): readonly string[] {
  return type === "container" && name !== null && isInRange ? [nameFor(name, domain).slice(0, -domain.length - 1)] : [];
}
