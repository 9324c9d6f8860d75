/**
 * Stores the addresses from this host's token, and then deletes the token's file, because a thief of the host could
 * admit more hosts with it. By then the store has the host's proof of the invitation. Only the two token files that
 * weave itself places are deleted, because any other file may serve several hosts.
 */
import { existsSync, rmSync } from "node:fs";
import { isAbsolute, normalize } from "node:path";
import { installedTokenFile } from "../../api/launch-options.ts";
import type { RunPaths } from "../../api/paths.ts";
import { type EventOutput, event } from "../../base/machine.ts";
import type { Feature } from "../../features/feature.ts";
import type { RouterConfig } from "../config/config.ts";
import type { RouterRequest } from "../core/core-types.ts";

interface TokenFileParts {
  readonly config: Pick<RouterConfig, "join" | "preparedAdmin" | "joinSetting" | "targets">;
  readonly paths: Pick<RunPaths, "token">;
  readonly isMember: () => boolean;
  readonly request: (body: RouterRequest) => Promise<unknown>;
  readonly report: (event: EventOutput) => void;
}

export interface TokenFilePlatform {
  exists(file: string): boolean;
  /** Deletes the file, if it exists. */
  remove(file: string): void;
}

export const realTokenFilePlatform: TokenFilePlatform = {
  exists: existsSync,
  remove: (file) => rmSync(file, { force: true }),
};

export function tokenFileFeature(
  { config, paths, isMember, request, report }: TokenFileParts,
  platform: TokenFilePlatform,
): Feature {
  const name = "token file";
  // A token without a secret, as in Kubernetes, admits no host.
  const hasSecret = config.preparedAdmin !== undefined || (config.join?.secret.length ?? 0) > 0;
  if (!hasSecret || config.joinSetting === undefined) return { name };
  const { value, source } = config.joinSetting;
  const storeAndDelete = async () => {
    // Store the token's addresses, because later launches have no token and may know no other address of the mesh. A
    // `connect` request makes the router store all its targets. On a new host, the addresses replace those of an
    // earlier token that was refused. A host that is already a member adds none, because they may be the addresses of a
    // host that has been ejected since.
    const isNew = !isMember() || config.preparedAdmin !== undefined;
    await request({ kind: "connect", targets: isNew ? config.targets : [], replace: isNew, isOfLaunch: true });
    const file = normalize(value);
    if (![normalize(paths.token), installedTokenFile].includes(file)) return;
    platform.remove(file);
    report(event("info", "token-deleted", { file }));
  };
  return {
    name,
    begin: () =>
      storeAndDelete().catch(({ message: reason }: Error) => report(event("warn", "token-not-deleted", { reason }))),
    warningKind: "members",
    warnings() {
      if (!isMember() || (isAbsolute(value) && !platform.exists(value))) return [];
      const place = isAbsolute(value) ? value : source;
      if (config.preparedAdmin)
        return [
          `this admin's key is still in ${place}. Remove the key, because anyone who can read it can act as this admin`,
        ];
      return [
        `this host has joined, but its token is still in ${place}. Remove the token, because other machines may be able to join with it`,
      ];
    },
  };
}
