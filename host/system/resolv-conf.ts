/** Name servers and search domains, from resolv.conf(5). */
import { closeSync, constants, openSync, readSync } from "node:fs";
import { readText } from "../files/text-file.ts";

export const resolvConf = "/etc/resolv.conf";

/** Returns the `nameserver` addresses in a resolv.conf file. Empty if the file cannot be read. */
export function serversIn(file: string): readonly string[] {
  const lines = readText(file)?.split("\n") ?? [];
  return lines.flatMap((line) => /^\s*nameserver\s+([0-9a-fA-F.:]+(?:%\S+)?)/.exec(line)?.[1] ?? []);
}

/** Limits the read of a container's file, which the container can make arbitrarily large. */
const bytesMax = 8_192;

/**
 * Returns the search list of a container's resolv.conf, in lower case and without trailing dots. If the file is unknown
 * or cannot be read, returns the host's list, which Docker and podman copy by default.
 */
export function searchDomainsIn(file: string | undefined): readonly string[] {
  const text = (file === undefined ? undefined : readStart(file)) ?? readText(resolvConf) ?? "";
  // Resolvers use only the last of these lines.
  const line = text.split("\n").findLast((candidate) => /^(search|domain)\s/.test(candidate)) ?? "";
  const domains = line.toLowerCase().split(/\s+/).slice(1);
  return domains.map((domain) => domain.replace(/\.$/, "")).filter((domain) => domain !== "");
}

function readStart(file: string): string | undefined {
  let descriptor: number | undefined;
  try {
    descriptor = openSync(file, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
    const buffer = Buffer.alloc(bytesMax);
    return buffer.toString("utf8", 0, readSync(descriptor, buffer));
  } catch {
    return undefined;
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}
