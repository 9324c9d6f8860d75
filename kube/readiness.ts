/** The check behind kubelet's readiness probe. */
import type { WeaveClient } from "../api/client.ts";
import { whyNotReadyForPods } from "../api/readiness.ts";
import type { Agent } from "./agent.ts";

/**
 * Returns why packets do not pass, or "" if they do. A packet thread that hangs sends no event, so a failed probe wakes
 * the agent, which then polls until the datapath recovers.
 * @throws the errors of the router's API
 */
export async function whyNoPackets(
  router: Pick<WeaveClient, "call">,
  agent: Pick<Agent, "hostChanged"> | undefined,
): Promise<string> {
  const problem = whyNotReadyForPods(await router.call("GET /v1/ready"));
  if (problem !== "") agent?.hostChanged();
  return problem;
}
