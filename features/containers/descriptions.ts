/**
 * The name and the settings of each container of Docker and podman. They are stored, because they must outlast a restart of the
 * container and of the host: a runtime does not remember `weave attach`, and may have removed the container's image.
 */
import type { LabelChange } from "../../api/policy-types.ts";
import { type Attachment, identityOf } from "../../host/attachment.ts";
import type { Container } from "../../host/container.ts";
import { ownLabelsOf } from "../../host/container-labels.ts";
import type { FeatureContext } from "../feature.ts";
import { type Settings, settingsOf, withChanges } from "./settings.ts";

type Store = FeatureContext["store"];

export interface Description {
  /** The runtime's full id. */
  readonly id: string;
  readonly name: string;
  /** A runtime never changes the labels of a container. */
  readonly fromLabels: Settings;
  readonly fromAttach: Settings;
  /** Higher in a later description. */
  readonly serial: number;
}

/** A container as its runtime reports it, also before it runs. */
export type Reported = Pick<Container, "id" | "name" | "runtime" | "labels" | "image" | "isInternal">;

const keyPrefix = "containers/";
/** The limit for containers that are not attached. Only Docker reports that a container is removed. */
const stoppedMax = 512;

const keyOf = (id: string) => keyPrefix + identityOf({ containerId: id });

export function descriptionOf(
  store: Store,
  container: Pick<Attachment, "containerId" | "runtimeId">,
): Description | undefined {
  return read(store, keyPrefix + identityOf(container));
}

/**
 * The container's description with these changes, or a new one. Does not store it. That of a running container is in its rows.
 * @throws as `ownLabelsOf` and `settingsOf`
 */
export async function describe(
  store: Store,
  table: {
    ofContainer(container: { containerId: string }): readonly { readonly description?: Description | undefined }[];
  },
  container: Reported,
  changes: Settings = {},
): Promise<Description> {
  const { id, name } = container;
  const before = table.ofContainer({ containerId: id })[0]?.description ?? read(store, keyOf(id));
  const fromLabels =
    before?.fromLabels ?? (container.labels ? settingsOf(await ownLabelsOf(container), container.labels) : {});
  const serial = before?.serial ?? Math.max(0, ...allDescriptions(store).map((one) => one.serial)) + 1;
  return { id, name, fromLabels, fromAttach: withChanges(before?.fromAttach ?? {}, changes), serial };
}

/** `weave attach` adds labels to those of the runtime, and replaces the other settings. */
export function settingsIn({ fromLabels, fromAttach }: Description): Settings {
  return { ...withChanges(fromLabels, fromAttach), labels: { ...fromLabels.labels, ...fromAttach.labels } };
}

/** A container whose runtime has no labels keeps those of its CNI configuration, unless `weave attach` replaces them. */
export function labelledIn(description: Description): LabelChange | undefined {
  const { name, fromLabels, fromAttach } = description;
  if (fromLabels.labels === undefined) return changeOfLabels(name, fromAttach);
  const { namespace = "default", labels } = settingsIn(description);
  return { name, namespace, labels };
}

/** Undefined: the settings change no label. */
export function changeOfLabels(name: string, { namespace, labels }: Settings): LabelChange | undefined {
  return namespace === undefined && labels === undefined ? undefined : { name, namespace, labels };
}

/** Writes only a change. Forgets the oldest descriptions of containers that are not among `attached`. */
export function storeDescription(store: Store, description: Description, attached: readonly Attachment[]): void {
  const key = keyOf(description.id);
  const value = Buffer.from(JSON.stringify(description));
  if (value.equals(store.get(key) ?? Buffer.alloc(0))) return;
  const used = new Set([key, ...attached.map((one) => keyPrefix + identityOf(one))]);
  const stopped = allDescriptions(store).filter(({ id }) => !used.has(keyOf(id)));
  // Labels can be read again, and the changes of `weave attach` cannot.
  const changes = ({ fromAttach }: Description) => Number(Object.keys(fromAttach).length > 0);
  const oldest = stopped.toSorted((a, b) => changes(b) - changes(a) || b.serial - a.serial).slice(stoppedMax);
  store.write([{ key, value }, ...oldest.map(({ id }) => ({ key: keyOf(id), value: undefined }))]);
}

export function forgetDescription(store: Store, id: string): void {
  if (store.get(keyOf(id)) !== undefined) store.write([{ key: keyOf(id), value: undefined }]);
}

export function allDescriptions(store: Store): readonly Description[] {
  return Array.from(store.keys(keyPrefix)).flatMap((key) => read(store, key) ?? []);
}

function read(store: Store, key: string): Description | undefined {
  const value = store.get(key);
  return value && (JSON.parse(Buffer.from(value).toString()) as Description);
}
