/** The text that Docker shows after `Error response from daemon:`. Docker's protocol has no error codes. */
import { type Facts, WeaveError } from "../../base/error.ts";

export type DockerErrorCode =
  /** A flag of `docker network create` that means nothing here. Facts: option. */
  | "DOCKER_OPTION_UNSUPPORTED"
  /** No interface was made for the endpoint, or it is gone. Facts: endpoint. */
  | "DOCKER_ENDPOINT_UNKNOWN"
  /** Docker's API does not list or create the network, or does not answer. Facts: network. */
  | "DOCKER_NETWORK_UNKNOWN"
  /** The container is on too many networks of the mesh. */
  | "DOCKER_TOO_MANY_NETWORKS"
  /** The router stopped during a request, and Docker repeated it without its body (moby issue 39331). */
  | "DOCKER_REQUEST_EMPTY"
  /** The mesh routes. */
  | "DOCKER_MESH_ROUTED";

export function dockerError(code: DockerErrorCode, message: string, facts: Facts = {}): WeaveError {
  return new WeaveError(code, message, facts);
}

/** `option` and `inCompose`: what to remove, as the command and as Compose call it. */
export function unsupported(why: string, option: string, inCompose: string): Error {
  const text = `${why}. Leave out ${option}. In Compose, remove ${inCompose}`;
  return dockerError("DOCKER_OPTION_UNSUPPORTED", text, { option });
}
