/**
 * `weave cni install` and `uninstall`. The plugins are installed at once, and the network's configuration only when the
 * router is ready, because the kubelet starts pods as soon as it finds that file.
 */
import type { Millis } from "../../base/time.ts";
import * as files from "../../host/runtimes/cni-files.ts";
import { assertRoot } from "../error.ts";
import { note, print } from "../output.ts";
import { assureReady } from "../status/status.ts";

export interface CniOptions {
  readonly json?: boolean;
  readonly binDir: string;
  readonly confDir: string;
}

export interface InstallCniOptions extends CniOptions {
  /** How long to wait for the router. */
  readonly timeout: Millis;
}

/** @throws NOT_ROOT, SETUP_NOT_POSSIBLE, API_UNREACHABLE */
export async function installCni(options: InstallCniOptions): Promise<void> {
  assertRoot("cni install");
  const output = { json: options.json ?? false };
  const before = files.inodesOfCniFiles(options);
  const executables = files.placePlugins(options);
  const configuration = files.networkFile(options);
  await assureReady(
    options.timeout,
    `the plugins are installed, but ${configuration} cannot be written until the router is ready`,
  );
  const placed = await files.placeNetwork(options);
  const changed = files.inodesOfCniFiles(options) !== before;
  const earlier = files.earlierNetworks(options);
  print(output, { changed, executables, configuration, ...placed, earlier }, (done) =>
    [
      ...done.executables.map((file) => `installed ${file}`),
      done.kept ? `kept the existing ${done.configuration}` : `installed ${done.configuration}`,
      ...(done.kept ? [] : done.missing).map(
        (type) => `skipped the ${type} plugin because it is not in ${options.binDir}`,
      ),
    ].join("\n"),
  );
  for (const file of earlier)
    note(
      `weave: warning: container runtimes will use ${file} instead of ${configuration}; remove that file, or rename it so that it sorts later`,
    );
}

/** @throws NOT_ROOT */
export function uninstallCni(options: CniOptions): void {
  assertRoot("cni uninstall");
  const removed = files.removeCniFiles(options);
  print(options, { changed: removed.length > 0, removed }, () => removed.map((file) => `removed ${file}`).join("\n"));
}
