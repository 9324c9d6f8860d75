/** `weave policy explain` for a service: policies decide for each replica separately. Pure. */
import { type MeantService, unreadyNotes } from "../networks/meant-service.ts";
import { plural } from "../render.ts";

/** The answer for one destination. `view` is what `--json` prints for it. */
export interface Explanation {
  readonly view: object;
  readonly text: string;
  /** `undecided` means that another cluster's policies must allow the connection too. */
  readonly outcome: "allowed" | "denied" | "undecided";
}

/**
 * @example
 * client may connect to 1 of 2 replicas of the service web; denied: web-2
 *
 * default/client (10.32.0.1) may connect to default/web-1 (10.36.0.1) on TCP port 80
 * ...
 */
export function serviceExplanation(
  from: string,
  service: MeantService,
  replicas: readonly (Explanation & { readonly name: string })[],
): Explanation {
  const denied = replicas.filter(({ outcome }) => outcome === "denied").map(({ name }) => name);
  const allowed = replicas.length - denied.length;
  const share = denied.length === 0 ? "all" : `${allowed} of`;
  const count =
    replicas.length === 1 && allowed === 1 ? "the replica" : `${share} ${plural(replicas.length, "replica")}`;
  const summary = `${from} may connect to ${count} of the service ${service.name}`;
  const heading = [
    denied.length === 0 ? summary : `${summary}; denied: ${denied.join(", ")}`,
    ...unreadyNotes(service),
  ];
  const worst = (["denied", "undecided"] as const).find((wanted) => replicas.some(({ outcome }) => outcome === wanted));
  return {
    view: { service: service.name, network: service.network, replicas: replicas.map(({ view }) => view) },
    text: [heading.join("\n"), ...replicas.map(({ text }) => text)].join("\n\n"),
    outcome: worst ?? "allowed",
  };
}
