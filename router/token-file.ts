/**
 * Deletes this host's copy of its token once the host is a member, because a thief of the host could admit more hosts with it. Only
 * the two files that are weave's own are deleted: another one may serve several hosts.
 */
import { existsSync, rmSync } from "node:fs";
import { isAbsolute, normalize } from "node:path";
import { installedTokenFile } from "../api/launch-options.ts";
import type { RunPaths } from "../api/paths.ts";
import { type EventOutput, event } from "../base/machine.ts";
import type { Feature } from "../features/feature.ts";
import type { RouterConfig } from "./config/config.ts";
import type { RouterRequest } from "./core-types.ts";

interface TokenFileParts {
  readonly config: Pick<RouterConfig, "join" | "joinSetting">;
  readonly paths: Pick<RunPaths, "token">;
  isMember(): boolean;
  request(body: RouterRequest): Promise<unknown>;
  report(event: EventOutput): void;
}

export class TokenFile implements Feature {
  readonly name = "token file";
  readonly #parts: TokenFileParts;
  #state: "joining" | "deleting" | "done" = "joining";

  constructor(parts: TokenFileParts) {
    this.#parts = parts;
  }

  /** The router may have ended between the admission and the deletion. */
  begin(): void {
    this.membersChanged();
  }

  membersChanged(): void {
    if (this.#state !== "joining" || !this.#hasSecret || !this.#parts.isMember()) return;
    this.#state = "deleting";
    void this.#delete()
      .catch(({ message }: Error) => this.#parts.report(event("warn", "token-not-deleted", { reason: message })))
      .finally(() => {
        this.#state = "done";
      });
  }

  warnings(): readonly string[] {
    const { joinSetting } = this.#parts.config;
    if (this.#state !== "done" || joinSetting === undefined) return [];
    const { value, source } = joinSetting;
    if (isAbsolute(value) && !existsSync(value)) return [];
    const place = isAbsolute(value) ? value : source;
    return [`this host has joined, and its token is still in ${place}. Remove it: it may admit more hosts`];
  }

  /** A token without a secret, as in Kubernetes, admits no host. */
  get #hasSecret(): boolean {
    return (this.#parts.config.join?.secret.length ?? 0) > 0;
  }

  async #delete(): Promise<void> {
    const { config, paths } = this.#parts;
    // Later launches have no token, and may know no other address of the mesh. The router stores the targets of `connect`.
    await this.#parts.request({ kind: "connect", targets: config.join?.addresses ?? [], replace: false });
    const file = normalize(config.joinSetting?.value ?? "");
    if (![normalize(paths.token), installedTokenFile].includes(file)) return;
    rmSync(file, { force: true });
    this.#parts.report(event("info", "token-deleted", { file }));
  }
}
