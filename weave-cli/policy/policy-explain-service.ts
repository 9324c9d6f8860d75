/** `weave policy explain` for a service: each replica has a verdict of its own. Pure. */
import { type DecisionVerdict, worstVerdict } from "../diagnosis/decision-text.ts";
import { type MeantService, unreadyNotes } from "../networks/meant-service.ts";
import { plural } from "../render.ts";

/** The answer for one destination. `--json` prints the verdict and the fields of `view`. */
export interface Explanation {
  readonly verdict: DecisionVerdict;
  readonly view: object;
  readonly text: string;
}

/**
 * @example
 * client may connect to 1 of 2 replicas of the service web; denied: web-2
 *   the service address 247.67.0.1 is translated to the address of a ready replica
 *
 * default/client (10.32.0.1) may connect to default/web-1 (10.36.0.1) on TCP port 80
 * ...
 */
export function serviceExplanation(
  from: string,
  service: MeantService,
  replicas: readonly (Explanation & { readonly name: string })[],
): Explanation {
  const namesOf = (wanted: DecisionVerdict) =>
    replicas.filter(({ verdict }) => verdict === wanted).map(({ name }) => name);
  const allowed = namesOf("allowed").length;
  const share = allowed === replicas.length ? "all" : `${allowed} of`;
  const count =
    replicas.length === 1 && allowed === 1 ? "the replica" : `${share} ${plural(replicas.length, "replica")}`;
  const exceptions = (["denied", "unknown"] as const).flatMap((verdict) =>
    namesOf(verdict).length === 0 ? [] : `${verdict}: ${namesOf(verdict).join(", ")}`,
  );
  const { name, network, address } = service;
  const heading = [
    [`${from} may connect to ${count} of service ${name}`, ...exceptions].join("; "),
    ...(address === undefined
      ? []
      : [`  the service address ${address} is translated to the address of a ready replica`]),
    ...unreadyNotes(service),
  ];
  return {
    verdict: worstVerdict(replicas),
    view: { service: name, network, address, replicas: replicas.map(({ verdict, view }) => ({ verdict, ...view })) },
    text: [heading.join("\n"), ...replicas.map(({ text }) => text)].join("\n\n"),
  };
}
