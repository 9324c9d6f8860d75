/** The host's name servers, from resolv.conf(5). */
import { readText } from "./text-file.ts";

export const resolvConf = "/etc/resolv.conf";

/** None if the file cannot be read. */
export function serversIn(file: string): readonly string[] {
  const lines = readText(file)?.split("\n") ?? [];
  return lines.flatMap((line) => /^\s*nameserver\s+([0-9a-fA-F.:]+(?:%\S+)?)/.exec(line)?.[1] ?? []);
}
