/** The text that Docker shows after `Error response from daemon:`. Docker's protocol has no error codes, so one is enough. */
import { WeaveError } from "../../base/error.ts";

export function refusal(text: string): WeaveError {
  return new WeaveError("DOCKER_REFUSED", text);
}

/** `option` and `inCompose`: what to remove, as the command and as Compose call it. */
export function unsupported(why: string, option: string, inCompose: string): Error {
  return refusal(`${why}. Leave out ${option}. In Compose, remove ${inCompose}`);
}
