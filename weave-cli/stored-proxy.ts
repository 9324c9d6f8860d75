/**
 * Turns `HTTPS_PROXY` and `NO_PROXY` into settings, because the router runs without the user's environment. All users can read
 * weave.conf, so a URL with a password goes into a file of its own. Like the settings, it is stored only when the router has
 * accepted it; until then it is a draft in the run directory.
 */
import { mkdirSync, rmSync } from "node:fs";
import { dirname } from "node:path";
import { invalidSetting } from "../api/config-file.ts";
import { runPaths } from "../api/paths.ts";
import { invalidProxy, parseProxy, proxyEnvironment } from "../base/proxy.ts";
import { placeFile } from "../host/place-file.ts";
import { readText } from "../host/text-file.ts";
import { note } from "./output.ts";
import { storedValue, storeSettings, withChanges } from "./stored-settings.ts";

const proxyFile = "/etc/weave/proxy";
const draftFile = () => `${runPaths(process.env).directory}/proxy`;

/** Whether a launch without `--proxy` takes the environment's. The variable may be meant for other programs, so it is no error. */
export function inheritsProxy(): boolean {
  const { url } = proxyEnvironment(process.env);
  if (url === undefined || storedValue("proxy") === "off") return false;
  const isValid = parseProxy(url) !== undefined;
  if (!isValid) note(`weave: warning: HTTPS_PROXY is ignored: ${invalidProxy}`);
  return isValid;
}

/** Replaces `proxy=env` in `changes`, and writes the draft if it is needed. @throws CONFIG_INVALID */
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

/** Deletes the draft when the command ends. */
export function proxyDraft(): Disposable {
  return { [Symbol.dispose]: () => rmSync(draftFile(), { force: true }) };
}

/** As `storeSettings`. Also stores the draft if `text` names it, and deletes a password that is no longer used. */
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
