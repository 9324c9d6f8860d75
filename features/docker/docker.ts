/** Docker's side of the router: its calls, which come by the API's socket. */

import { apiError } from "../../api/error.ts";
import { isRuntimeId } from "../../host/attachment.ts";
import { dockerPid, listDockerContainers } from "../../host/docker.ts";
import { isDockers } from "../containers/owners.ts";
import { answerDocker } from "./answer.ts";
import type { DockerOverlay } from "./network-names.ts";

/** @throws API_NOT_FOUND */
export async function answerDockersCall(
  overlay: DockerOverlay,
  { call, ...request }: { readonly call: string; readonly [field: string]: unknown },
  signal: AbortSignal,
): Promise<Readonly<Record<string, unknown>>> {
  const answer = await answerDocker(call, request, overlay, signal);
  if (answer !== undefined) return { ...answer };
  throw apiError("API_NOT_FOUND", `there is no /${call}; api/openapi.yaml describes the API`, { path: call });
}

/** Without an answer by then there are no names. */
const dockerMsMax = 2_000;

/** Whether one of these containers is Docker's. Also true if Docker runs, and does not answer. */
export async function includesDockers(ids: readonly string[]): Promise<boolean> {
  if (ids.some((container) => isDockers({ container }))) return true;
  if (!ids.some(isRuntimeId) || dockerPid() === undefined) return false;
  const running = await listDockerContainers({ status: ["running", "paused"] }, dockerMsMax);
  return running?.some(({ Id }) => ids.includes(String(Id))) ?? true;
}
