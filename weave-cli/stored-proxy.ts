/**
 * Turns `HTTPS_PROXY` and `NO_PROXY` into settings, because the router runs without the user's environment. All users can read
 * weave.conf, so a URL with a password goes into a file of its own.
 */
import { mkdirSync, rmSync } from "node:fs";
import { dirname } from "node:path";
import { invalidSetting } from "../api/config-file.ts";
import { invalidProxy, parseProxy, proxyEnvironment } from "../base/proxy.ts";
import { placeFile } from "../host/place-file.ts";
import { note } from "./output.ts";
import { storedValue } from "./stored-settings.ts";

const proxyFile = "/etc/weave/proxy";

/** Whether a launch without `--proxy` takes the environment's. The variable may be meant for other programs, so it is no error. */
export function inheritsProxy(): boolean {
  const { url } = proxyEnvironment(process.env);
  if (url === undefined || storedValue("proxy") === "off") return false;
  const isValid = parseProxy(url) !== undefined;
  if (!isValid) note(`weave: warning: HTTPS_PROXY is ignored: ${invalidProxy}`);
  return isValid;
}

/** Replaces `proxy=env` in `changes`, and writes the file if it is needed. @throws CONFIG_INVALID */
export function adoptProxy(changes: Map<string, string | undefined>): void {
  if (changes.get("proxy") !== "env") return;
  const { url, bypass } = proxyEnvironment(process.env);
  if (url === undefined) throw invalidSetting("proxy", "HTTPS_PROXY is not set. With sudo, use sudo -E");
  const proxy = parseProxy(url);
  if (proxy === undefined) throw invalidSetting("HTTPS_PROXY", invalidProxy);
  if (bypass !== undefined && !changes.has("proxy-bypass")) changes.set("proxy-bypass", bypass.replace(/[\s,]+/g, ","));
  changes.set("proxy", proxy.credentials === undefined ? url : proxyFile);
  if (proxy.credentials === undefined) return;
  mkdirSync(dirname(proxyFile), { recursive: true, mode: 0o755 });
  placeFile(proxyFile, 0o600, `${url}\n`);
}

/** Deletes the password when weave.conf no longer names its file. */
export function removeUnusedProxy(): void {
  if (storedValue("proxy") !== proxyFile) rmSync(proxyFile, { force: true });
}
