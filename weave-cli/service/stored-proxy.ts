/**
 * Turns `HTTPS_PROXY` and `NO_PROXY` into settings, because the router runs without the user's environment. All users
 * can read weave.conf, so a proxy URL with a password goes into a separate file. Like the settings, that file is stored
 * only when the router has accepted it. Until then the URL is in a draft file in the run directory.
 */
import { mkdirSync, rmSync } from "node:fs";
import { dirname } from "node:path";
import { invalidSetting } from "../../api/config-file.ts";
import { runPaths } from "../../api/paths.ts";
import { invalidProxy, parseProxy, proxyEnvironment } from "../../base/proxy.ts";
import { placeFile } from "../../host/files/place-file.ts";
import { readText } from "../../host/files/text-file.ts";
import { note } from "../output.ts";
import { storedValue, storeSettings, withChanges } from "./stored-settings.ts";

const proxyFile = "/etc/weave/proxy";
const draftFile = () => `${runPaths(process.env).directory}/proxy`;

/**
 * Whether a launch without `--proxy` uses the proxy in `HTTPS_PROXY`. An invalid value causes only a warning, because
 * the variable may be meant for other programs.
 */
export function inheritsProxy(): boolean {
  const { url } = proxyEnvironment(process.env);
  if (url === undefined || storedValue("proxy") === "off") return false;
  const isValid = parseProxy(url) !== undefined;
  if (!isValid) note(`weave: warning: HTTPS_PROXY is ignored: ${invalidProxy}`);
  return isValid;
}

/**
 * Replaces `proxy=env` in `changes` with the environment's proxy. A URL with a password is replaced by the path of a
 * file that holds it.
 * @throws CONFIG_INVALID
 */
export function adoptProxy(changes: Map<string, string | undefined>): void {
  if (changes.get("proxy") !== "env") return;
  const { url, bypass } = proxyEnvironment(process.env);
  if (url === undefined) throw invalidSetting("proxy", "HTTPS_PROXY is not set. With sudo, use sudo -E");
  const proxy = parseProxy(url);
  if (proxy === undefined) throw invalidSetting("HTTPS_PROXY", invalidProxy);
  if (bypass !== undefined && !changes.has("proxy-bypass")) changes.set("proxy-bypass", bypass.replace(/[\s,]+/g, ","));
  if (proxy.credentials === undefined) changes.set("proxy", url);
  else if (readText(proxyFile)?.trim() === url) changes.set("proxy", proxyFile);
  else {
    placeFile(draftFile(), 0o600, `${url}\n`);
    changes.set("proxy", draftFile());
  }
}

/** Returns a guard for `using` that deletes the proxy's draft file when the command ends. */
export function proxyDraft(): Disposable {
  return { [Symbol.dispose]: () => rmSync(draftFile(), { force: true }) };
}

/**
 * Stores weave.conf as `storeSettings` does. If `text` names the proxy's draft file, makes that file permanent.
 * Deletes a stored proxy password that is no longer used.
 */
export function storeWithProxy(text: string): boolean {
  const draft = storedValue("proxy", text) === draftFile() ? readText(draftFile()) : undefined;
  if (draft !== undefined) {
    mkdirSync(dirname(proxyFile), { recursive: true, mode: 0o755 });
    placeFile(proxyFile, 0o600, draft);
  }
  const changed = storeSettings(draft === undefined ? text : withChanges(text, new Map([["proxy", proxyFile]])));
  if (storedValue("proxy") !== proxyFile) rmSync(proxyFile, { force: true });
  return changed;
}
