/** Reports the progress of a command that needs an address, because the router may wait a minute for other hosts. */

import { WeaveClient } from "../../api/client.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { note } from "../output.ts";

/** How long the command waits silently. This is longer than the router takes to reject a hopeless request. */
const silentMs = 2_000;

/** Awaits the router's answer. If address allocation (IPAM) delays the answer, prints the reason meanwhile. */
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
