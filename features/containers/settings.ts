/** The settings of a container, from its labels or from the flags of `weave attach`. */
import { apiError } from "../../api/error.ts";
import { hashOf } from "../../base/bytes.ts";
import { isLabelKey, isLabelValue, isNamespace } from "../../base/labels.ts";
import { parseAllowedAddress } from "../../host/allowed-address.ts";
import { composeProject, weavePrefix } from "../../host/container-labels.ts";
import { type Allowlist, egressLabel, parseAllowlist } from "./allowlist.ts";
import { destinationsOf } from "./container-routes.ts";

/** An absent field is not set. */
export interface Settings {
  /** For policies. */
  readonly namespace?: string | undefined;
  readonly labels?: Readonly<Record<string, string>> | undefined;
  /** DNS names beside those of the runtime. */
  readonly names?: readonly string[] | undefined;
  /** `192.168.5.0/24` or `default`. */
  readonly routes?: readonly string[] | undefined;
  /** As `Attachment.allowed`. */
  readonly allowed?: readonly string[] | undefined;
  /** From the label `weave.egress`. `weave attach` has no flag for it. */
  readonly allowlist?: Allowlist | undefined;
  /** Labels that the container has from its image, or that its user repeated from there. They are only for warnings. */
  readonly ignored?: Readonly<Record<string, string>> | undefined;
  /** The keys of the labels that policies do not see, because Kubernetes would refuse their values. They are only for warnings. */
  readonly unselectable?: readonly string[] | undefined;
}

const namespaceLengthMax = 63;
const settingLabels = ["namespace", "name", "route", "allow-address", "egress"].map((flag) => weavePrefix + flag);

/**
 * `labels`: the container's own. Those that Kubernetes' syntax cannot hold are hidden from policies. `all` includes those of its image.
 * @throws API_REQUEST_INVALID, ROUTE_INVALID if a label that starts with `weave.` is wrong
 */
export function settingsOf(labels: Readonly<Record<string, string>>, all = labels): Settings {
  const entries = Object.entries(labels);
  const invalid = (key: string, wanted: string) =>
    apiError("API_REQUEST_INVALID", `the label ${key}=${labels[key]} is not valid. Use ${wanted}`, { field: key });
  const unknown = entries.find(([key]) => key.startsWith(weavePrefix) && !settingLabels.includes(key));
  if (unknown !== undefined)
    throw apiError("API_REQUEST_INVALID", `unknown label ${unknown[0]}. Use one of ${settingLabels.join(", ")}`, {
      field: unknown[0],
    });
  const listAt = (key: string) => labels[key]?.split(/[\s,]+/).filter((text) => text !== "");

  const namespace = labels["weave.namespace"] ?? namespaceOfProject(labels[composeProject]);
  if (namespace !== undefined && !isNamespace(namespace))
    throw invalid("weave.namespace", "up to 63 lowercase letters, digits and hyphens");
  const allowed = listAt("weave.allow-address");
  if (allowed?.some((text) => parseAllowedAddress(text) === undefined))
    throw invalid("weave.allow-address", "addresses, networks without host bits, or MAC addresses");
  const routes = listAt("weave.route");
  routes?.forEach(destinationsOf);
  const destinations = listAt(egressLabel);
  const ignored = Object.entries(all).filter(([key, value]) => !Object.hasOwn(labels, key) && isLabelValue(value));
  // No policy can name an invalid key, so such a label needs no warning.
  const withValidKey = entries.filter(([key]) => !key.startsWith(weavePrefix) && isLabelKey(key));
  const selectable = withValidKey.filter(([, value]) => isLabelValue(value));
  const unselectable = withValidKey.filter(([, value]) => !isLabelValue(value)).map(([key]) => key);
  return {
    namespace,
    labels: Object.fromEntries(selectable),
    names: listAt("weave.name"),
    routes,
    allowed,
    ...(destinations && { allowlist: parseAllowlist(destinations) }),
    ...(ignored.length > 0 && { ignored: Object.fromEntries(ignored) }),
    ...(unselectable.length > 0 && { unselectable }),
  };
}

/** A project's name may contain `_`, and may be longer than a namespace's. */
function namespaceOfProject(project: string | undefined): string | undefined {
  const name = project
    ?.toLowerCase()
    .replace(/[^a-z0-9]/g, "-")
    .replace(/^-+|-+$/g, "");
  if (name === undefined || name.length <= namespaceLengthMax) return name || undefined;
  // Without the hash, two projects whose names differ only at the end would share their policies.
  const suffix = `-${hashOf(name).toString(16).padStart(8, "0")}`;
  return name.slice(0, namespaceLengthMax - suffix.length) + suffix;
}

/** The fields of `later` replace those of `earlier`. */
export function withChanges(earlier: Settings, later: Settings): Settings {
  return { ...earlier, ...Object.fromEntries(Object.entries(later).filter(([, value]) => value !== undefined)) };
}
