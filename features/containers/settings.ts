/** The settings of a container, from its labels or from the flags of `weave attach`. */
import { apiError } from "../../api/error.ts";
import { hashOf } from "../../base/bytes.ts";
import { isLabelKey, isLabelValue, isNamespace } from "../../base/labels.ts";
import { composeProject, isWeaveLabel } from "../../host/runtimes/container-labels.ts";
import { parseAllowedAddress } from "../../host/spoofing/allowed-address.ts";
import { type Allowlist, allowlistInLabel, egressLabel } from "./allowlist.ts";
import { destinationsOf } from "./container-routes.ts";
import { optsIn } from "./shared-labels.ts";
import { assertLabelsTakeEffect, type WeaveLabel } from "./weave-labels.ts";

/** A container's settings. An absent field means that the setting is not given. */
export interface ContainerSettings {
  /** The namespace by which policies select the container. */
  readonly namespace?: string | undefined;
  readonly labels?: Readonly<Record<string, string>> | undefined;
  /** DNS names in addition to those from the runtime. */
  readonly names?: readonly string[] | undefined;
  /** The services of which the container is a replica. Each is also one of its DNS names. */
  readonly services?: readonly string[] | undefined;
  /** The networks that the container routes via its host, such as `192.168.5.0/24` or `default`. */
  readonly routes?: readonly string[] | undefined;
  /** Further source addresses and MACs that the container may use; see `Attachment.allowed`. */
  readonly allowed?: readonly string[] | undefined;
  /** The entries in the label `weave.egress`. `HostAllowlists` has the list in force, which may have been edited. */
  readonly allowlist?: Allowlist | undefined;
  /** Whether discovery may list the container with all its labels. `weave attach` has no flag for this. */
  readonly sharesLabels?: true | undefined;
  /**
   * The labels that policies ignore because the image has them too, even if the user also set them on the container.
   * They are kept only for warnings.
   */
  readonly ignored?: Readonly<Record<string, string>> | undefined;
  /**
   * The keys of the labels that policies do not see, because Kubernetes would refuse their values. They are only for
   * warnings.
   */
  readonly unselectable?: readonly string[] | undefined;
}

const namespaceLengthMax = 63;

/**
 * Reads the settings from a container's labels. Labels that are invalid in Kubernetes' syntax are hidden from policies.
 * @param labels the container's own labels
 * @param all the container's labels including those of its image
 * @throws API_REQUEST_INVALID, ROUTE_INVALID if a label that starts with `weave.` is wrong
 */
export function settingsOf(labels: Readonly<Record<string, string>>, all = labels): ContainerSettings {
  assertLabelsTakeEffect(labels, "container");
  const entries = Object.entries(labels);
  const invalid = (key: WeaveLabel, wanted: string) =>
    apiError("API_REQUEST_INVALID", `the label ${key}=${labels[key]} is not valid. Use ${wanted}`, { field: key });
  const listAt = (key: WeaveLabel) => labels[key]?.split(/[\s,]+/).filter((text) => text !== "");

  const namespace = labels["weave.namespace"] ?? namespaceOfProject(labels[composeProject]);
  if (namespace !== undefined && !isNamespace(namespace))
    throw invalid("weave.namespace", "up to 63 lowercase letters, digits and hyphens");
  const allowed = listAt("weave.allow-address");
  if (allowed?.some((text) => parseAllowedAddress(text) === undefined))
    throw invalid("weave.allow-address", "IP addresses, address ranges without host bits, or MAC addresses");
  const services = listAt("weave.service");
  if (services?.length === 0) throw invalid("weave.service", "a service name, as in weave.service=web");
  const routes = listAt("weave.route");
  routes?.forEach(destinationsOf);
  const destinations = labels[egressLabel];
  const ignored = Object.entries(all).filter(([key, value]) => !Object.hasOwn(labels, key) && isLabelValue(value));
  // No policy can name an invalid key, so such a label needs no warning.
  const withValidKey = entries.filter(([key]) => !isWeaveLabel(key) && isLabelKey(key));
  const selectable = withValidKey.filter(([, value]) => isLabelValue(value));
  const unselectable = withValidKey.filter(([, value]) => !isLabelValue(value)).map(([key]) => key);
  return {
    namespace,
    labels: Object.fromEntries(selectable),
    names: listAt("weave.name"),
    services,
    routes,
    allowed,
    ...(destinations !== undefined && { allowlist: allowlistInLabel(destinations) }),
    ...(optsIn(labels, all) && { sharesLabels: true }),
    ...(ignored.length > 0 && { ignored: Object.fromEntries(ignored) }),
    ...(unselectable.length > 0 && { unselectable }),
  };
}

/**
 * Turns the name of a Compose project into a valid namespace. A project's name may contain `_`, and may be longer than
 * a namespace.
 */
function namespaceOfProject(project: string | undefined): string | undefined {
  const name = project
    ?.toLowerCase()
    .replace(/[^a-z0-9]/g, "-")
    .replace(/^-+|-+$/g, "");
  if (name === undefined || name.length <= namespaceLengthMax) return name || undefined;
  // Append a hash of the full name. Otherwise two projects whose long names differ only in the part that is cut off
  // would share their policies.
  const suffix = `-${hashOf(name).toString(16).padStart(8, "0")}`;
  return name.slice(0, namespaceLengthMax - suffix.length) + suffix;
}

/** Merges two sets of settings. The fields of `later` replace those of `earlier`. */
export function mergeSettings(earlier: ContainerSettings, later: ContainerSettings): ContainerSettings {
  return { ...earlier, ...Object.fromEntries(Object.entries(later).filter(([, value]) => value !== undefined)) };
}
