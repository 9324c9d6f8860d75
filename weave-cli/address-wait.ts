/** Progress of a command that needs an address: the router may wait for other hosts for a minute. */

import { WeaveClient } from "../api/client.ts";
import { ignoreError } from "../base/ignored-errors.ts";
import { note } from "./output.ts";

/** Longer than the router takes to fail a request that cannot succeed. */
const silentMs = 2_000;

/** The answer. If it is late because of address management, prints the reason meanwhile. */
export async function explainingWait<Answer>(answer: Promise<Answer>, json = false): Promise<Answer> {
  if (json) return answer;
  let isWaiting = true;
  const explain = async () => {
    const { detail } = (await new WeaveClient().call("GET /v1/status")).ipam;
    if (isWaiting && !detail.startsWith("ready")) note(`weave: ${detail}`);
  };
  // If the router does not answer, the request itself reports that.
  const timer = setTimeout(() => void explain().catch(() => ignoreError("request-reports-silent-router")), silentMs);
  try {
    return await answer;
  } finally {
    isWaiting = false;
    clearTimeout(timer);
  }
}
