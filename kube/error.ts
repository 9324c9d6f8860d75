/** Errors between the agent and the Kubernetes API server. */
import { type ErrorKinds, type Facts, WeaveError } from "../base/error.ts";

export const kubeErrors = {
  /** No answer, or the connection broke off. Facts: path. */
  KUBE_UNREACHABLE: "failed",
  /** The answer is not JSON of the requested kind. Facts: path. */
  KUBE_ANSWER_INVALID: "failed",
  /** The answer exceeds the size limit of the call. Facts: path. */
  KUBE_ANSWER_TOO_LONG: "failed",
  /** Another client changed the object first (409). Facts: path. */
  KUBE_CONFLICT: "failed",
  /** The requested version is too old for a watch (410). Facts: path. */
  KUBE_VERSION_GONE: "failed",
  /** Every other refusal: no permission, no such object. Facts: path, status. */
  KUBE_REFUSED: "refused",
  /** A CNI folder of the node cannot be written. Facts: folder. */
  KUBE_DIRECTORY_UNWRITABLE: "failed",
  /** The API server's address is unknown, the admin secret is not valid, or the range overlaps the Services. */
  KUBE_CONFIG_INVALID: "usage",
} satisfies ErrorKinds;

export function kubeError(
  code: keyof typeof kubeErrors,
  message: string,
  facts: Facts = {},
  cause?: unknown,
): WeaveError {
  return new WeaveError(code, message, facts, cause);
}

export function unwritable(directory: string, cause: unknown): WeaveError {
  const message = `cannot install the CNI files in ${directory}: ${(cause as Error).message}. Check that the directory is writable and its disk is not full`;
  return kubeError("KUBE_DIRECTORY_UNWRITABLE", message, { directory }, cause);
}

/** Converts an HTTP error status of the API server, and the server's message, to a `WeaveError`. */
export function apiServerError(status: number, message: string, path: string): WeaveError {
  if (status === 409) return kubeError("KUBE_CONFLICT", message, { path });
  if (status === 410) return kubeError("KUBE_VERSION_GONE", message, { path });
  return kubeError(
    "KUBE_REFUSED",
    `the API server rejected the request for ${path} with status ${status}: ${message}`,
    { path, status },
  );
}
