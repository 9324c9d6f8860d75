/** `weave prepare`: makes the secrets of a new mesh before any of its machines exists. */

import { isIP } from "node:net";
import { resolve } from "node:path";
import { defaultPort, usesMax } from "../../api/defaults.ts";
import { invalidField } from "../../api/error.ts";
import { type PrepareRequest, preparedFiles } from "../../api/prepare-request.ts";
import { parseTarget } from "../../base/dial-target.ts";
import type { Millis } from "../../base/time.ts";
import { type OutputOptions, print } from "../output.ts";
import { period, table } from "../render.ts";
import { offline } from "../service/router-service.ts";

export interface PrepareOptions extends OutputOptions {
  readonly uses: string;
  /** How long the workers' token is valid. */
  readonly expires: Millis;
  readonly ephemeral?: Millis;
  readonly network?: readonly string[];
  readonly ipallocRange: string;
}

/**
 * Writes the files of a new mesh into `directory`, and prints no secret. Does not resolve the admins' DNS names,
 * because their machines may not exist yet.
 * @throws API_REQUEST_INVALID
 */
export async function prepare(directory: string, admins: readonly string[], options: PrepareOptions): Promise<void> {
  assertNotAnAddress(directory, admins);
  const request: PrepareRequest = {
    directory: resolve(directory),
    admins: admins.map(adminOf),
    range: options.ipallocRange,
    uses: usesOf(options.uses),
    expires: Math.floor(Date.now() / 1_000) + Math.round(options.expires / 1_000),
    ephemeralSeconds: options.ephemeral === undefined ? undefined : Math.round(options.ephemeral / 1_000),
    networks: [...new Set(options.network)],
  };
  await offline(["prepare"], JSON.stringify(request));
  const files = preparedFiles(directory);
  const result = {
    changed: true,
    range: request.range,
    phraseFile: files.phrase,
    admins: request.admins.map((admin) => ({ ...admin, file: files.adminOf(admin.name) })),
    workers: {
      file: files.token,
      uses: request.uses,
      expires: new Date(1_000 * request.expires).toISOString(),
      ephemeralSeconds: request.ephemeralSeconds ?? null,
      networks: request.networks.length > 0 ? request.networks : null,
    },
  };
  print(options, result, ({ admins: prepared, workers, phraseFile }) => {
    const count = `${workers.uses} workers${workers.ephemeralSeconds === null ? "" : " at a time"}`;
    const confinement = workers.networks === null ? "" : `, confined to ${workers.networks.join(", ")}`;
    const rows = [
      ...prepared.map(({ file, name, address }) => [file, `admin ${name}, at ${address}`]),
      [workers.file, `${count}, for ${period(options.expires)}${confinement}`],
      [phraseFile, "you: write down the phrase, then delete the file"],
    ];
    return `${table([["FILE", "FOR"], ...rows])}

Copy each machine's file to /etc/weave/token with mode 0600, then run this on that machine: weave join /etc/weave/token
Start the machines within a day. After that, a new mesh starts only when you run weave bootstrap on an admin host.`;
  });
}

/**
 * Catches a forgotten DIRECTORY argument, which would turn the first admin into the name of the directory.
 * @throws API_REQUEST_INVALID
 */
function assertNotAnAddress(directory: string, admins: readonly string[]): void {
  const address = directory.slice(directory.indexOf("=") + 1);
  const isPath = directory.startsWith(".") || directory.replace("tls://", "").includes("/");
  if (isPath || !/[.:=]/.test(directory) || parseTarget(address, defaultPort) === undefined) return;
  throw invalidField(
    "directory",
    `${directory} looks like an admin's address, but the first argument is the directory to create. Run weave prepare DIRECTORY ${[directory, ...admins].join(" ")}, or write ./${directory} if you meant a directory`,
  );
}

/**
 * Parses `ADDRESS` or `NAME=ADDRESS`. The default name is the first label of a DNS name, or else `admin1`, `admin2`, …
 */
function adminOf(word: string, index: number): PrepareRequest["admins"][number] {
  const separator = word.indexOf("=");
  const address = word.slice(separator + 1);
  const host = parseTarget(address, defaultPort)?.host;
  if (host === undefined)
    throw invalidField(
      "admins",
      `${JSON.stringify(address)} is not a valid host. Use a DNS name or an address, with or without :PORT`,
    );
  if (separator >= 0) return { name: word.slice(0, separator), address };
  return { name: isIP(host) === 0 ? (host.split(".")[0] as string) : `admin${index + 1}`, address };
}

/**
 * Parses `--uses`. The minimum is 2, because a token for a single host works only while the admin that issued it runs.
 */
function usesOf(text: string): number {
  if (/^\d+$/.test(text) && Number(text) >= 2 && Number(text) <= usesMax) return Number(text);
  throw invalidField("uses", `--uses ${text} is not valid. Use a number from 2 to ${usesMax}`);
}
