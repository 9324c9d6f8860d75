/**
 * The labels that a user gave a container of Docker or podman. Both runtimes merge the image's labels into the
 * container's. The author of an image must not choose a container's policies or routes, so those labels are left out,
 * and a container that inherits a label of weave is refused (features/containers/README.md#closed-ports).
 */
import { shown } from "../../base/json/values.ts";
import { hostError } from "../error.ts";
import type { Container } from "./container.ts";

type Labels = Readonly<Record<string, string>>;

/** Asks a runtime for an image's labels. Undefined if the runtime does not know the image or does not answer. */
export type ImageLabels = (runtime: Container["runtime"], image: string) => Promise<Labels | undefined>;

export const weavePrefix = "weave.";
const composePrefix = "com.docker.compose.";
export const composeProject = `${composePrefix}project`;
export const composeService = `${composePrefix}service`;
/**
 * Labels that prove that Compose created a container. Compose 2 sets the label `image` to the image's id. That value
 * cannot be inherited, because an image cannot contain its own id.
 */
const composeProofs = ["container-number", "config-hash", "image"].map((name) => composePrefix + name);

/**
 * Whether a label's key is reserved for weave. A key with a slash is not: in Kubernetes' syntax it starts with the
 * domain of another project, as in `weave.works/app`. Case and leading spaces are ignored, so that `Weave.egress` counts as
 * a misspelling. So do `weave-egress` and `WEAVE_EGRESS`, because ignoring them would leave a container unrestricted.
 */
export function isWeaveLabel(key: string): boolean {
  const normalized = key.trim().toLowerCase();
  return (normalized.startsWith(weavePrefix) && !key.includes("/")) || /^weave[-_]egress$/.test(normalized);
}

/**
 * Returns the container's labels without those that it inherited from its image. The runtime is asked about the image
 * only if the container has labels.
 * @throws HOST_IMAGE_UNKNOWN, HOST_IMAGE_REFUSED
 */
export async function ownLabelsOf(
  container: Pick<Container, "runtime" | "name" | "labels" | "image">,
  imageLabels: ImageLabels,
): Promise<Labels> {
  const { labels = {}, image = "", runtime, name } = container;
  if (Object.keys(labels).length === 0 || image === "") return withoutInherited(labels, {});
  const ofImage = await imageLabels(runtime, image);
  if (ofImage === undefined) {
    const text = `${runtime} returned no information about the image of ${name}, so the container's own labels cannot be determined. If the image was removed, recreate the container`;
    throw hostError("HOST_IMAGE_UNKNOWN", text, { container: name, image });
  }
  // A `weave.` label with the image's value may be inherited or the user's own. Ignoring it could drop the label that
  // confines the container, and obeying it would let the image choose its own allowlist. So refuse the container.
  const label = Object.keys(ofImage).find((key) => isWeaveLabel(key) && labels[key] === ofImage[key]);
  if (label === undefined) return withoutInherited(labels, ofImage);
  const text = `the image of ${name} sets the ${shown(label)} label, but images are not allowed to choose a container's allowlist, policies, routes or names. Set the label on the container with --label, using a value that differs from the image's (for a list, a trailing comma is enough). Alternatively, rebuild the image without labels that start with "${weavePrefix}"`;
  throw hostError("HOST_IMAGE_REFUSED", text, { container: name, image, label });
}

/**
 * Removes the labels that have the same value in the image, and Compose's bookkeeping labels. Compose also writes its
 * project and service labels into the images that it builds. These two are kept if another label shows that Compose
 * created the container, because Compose then sets both itself.
 */
export function withoutInherited(labels: Labels, ofImage: Readonly<Record<string, unknown>>): Labels {
  const isOwn = (key: string) => labels[key] !== ofImage[key];
  const isOfCompose = composeProofs.some((key) => key in labels && isOwn(key));
  const counts = (key: string) =>
    key === composeProject || key === composeService
      ? isOfCompose || isOwn(key)
      : isOwn(key) && !key.startsWith(composePrefix);
  return Object.fromEntries(Object.entries(labels).filter(([key]) => counts(key)));
}
