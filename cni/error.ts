/**
 * Maps `WeaveError`s to the error numbers of the CNI specification, with our stable code in `details`. Numbers from 100
 * on are ours.
 */
import { type Facts, WeaveError } from "../base/error.ts";

const tryLater = 11;
const other = 100;

const own = {
  /** The configuration's version is not supported, or does not have this command. */
  CNI_VERSION_INCOMPATIBLE: 1,
  /** A key that other plugins know and that means nothing here. */
  CNI_FIELD_UNSUPPORTED: 2,
  /** Environment variables are missing or wrong; the message names them. */
  CNI_ENVIRONMENT_INVALID: 4,
  /** Not JSON, or not valid according to the specification. */
  CNI_DECODING_FAILED: 6,
  CNI_CONFIG_INVALID: 7,
  CNI_NOT_AVAILABLE: 50,
  /** Not available, and existing containers may not reach others. */
  CNI_CONNECTIVITY_LIMITED: 51,
  /** CHECK found that a container's network is not as it was made. */
  CNI_CHECK_FAILED: other,
  /** Another plugin failed that the network names. Facts: number (its own), details. */
  CNI_DELEGATE_FAILED: other,
};

export function cniError(code: keyof typeof own, message: string, facts: Facts = {}): WeaveError {
  return new WeaveError(code, message, facts);
}

const numbers: Readonly<Record<string, number>> = {
  ...own,
  // Nothing was created, so there is nothing to clean up.
  HOST_NAMESPACE_INVALID: 3,
  HOST_CONTAINER_IN_HOST_NETWORK: 4,
  HOST_INTERFACE_TAKEN: 4,
  FIELD_INVALID: 7,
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

/** The specification's error object, without its version. */
export function failureOf({ code, message: msg, facts }: WeaveError) {
  const number = facts["number"];
  if (typeof number === "number") return { code: number, msg, details: String(facts["details"] ?? "") };
  return { code: numbers[code] ?? other, msg, details: code };
}
