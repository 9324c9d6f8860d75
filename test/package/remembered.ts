/**
 * A router stores the addresses of its peers for the next start, at most every 5 s. Without them its containers wait
 * until it is connected again. So an upgrade begins when this resolves.
 */
import type { StatusView } from "../../api/status.ts";
import { until } from "../lab/support/mesh-lab.ts";

const writtenMs = 10_000;

export async function othersRemembered(statuses: () => Promise<readonly StatusView[]>): Promise<void> {
  const areWritten = async () => (await statuses()).every(({ router }) => router.uptimeMs > writtenMs);
  await until(areWritten, { what: "routers to remember each other", timeoutMs: 60_000, everyMs: 500 });
}
