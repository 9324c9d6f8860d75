/** The router's proxy: from the settings `proxy` and `proxy-bypass`, or else from the environment, as in Kubernetes. */
import { isAbsolute } from "node:path";
import { invalidSetting } from "../../api/config-file.ts";
import { type HttpProxy, invalidProxy, parseProxy, proxyEnvironment } from "../../base/proxy.ts";
import { readPasswordFile, type Settings } from "./settings.ts";

/** @throws CONFIG_INVALID, CONFIG_FILE_UNREADABLE */
export function readProxy(
  settings: Settings,
  environment: Readonly<Record<string, string | undefined>>,
): { readonly proxy: HttpProxy | undefined; readonly warnings: readonly string[] } {
  const inherited = proxyEnvironment(environment);
  const bypass = settings.given("proxy-bypass")?.value ?? inherited.bypass;
  const setting = settings.get("proxy");
  if (setting.value === "off") return { proxy: undefined, warnings: [] };
  if (setting.value === "env") {
    const proxy = parseProxy(inherited.url ?? "", bypass);
    return { proxy, warnings: inherited.url && !proxy ? [`HTTPS_PROXY is ignored: ${invalidProxy}`] : [] };
  }
  const file = isAbsolute(setting.value) ? readPasswordFile(setting) : undefined;
  const proxy = parseProxy(file?.secret ?? setting.value, bypass);
  if (proxy === undefined) throw invalidSetting(setting.source, invalidProxy);
  if (file === undefined && proxy.credentials !== undefined)
    throw invalidSetting(
      setting.source,
      "a password given here would be visible to all users. Put the URL in HTTPS_PROXY and set this option to env, or specify a file that contains the URL",
    );
  return { proxy, warnings: file?.warnings ?? [] };
}
