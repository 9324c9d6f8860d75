/** Kubernetes' syntax of labels and names ("Labels and Selectors", "Object Names and IDs"). */

const labelWord = /^[A-Za-z0-9]([\w.-]{0,61}[A-Za-z0-9])?$/;

/** Whether the text is a DNS subdomain name as in RFC 1123, in lower case. */
export function isSubdomain(text: string): boolean {
  return text.length <= 253 && text.split(".").every((label) => /^[a-z0-9]([a-z0-9-]*[a-z0-9])?$/.test(label));
}

export function isNamespace(text: string): boolean {
  return text.length <= 63 && isSubdomain(text) && !text.includes(".");
}

/** Whether the text is a valid Kubernetes label key, such as `app` or `example.com/app`. */
export function isLabelKey(text: string): boolean {
  const [name = "", prefix, ...others] = text.split("/").reverse();
  return labelWord.test(name) && (prefix === undefined || isSubdomain(prefix)) && others.length === 0;
}

export function isLabelValue(text: string): boolean {
  return text === "" || labelWord.test(text);
}

/**
 * Replaces the value of a label that may be secret (features/discovery/README.md#labels-and-policies). It is not a
 * valid value, because the owner of a pod could otherwise set it, and so escape a policy that selects with `NotIn`.
 */
export const hiddenValue = "(hidden)";
