/** Tells Docker's containers from those of other runtimes, whose ids have the same form. */

import { isRuntimeId } from "../../host/attachment.ts";
import { dockerPid, listDockerContainers } from "../../host/docker.ts";
import { isDockers } from "../containers/owners.ts";

/** Without an answer by then there are no names. */
const dockerMsMax = 2_000;

/** Whether one of these containers is Docker's. Also true if Docker runs, and does not answer. */
export async function includesDockers(ids: readonly string[]): Promise<boolean> {
  if (ids.some((container) => isDockers({ container }))) return true;
  if (!ids.some(isRuntimeId) || dockerPid() === undefined) return false;
  const running = await listDockerContainers({ status: ["running", "paused"] }, dockerMsMax);
  return running?.some(({ Id }) => ids.includes(String(Id))) ?? true;
}
