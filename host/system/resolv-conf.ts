/** The host's name servers, from resolv.conf(5). */
import { readText } from "../files/text-file.ts";

export const resolvConf = "/etc/resolv.conf";

/** Returns the `nameserver` addresses in a resolv.conf file. Empty if the file cannot be read. */
export function serversIn(file: string): readonly string[] {
  const lines = readText(file)?.split("\n") ?? [];
  return lines.flatMap((line) => /^\s*nameserver\s+([0-9a-fA-F.:]+(?:%\S+)?)/.exec(line)?.[1] ?? []);
}
