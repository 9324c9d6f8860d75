/**
 * The label `weave.share-labels`, and the details of such a container that discovery gives to other hosts
 * (features/discovery/README.md). Its labels may hold secrets, so most values stay out of the host's record. Pure.
 */
import * as v from "valibot";
import { apiError } from "../../api/error.ts";
import type { Labels } from "../../api/policy-types.ts";
import type { Parsed } from "../../api/schema.ts";
import { utf8Encode } from "../../base/bytes.ts";
import { mapOf, wholeNumber } from "../../base/json/schema.ts";
import { hiddenValue } from "../../base/labels.ts";
import { containerIdPattern } from "../../host/containers/attachment.ts";
import { composeProject, composeService } from "../../host/runtimes/container-labels.ts";
import type { InspectedContainer } from "../../host/runtimes/runtime-container.ts";

export const shareLabel = "weave.share-labels";

/** The limits for a container's labels, and for all its details, in bytes of JSON. docs/reference/limits.md has them too. */
export const labelBytesMax = 64 * 1_024;
export const detailsBytesMax = 192 * 1_024;

const ports = v.array(wholeNumber(1, 65_535));
/** Milliseconds since 1970, up to the last time that a `Date` can hold. */
const time = wholeNumber(0, 8.64e15);

/** Everything that other hosts may learn about a container beyond its directory entry. */
export type SharedDetails = Parsed<typeof SharedDetails>;
export const SharedDetails = v.object({
  id: v.pipe(v.string(), v.regex(containerIdPattern)),
  /** All labels, including those of the image. A runtime never changes the labels of a container. */
  labels: mapOf(v.string(), v.string()),
  exposedPorts: v.object({ tcp: ports, udp: ports, sctp: ports }),
  image: v.string(),
  createdAt: time,
  /** The other fields do not change while the container runs, so this one also serves as their revision. */
  startedAt: time,
  hasHealthCheck: v.boolean(),
});

/** Returns the container's details, or undefined unless it has the label. */
export function sharedDetailsOf(container: InspectedContainer): SharedDetails | undefined {
  const {
    id,
    labels,
    exposedPorts,
    imageName: image,
    createdAtMs: createdAt,
    startedAtMs: startedAt,
    health = "none",
  } = container;
  if (labels[shareLabel] !== "true") return undefined;
  return { id, labels, exposedPorts, image, createdAt, startedAt, hasHealthCheck: health !== "none" };
}

const sizes = new WeakMap<object, number>();

/** Returns the size of an immutable value as JSON, cached for each object. */
export function jsonBytesOf(value: object): number {
  return sizes.getOrInsertComputed(value, () => utf8Encode(JSON.stringify(value)).length);
}

/**
 * Whether the container opts in to sharing its labels.
 * @param own the container's own labels
 * @param all its labels including those of its image
 * @throws API_REQUEST_INVALID if the label's value is wrong, or the labels are too large
 */
export function optsIn(own: Labels, all: Labels): boolean {
  const refusal = (text: string) => apiError("API_REQUEST_INVALID", text, { field: shareLabel });
  const value = own[shareLabel];
  if (value === undefined || value === "false") return false;
  if (value !== "true") throw refusal(`the label ${shareLabel}=${value} is not valid. Use true or false`);
  const bytes = jsonBytesOf(all);
  if (bytes <= labelBytesMax) return true;
  throw refusal(
    `the container and its image have ${Math.ceil(bytes / 1_024)} KiB of labels, but the limit with ${shareLabel} is ${labelBytesMax / 1_024} KiB. Remove some labels`,
  );
}

export function unsharedWarning(name: string): string {
  return `container ${name} has the ${shareLabel} label, but discovery cannot list it because it does not have its own interface on a weave network. Connect it to a weave network, or move its labels to the container or pod whose network it shares`;
}

/** The keys that conventionally name a workload. The map and suggested policies need them. */
const namingKeys: ReadonlySet<string> = new Set([composeProject, composeService, "app", "app.kubernetes.io/name"]);

/**
 * Returns the policy labels of a sharing container as every member may see them. A token or a password can be a valid
 * label in Kubernetes' syntax, so a value is hidden unless it names the workload or a policy of the mesh tests its key.
 */
export function publicLabelsOf(labels: Labels, testedKeys: ReadonlySet<string>): Labels {
  const isPublic = (key: string) => namingKeys.has(key) || testedKeys.has(key);
  return Object.fromEntries(Object.entries(labels).map(([key, value]) => [key, isPublic(key) ? value : hiddenValue]));
}
