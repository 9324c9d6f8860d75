/** `weave set` and `weave unset`: list the stored options, or change some and restart the router with them. */
import { mkdirSync, rmSync } from "node:fs";
import { WeaveClient } from "../../api/client.ts";
import { invalidSetting, optionNamed, parseConfigFile } from "../../api/config-file.ts";
import { configFile, defaultOf, flagFor, isSwitch, launchOptions, oneTimeOptions } from "../../api/launch-options.ts";
import type { LaunchOrders } from "../../api/launch-orders.ts";
import { logLevelNames } from "../../api/log-line.ts";
import { runPaths } from "../../api/paths.ts";
import { WeaveError } from "../../base/error.ts";
import { assertRoot } from "../error.ts";
import { note, type OutputOptions, print } from "../output.ts";
import { table } from "../render.ts";
import { checkOrders, lastFailure, routerRunsAs, runningRouter } from "../service/router-service.ts";
import { adoptProxy, proxyDraft, storeWithProxy } from "../service/stored-proxy.ts";
import { hasIdentity, readSettings, storedValue, withChanges } from "../service/stored-settings.ts";
import { flagsOf } from "./flags.ts";
import { claimLaunch } from "./launch-claim.ts";
import { assertRestartable, restartWith, runsInForeground } from "./restart.ts";

const newMesh =
  "this option cannot be changed after the mesh is created. Run weave reset on all hosts, then launch a new mesh";
/** Options that cannot change on a host that is in a mesh, with the remedy. */
const fixedInMesh = new Map([
  ["ipalloc-range", newMesh],
  ["mode", newMesh],
  ["state-dir", "the router would lose its identity. Run weave stop and move the directory first"],
]);

/** Runs `weave set`. `words` are its arguments, which are always a mistake. */
export async function set(words: readonly string[], options: Readonly<Record<string, unknown>>): Promise<void> {
  if (words.length > 0) throw argumentsError(words);
  const json = options["json"] === true;
  const flags = flagsOf(options);
  if (flags.size === 0) return list(json);
  const oneTime = oneTimeOptions.find((name) => flags.has(name));
  if (oneTime !== undefined) throw neverStored(oneTime);
  assertRoot("set");
  await change(flags, json);
}

export async function unset(names: readonly string[], { json = false }: Partial<OutputOptions>): Promise<void> {
  assertRoot("unset");
  for (const name of names) assertRemovable(name);
  await change(new Map(names.map((name) => [name, undefined])), json);
}

/** Stores the changes, and puts them into effect if a router runs. An undefined value removes the option. */
async function change(changes: Map<string, string | undefined>, json: boolean): Promise<void> {
  if (changes.size === 1 && changes.has("log-level") && (await runsInForeground())) {
    // Such a router cannot be restarted from here, and in Kubernetes its weave.conf is read-only.
    const level = changes.get("log-level") ?? defaultOf("log-level");
    await applyLogLevel(level);
    const text = `the log level is ${level} until the router restarts; not stored, because the router is running with --foreground`;
    return print({ json }, { changed: true, restarted: false }, () => text);
  }
  const isRemoval = [...changes.values()].every((value) => value === undefined);
  const names = [...changes.keys()].join(", ");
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
    problem && isRemoval && (await problemWith({ configuration: readSettings(), arguments: [] })) !== undefined;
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
    const text = `removed ${[...changes.keys()].join(", ")}, but the router cannot start with the remaining options: ${problem.message}`;
    throw new WeaveError(problem.code, text, problem.facts);
  }
  const wish = changes.get("name");
  if (running !== undefined && wish !== undefined && wish !== running.router.name)
    throw invalidSetting(
      "name",
      `this host has already joined a mesh. To rename it, run this on an admin host: weave host rename ${running.router.id} ${wish}`,
    );
  if (running !== undefined) await assertRestartable();
  const isPending = running !== undefined && !(await routerRunsAs(orders));
  // A new log level needs no restart, which would destroy the state that the user wants to debug.
  if (isPending && changes.has("log-level")) await applyLogLevel(changes.get("log-level"));
  const restarted = isPending && !(await routerRunsAs(orders));
  const advice = serviceRangeAdvice(readSettings(), orders.configuration);
  if (restarted) await restartWith(orders, running.router, json);
  else storeWithProxy(orders.configuration);
  // Otherwise `weave status` would still ask for the change that was just made.
  if (!isStored && lastFailure()?.code === "CONFIG_INVALID") rmSync(paths.failure, { force: true });
  if (advice !== undefined && (running !== undefined || hasIdentity())) note(`weave: ${advice}`);
  print({ json }, { changed: isPending || !isStored, restarted }, ({ changed }) => {
    if (!changed)
      return `nothing to change: ${configFile} ${isRemoval ? `does not set ${names}` : `already sets ${names} as requested`}`;
    const effect = running ? "is in effect" : "takes effect when the router next starts";
    return `${isRemoval ? `removed ${names} from` : `stored ${names} in`} ${configFile}; the change ${effect}`;
  });
}

/** Changes the running router's log level. Undefined restores the default. @throws CONFIG_INVALID */
async function applyLogLevel(value: string = defaultOf("log-level")): Promise<void> {
  const level = logLevelNames.find((name) => name === value);
  if (level === undefined) throw invalidSetting("--log-level", `${value} is not valid. Use debug, info, warn or error`);
  await new WeaveClient().call("PUT /v1/log-level", { level });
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
  return "all services will get new addresses on this host, and the old ones will stop working. Restart any containers on this host that use services";
}

const peersRemedy = "use weave connect and weave forget to add or remove peers";

/** Returns the error for arguments of `weave set`. For `OPTION=VALUE` and `OPTION VALUE`, it has the right command. */
export function argumentsError(words: readonly string[]): WeaveError {
  const [first = ""] = words;
  const settings = words.length === 2 && !words.join().includes("=") ? [words.join("=")] : words;
  if (/^peers\b/.test(first)) return invalidSetting(first, peersRemedy);
  const oneTime = oneTimeOptions.find((name) => settings.some((setting) => setting.split("=")[0] === name));
  if (oneTime !== undefined) return neverStored(oneTime);
  const flags = settings.map(flagMeantBy);
  if (flags.every((flag) => flag !== undefined))
    return invalidSetting(first, `options are set with flags. Run: weave set ${flags.join(" ")}`);
  return invalidSetting(
    first,
    "weave set takes only flags, such as --relay off or --no-dns, and a switch takes no value. See weave set --help-all",
  );
}

function neverStored(name: string): WeaveError {
  return invalidSetting(`--${name}`, "this flag applies only to weave launch, and is never stored");
}

/** Translates `relay=off` to `--relay off`, and `dns=false` to `--no-dns`. Undefined if the meaning is not clear. */
function flagMeantBy(word: string): string | undefined {
  const [name = "", value] = word.split(/=(.*)/s);
  const positive = name.replace(/^no-/, "");
  if (isSwitch(positive)) {
    const isOn = [undefined, "true", "on"].includes(value);
    if (!isOn && value !== "false" && value !== "off") return undefined;
    return flagFor(positive, String(isOn === (name === positive)));
  }
  const option = launchOptions.find((candidate) => candidate.name === name);
  return option && `--${name} ${value || option.value}`;
}

/** @throws CONFIG_INVALID */
function assertRemovable(name: string): void {
  if (name === "peers") throw invalidSetting(name, peersRemedy);
  // A stored option can be removed even if this release does not know it.
  if (storedValue(name) !== undefined) return;
  if (name.includes("=")) throw invalidSetting(name, "weave unset takes only option names");
  const positive = name.replace(/^no-/, "");
  if (positive !== name && isSwitch(positive)) throw invalidSetting(name, `the option is named ${positive}`);
  optionNamed(name, name);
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
