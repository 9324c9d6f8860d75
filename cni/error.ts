/**
 * Maps `WeaveError`s to the error numbers of the CNI specification, with weave's stable error code in `details`. The
 * specification leaves the numbers from 100 on to plugins.
 */
import { type Facts, WeaveError } from "../base/error.ts";

const tryLater = 11;
const pluginSpecific = 100;

const own = {
  /** The configuration's version is not supported, or does not have this command. */
  CNI_VERSION_INCOMPATIBLE: 1,
  /** The configuration has a key that other plugins support, but weave does not. */
  CNI_FIELD_UNSUPPORTED: 2,
  /** Environment variables are missing or wrong; the message names them. */
  CNI_ENVIRONMENT_INVALID: 4,
  /** The input is not JSON, or is not valid according to the specification. */
  CNI_DECODING_FAILED: 6,
  CNI_CONFIG_INVALID: 7,
  CNI_NOT_AVAILABLE: 50,
  /** The plugin cannot add containers, and existing containers may have limited connectivity. */
  CNI_CONNECTIVITY_LIMITED: 51,
  /** CHECK found that a container's network differs from what ADD configured. */
  CNI_CHECK_FAILED: pluginSpecific,
  /** The network's delegated IPAM plugin failed. The facts `number` and `details` hold that plugin's error. */
  CNI_DELEGATE_FAILED: pluginSpecific,
};

export function cniError(code: keyof typeof own, message: string, facts: Facts = {}): WeaveError {
  return new WeaveError(code, message, facts);
}

const numbers: Readonly<Record<string, number>> = {
  ...own,
  // Number 3 (container unknown) tells the runtime that nothing was created, so there is nothing to clean up.
  HOST_NAMESPACE_INVALID: 3,
  HOST_CONTAINER_IN_HOST_NETWORK: 4,
  HOST_INTERFACE_TAKEN: 4,
  FIELD_INVALID: 7,
  API_REQUEST_INVALID: 7,
  ADDRESS_INVALID: 7,
  EXPOSE_REFUSED: 7,
  ROUTE_INVALID: 7,
  ROUTE_REFUSED: 7,
  MAC_TAKEN: 7,
  HOST_INVALID_ARGUMENT: 7,
  IPAM_OUT_OF_RANGE: 7,
  IPAM_SUBNET_INVALID: 7,
  IPAM_SUBNET_TOO_SMALL: 7,
  IPAM_ADDRESS_RESERVED: 7,
  // Temporary failures: another host may answer again, an address may be freed, the router may return.
  IPAM_TIMEOUT: tryLater,
  IPAM_NO_SPACE: tryLater,
  IPAM_UNREACHABLE_OWNERS: tryLater,
  POLICY_POD_UNKNOWN: tryLater,
  HOST_NOT_PROTECTED: tryLater,
  API_TIMEOUT: tryLater,
  API_TOO_MANY_REQUESTS: tryLater,
  API_ROUTER_ENDING: tryLater,
};

/** Converts an error to the error object of the CNI specification, without the field `cniVersion`. */
export function failureOf({ code, message: msg, facts }: WeaveError) {
  const number = facts["number"];
  if (typeof number === "number") return { code: number, msg, details: String(facts["details"] ?? "") };
  return { code: numbers[code] ?? pluginSpecific, msg, details: code };
}
