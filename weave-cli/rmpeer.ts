/**
 * `weave host rm` in a mesh without admins: takes over the addresses of hosts that are gone, one host after the other. After an error it continues with the
 * next host; the exit status is that of the first error.
 */
import { WeaveClient } from "../api/client.ts";
import { WeaveError } from "../base/error.ts";
import { errorText, note, print, withProgress } from "./output.ts";

export async function rmpeer(
  peers: readonly string[],
  options: { readonly json?: boolean; readonly force?: boolean },
): Promise<void> {
  const client = new WeaveClient();
  const force = options.force ?? false;
  const results: { readonly peer: string; readonly takenOver: number }[] = [];
  const failures: WeaveError[] = [];
  if (force) await warnOf(client, peers);
  for (const peer of peers) {
    try {
      const removal = client.call("DELETE /v1/peers/{peer}", { peer, force });
      results.push({ peer, ...(await withProgress(`checking that ${peer} is gone`, removal)) });
    } catch (error) {
      // The next host would fail for the same reason.
      if (!(error instanceof WeaveError) || error.code.startsWith("API_")) throw error;
      failures.push(error);
    }
  }
  if (results.length > 0 || failures.length === 0) print({ json: options.json ?? false }, results, takenOverText);
  const [first, ...others] = failures;
  for (const other of others) note(errorText(other));
  if (first) throw first;
}

function takenOverText(done: readonly { readonly peer: string; readonly takenOver: number }[]): string {
  return done
    .map(({ peer, takenOver }) => `took over ${takenOver} address${takenOver === 1 ? "" : "es"} of ${peer}`)
    .join("\n");
}

/** Warns about addresses that two containers may get. */
async function warnOf(client: WeaveClient, peers: readonly string[]): Promise<void> {
  const { owners } = (await client.call("GET /v1/status")).ipam;
  for (const owner of owners) {
    if (!peers.includes(owner.id) && !peers.includes(owner.name)) continue;
    note(
      `weave: warning: if ${owner.name || owner.id} is alive, two containers may get the same of its ${owner.addresses} addresses (${owner.used} known to be in use)`,
    );
  }
}
