/**
 * The errors that Docker shows after `Error response from daemon:`. Docker's plugin protocol carries only their text,
 * so they all share one error code.
 */
import { WeaveError } from "../../base/error.ts";

export function dockerRefusal(text: string): WeaveError {
  return new WeaveError("DOCKER_REFUSED", text);
}

/**
 * Returns the error for an unsupported option. `option` and `inCompose` name what to remove, on the command line and in
 * a Compose file.
 */
export function unsupportedInDocker(why: string, option: string, inCompose: string): Error {
  return dockerRefusal(`${why}. Omit ${option}. In Compose, remove ${inCompose}`);
}
