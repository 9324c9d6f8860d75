/** `weave set`: lists the stored options, or changes some and restarts the router with them. */
import { mkdirSync, rmSync } from "node:fs";
import { resolve } from "node:path";
import { invalidSetting, optionNamed, parseConfigFile } from "../../api/config-file.ts";
import { configFile, flagFor, launchOptions, oneTimeOptions } from "../../api/launch-options.ts";
import type { LaunchOrders } from "../../api/launch-orders.ts";
import { runPaths } from "../../api/paths.ts";
import type { StatusView } from "../../api/status.ts";
import { WeaveError } from "../../base/error.ts";
import { assertRoot, cliError } from "../error.ts";
import { note, print } from "../output.ts";
import { table } from "../render.ts";
import { supervisorPid } from "../service/processes.ts";
import { checkOrders, lastFailure, runningRouter, runsAs, startRouter } from "../service/router-service.ts";
import { adoptProxy, proxyDraft, storeWithProxy } from "../service/stored-proxy.ts";
import { hasIdentity, readSettings, storedValue, withChanges } from "../service/stored-settings.ts";
import { isRouterUnit } from "../service/systemd.ts";
import { awaitHostNames } from "./await-host-names.ts";
import { claimLaunch } from "./launch-claim.ts";

export interface SetOptions {
  readonly json?: boolean;
  readonly default?: boolean;
}

const newMesh = "a mesh keeps the value with which it began. Run weave reset on all hosts, then launch a new mesh";
/** Options that cannot change on a host that is in a mesh, with the remedy. */
const fixedInMesh = new Map([
  ["ipalloc-range", newMesh],
  ["mode", newMesh],
  ["state-dir", "the router would lose its identity. Run weave stop and move the directory first"],
]);

export async function set(words: readonly string[], options: SetOptions): Promise<void> {
  const { json = false, default: isDefault = false } = options;
  if (words.length === 0 && isDefault) throw invalidSetting("--default", "name the options, such as: --default mtu");
  if (words.length === 0) return list(json);
  assertRoot("set");
  const changes = new Map(words.map((word) => changeOf(word, isDefault)));
  const paths = runPaths(process.env);
  mkdirSync(paths.directory, { recursive: true, mode: 0o755 });
  using _alone = claimLaunch(paths);
  using _draft = proxyDraft();
  adoptProxy(changes);
  const orders = {
    configuration: withChanges(readSettings(), changes),
    arguments: [...changes].flatMap(([name, value]) => (value === undefined ? [] : [flagFor(name, value)])),
  };
  const problem = await problemWith(orders);
  // A file with several errors must be repairable with one removal at a time, because each check stops at the first.
  const isRepair =
    problem && isDefault && (await problemWith({ configuration: readSettings(), arguments: [] })) !== undefined;
  if (problem && !isRepair) throw problem;
  const running = await runningRouter();
  const isStored = orders.configuration === readSettings();
  if (running !== undefined || hasIdentity())
    for (const [name, remedy] of fixedInMesh) {
      // Naming the mesh's own range changes nothing. It confirms the range in spite of a wider route of this host.
      const isConfirmation = name === "ipalloc-range" && changes.get(name) === (running?.ipam.range ?? null);
      if (changes.has(name) && changes.get(name) !== storedValue(name) && !isConfirmation)
        throw invalidSetting(name, remedy);
    }
  if (problem) {
    storeWithProxy(orders.configuration);
    const text = `removed ${words.join(", ")}, but the router cannot start with the other options: ${problem.message}`;
    throw new WeaveError(problem.code, text, problem.facts);
  }
  const wish = changes.get("name");
  if (running !== undefined && wish !== undefined && wish !== running.router.name)
    throw invalidSetting(
      "name",
      `this host has joined. On an admin, run weave host rename ${running.router.id} ${wish}`,
    );
  if (running !== undefined) await assertRestartable();
  const restarted = running !== undefined && !(await runsAs(orders));
  const advice = serviceRangeAdvice(readSettings(), orders.configuration);
  if (restarted) await restart(orders, running.router, json);
  else storeWithProxy(orders.configuration);
  // Otherwise `weave status` would still ask for the change that was just made.
  if (!isStored && lastFailure()?.code === "CONFIG_INVALID") rmSync(paths.failure, { force: true });
  if (advice !== undefined && (running !== undefined || hasIdentity())) note(`weave: ${advice}`);
  print({ json }, { changed: restarted || !isStored, restarted }, () =>
    running ? `stored in ${configFile}, and in effect` : `stored in ${configFile} for the next start of the router`,
  );
}

/** Returns the error with which the router would refuse these options, if any. */
function problemWith(orders: LaunchOrders): Promise<WeaveError | undefined> {
  return checkOrders(orders).then(
    () => undefined,
    (error: WeaveError) => {
      if (error.code === "CONFIG_INVALID") return error;
      throw error;
    },
  );
}

/** Returns what the user must do if two texts of weave.conf have different service ranges. */
export function serviceRangeAdvice(before: string, after: string): string | undefined {
  const option = "service-range";
  const fallback = launchOptions.find(({ name }) => name === option)?.fallback;
  const rangeIn = (text: string) => storedValue(option, text) ?? fallback;
  if (rangeIn(before) === rangeIn(after)) return undefined;
  return "all services get new addresses on this host. Restart the containers here that use services, because the old addresses stop working";
}

/** @throws CONFIG_INVALID */
function changeOf(word: string, isDefault: boolean): readonly [string, string | undefined] {
  const [name = "", value] = word.split(/=(.*)/s);
  if (name === "peers") throw invalidSetting(name, "use weave connect to add or remove peers");
  // A stored option can be removed even if this release does not know it.
  if (isDefault && value === undefined && storedValue(name) !== undefined) return [name, undefined];
  const option = optionNamed(name, name);
  if (isDefault && value !== undefined) throw invalidSetting(name, "--default takes only the names of options");
  if (isDefault) return [name, undefined];
  if (oneTimeOptions.includes(name)) throw invalidSetting(name, "this flag of weave launch is never stored");
  if (value === undefined) throw invalidSetting(name, `it needs a value: ${name}=${option.value ?? "true"}`);
  if (option.value === undefined && !["true", "false"].includes(value)) throw invalidSetting(name, "use true or false");
  return [name, name === "password-file" ? resolve(value) : value];
}

/** @throws SETUP_NOT_POSSIBLE */
async function assertRestartable(): Promise<void> {
  if (supervisorPid(runPaths(process.env)) !== undefined || (await isRouterUnit("active"))) return;
  throw cliError(
    "SETUP_NOT_POSSIBLE",
    "cannot restart a router without a supervisor. If it runs with --foreground, as in a lab or in Kubernetes, change its flags there. Otherwise run weave launch first",
  );
}

/**
 * Restarts the router with new settings. If that fails, starts it with the stored settings, and throws the first error.
 */
async function restart(orders: LaunchOrders, before: StatusView["router"], json: boolean): Promise<void> {
  if (!json) note("weave: restarting the router");
  const status = await startRouter(orders).catch(async (error: unknown) => {
    await startRouter({ configuration: readSettings(), arguments: [] });
    if (!json) note("weave: the change failed, and the router runs with its previous settings");
    throw error;
  });
  await awaitHostNames(status);
  const { router } = status;
  for (const warning of router.warnings) if (!before.warnings.includes(warning)) note(`weave: warning: ${warning}`);
  if (router.mtu !== before.mtu)
    note("weave: set the same MTU on all hosts, then restart the containers. Until then they may lose large packets");
}

function list(json: boolean): void {
  const { settings } = parseConfigFile(readSettings(), configFile);
  const options = launchOptions
    .filter(({ name, isHidden }) => !isHidden && !oneTimeOptions.includes(name))
    .map(({ name, fallback }) => ({ name, stored: settings.get(name)?.value ?? null, default: fallback }));
  print({ json }, options, (all) =>
    table([
      ["OPTION", "STORED", "DEFAULT"],
      ...all.map((option) => [option.name, option.stored ?? "-", option.default]),
    ]),
  );
}
