/**
 * All of weave's labels, and what each does in every place where a user can write it (docs/reference/labels.md). A
 * label either takes effect there or is rejected, because a user who believes that a container is restricted is worse
 * off than one whose container does not start. Pure.
 */
import { apiError } from "../../api/error.ts";
import type { PodObject } from "../../api/policy-types.ts";
import { escapeControls } from "../../base/printable.ts";
import { isWeaveLabel } from "../../host/runtimes/container-labels.ts";

/** The places where a user can write a label, each as it is named in an error. */
const places = {
  container: "as a container label",
  attach: "as a weave attach label",
  cni: "in args.cni.labels",
  podLabel: "as a pod label",
  podAnnotation: "as a pod annotation",
  network: "as a network label",
};
export type LabelPlace = keyof typeof places;

const takesEffect = true;
/** For each place, `takesEffect`, or else what the user should do instead. */
type Uses = Readonly<Record<LabelPlace, typeof takesEffect | string>>;

const labelEachContainer = "Create the network without this label, and set it on each container instead";
const useNetworkPolicy = "Remove it and restrict the pod with a NetworkPolicy";
const useOwnNamespace = "Remove it and create the pod in that Kubernetes namespace";
const useService = "Remove it and use a Service to give the pod a name";
const useAllowAddresses = "Remove it and set allowAddresses in the CNI configuration";
const useKubernetesDiscovery = "Remove it and let the proxy discover the pod through the Kubernetes API";
const setByWeave = "Remove it, because weave sets this label itself";
const reserved: Uses = {
  container: setByWeave,
  attach: setByWeave,
  cni: setByWeave,
  podLabel: setByWeave,
  podAnnotation: setByWeave,
  network: setByWeave,
};

export const weaveLabels = {
  "weave.namespace": {
    container: takesEffect,
    attach: "Use --namespace instead, or the namespace field in the API",
    cni: "Remove it and set K8S_POD_NAMESPACE in CNI_ARGS",
    podLabel: useOwnNamespace,
    podAnnotation: useOwnNamespace,
    network: labelEachContainer,
  },
  "weave.name": {
    container: takesEffect,
    attach: "Use --name instead, or the names field in the API",
    cni: "Remove it and name the container with weave dns add",
    podLabel: useService,
    podAnnotation: useService,
    network: labelEachContainer,
  },
  "weave.service": {
    container: takesEffect,
    attach: "Use --service instead, or the services field in the API",
    cni: "Remove it and run weave attach --service NAME CONTAINER",
    podLabel: useService,
    podAnnotation: useService,
    network: labelEachContainer,
  },
  "weave.route": {
    container: takesEffect,
    attach: "Use --route instead, or the routes field in the API",
    cni: "Remove it and run weave attach --route CIDR CONTAINER",
    podLabel: "Set it as a pod annotation instead",
    podAnnotation: takesEffect,
    network: labelEachContainer,
  },
  "weave.egress": {
    container: takesEffect,
    attach:
      "It must be enforced from the moment the container starts, so create the container with this label on a Docker or podman network that uses the weave driver",
    cni: "Remove it and restrict the container with a policy, or use a Docker or podman network with the weave driver",
    podLabel: useNetworkPolicy,
    podAnnotation: useNetworkPolicy,
    network: takesEffect,
  },
  "weave.allow-address": {
    container: takesEffect,
    attach: "Use --allow-address instead, or the allowedAddresses field in the API",
    cni: useAllowAddresses,
    podLabel: useAllowAddresses,
    podAnnotation: useAllowAddresses,
    network: labelEachContainer,
  },
  "weave.share-labels": {
    container: takesEffect,
    attach: "Create the container with this label in Docker or podman",
    cni: "Remove it and use a Docker or podman network with the weave driver",
    podLabel: useKubernetesDiscovery,
    podAnnotation: useKubernetesDiscovery,
    network: labelEachContainer,
  },
  "weave.host": reserved,
  "weave.cluster": reserved,
} satisfies Readonly<Record<string, Uses>>;
export type WeaveLabel = keyof typeof weaveLabels;

const usesByKey: ReadonlyMap<string, Uses> = new Map(Object.entries(weaveLabels));

/**
 * Returns an error for the first of these keys that belongs to weave and would have no effect in this place. Returns
 * undefined if there is none.
 */
function ineffectiveLabelError(keys: readonly string[], place: LabelPlace): Error | undefined {
  const key = keys.find((candidate) => isWeaveLabel(candidate) && usesByKey.get(candidate)?.[place] !== takesEffect);
  if (key === undefined) return undefined;
  const remedy = usesByKey.get(key)?.[place];
  const shown = escapeControls(/\s/.test(key) ? `"${key}"` : key);
  const message =
    remedy === undefined
      ? `unknown label ${shown}. ${remedyForUnknown(place)}`
      : `${key} has no effect ${places[place]}. ${remedy}`;
  return apiError("API_REQUEST_INVALID", message, { field: key });
}

/** Rejects weave's labels that would have no effect in this place. @throws API_REQUEST_INVALID */
export function assertLabelsTakeEffect(labels: object | undefined, place: LabelPlace): void {
  const error = ineffectiveLabelError(Object.keys(labels ?? {}), place);
  if (error !== undefined) throw error;
}

/** Returns an error if one of weave's labels is among a pod's labels or annotations, and has no effect there. */
export function ineffectivePodLabelError({ labels, strayAnnotation }: PodObject): Error | undefined {
  const annotations = strayAnnotation === undefined ? [] : [strayAnnotation];
  return ineffectiveLabelError(Object.keys(labels), "podLabel") ?? ineffectiveLabelError(annotations, "podAnnotation");
}

function remedyForUnknown(place: LabelPlace): string {
  const usable = [...usesByKey].filter(([, uses]) => uses[place] === takesEffect).map(([key]) => key);
  if (usable.length > 0) return `Use one of ${usable.join(", ")}`;
  return `Remove or rename it, because keys that start with "weave." have no effect ${places[place]}`;
}
