/**
 * Maps `WeaveError`s to the error numbers of the CNI specification, with our stable code in `details`. Numbers from 100
 * on are ours.
 */
import { type Facts, WeaveError } from "../base/error.ts";

export type CniErrorCode =
  /** The configuration's version is not supported, or does not have this command. */
  | "CNI_VERSION_INCOMPATIBLE"
  /** A key that other plugins know and that means nothing here. Facts: key. */
  | "CNI_FIELD_UNSUPPORTED"
  /** Environment variables are missing or wrong; the message names them. */
  | "CNI_ENVIRONMENT_INVALID"
  /** Not JSON, or not valid according to the specification. */
  | "CNI_DECODING_FAILED"
  /** A value in the network's configuration is wrong. */
  | "CNI_CONFIG_INVALID"
  | "CNI_NOT_AVAILABLE"
  /** Not available, and existing containers may not reach others. */
  | "CNI_CONNECTIVITY_LIMITED"
  /** CHECK found that a container's network is not as it was made. */
  | "CNI_CHECK_FAILED"
  /** Another plugin failed that the network names. Facts: number (its own), details. */
  | "CNI_DELEGATE_FAILED";

export function cniError(code: CniErrorCode, message: string, facts: Facts = {}): WeaveError {
  return new WeaveError(code, message, facts);
}

/** The specification's error object, without its version. */
export interface CniFailure {
  readonly code: number;
  readonly msg: string;
  readonly details: string;
}

const tryLater = 11;
const other = 100;

const numbers: Readonly<Record<string, number>> = {
  CNI_VERSION_INCOMPATIBLE: 1,
  CNI_FIELD_UNSUPPORTED: 2,
  // Nothing was created, so there is nothing to clean up.
  HOST_NAMESPACE_INVALID: 3,
  CNI_ENVIRONMENT_INVALID: 4,
  HOST_CONTAINER_IN_HOST_NETWORK: 4,
  HOST_INTERFACE_TAKEN: 4,
  CNI_DECODING_FAILED: 6,
  CNI_CONFIG_INVALID: 7,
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
  CNI_NOT_AVAILABLE: 50,
  CNI_CONNECTIVITY_LIMITED: 51,
};

export function failureOf({ code, message, facts }: WeaveError): CniFailure {
  const number = facts["number"];
  if (typeof number === "number") return { code: number, msg: message, details: String(facts["details"] ?? "") };
  return { code: numbers[code] ?? other, msg: message, details: code };
}
