/**
 * The name and the settings of each container of Docker and podman. `stored-containers.ts` keeps them, because they
 * must outlast a restart: a runtime does not remember `weave attach`, and may have removed the container's image.
 */
import type { LabelChange } from "../../api/policy-types.ts";
import type { Container } from "../../host/runtimes/container.ts";
import { type ImageLabels, ownLabelsOf } from "../../host/runtimes/container-labels.ts";
import { type ContainerSettings, mergeSettings, settingsOf } from "./settings.ts";

export interface ContainerDescription {
  /** The runtime's full id. */
  readonly id: string;
  readonly name: string;
  readonly runtime: Container["runtime"];
  /**
   * The settings from the container's labels. They are read once, because a runtime never changes a container's labels.
   */
  readonly fromLabels: ContainerSettings;
  readonly fromAttach: ContainerSettings;
}

/** A container as its runtime reports it, also before it runs. */
export interface Reported extends Pick<Container, "id" | "name" | "runtime" | "labels" | "image"> {
  /** See `Attachment.isInternal`. Undefined if the runtime has not said. */
  readonly isInternal?: boolean | undefined;
}

/**
 * Applies the changes to the description `before`, or creates a description.
 * @throws as `ownLabelsOf` and `settingsOf`
 */
export async function describe(
  before: ContainerDescription | undefined,
  container: Reported,
  imageLabels: ImageLabels,
  changes: ContainerSettings = {},
): Promise<ContainerDescription> {
  const { id, name, runtime } = container;
  const fromLabels =
    before?.fromLabels ??
    (container.labels ? settingsOf(await ownLabelsOf(container, imageLabels), container.labels) : {});
  return { id, name, runtime, fromLabels, fromAttach: mergeSettings(before?.fromAttach ?? {}, changes) };
}

/**
 * Returns the effective settings. Labels from `weave attach` add to the runtime's labels; its other settings replace
 * the runtime's.
 */
export function effectiveSettings({ fromLabels, fromAttach }: ContainerDescription): ContainerSettings {
  return { ...mergeSettings(fromLabels, fromAttach), labels: { ...fromLabels.labels, ...fromAttach.labels } };
}

/**
 * Returns the namespace and labels by which policies select the container. If the runtime reports no labels, the
 * container keeps those of its CNI configuration, unless `weave attach` replaces them.
 */
export function labelledIn(description: ContainerDescription): LabelChange | undefined {
  const { name, fromLabels, fromAttach } = description;
  if (fromLabels.labels === undefined) return changeOfLabels(name, fromAttach);
  const { namespace = "default", labels } = effectiveSettings(description);
  return { name, namespace, labels };
}

/** Returns the change of namespace and labels that the settings ask for, or undefined if they change neither. */
export function changeOfLabels(name: string, { namespace, labels }: ContainerSettings): LabelChange | undefined {
  return namespace === undefined && labels === undefined ? undefined : { name, namespace, labels };
}
