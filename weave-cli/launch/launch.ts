/**
 * `weave launch` and `weave join`: start the router as a service, store its flags, and wait until the host is usable.
 * With `--foreground` this process becomes the router, and stores nothing.
 */

import { existsSync, mkdirSync, rmSync } from "node:fs";
import { hostname } from "node:os";
import { isAbsolute } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { WeaveClient } from "../../api/client.ts";
import { invalidSetting, parseConfigFile } from "../../api/config-file.ts";
import {
  configFile,
  flagFor,
  installedTokenFile,
  isSwitch,
  oneTimeOptions,
  routedLimits,
} from "../../api/launch-options.ts";
import type { MemberView } from "../../api/members.ts";
import { ownNetworksText, usableNetworks } from "../../api/network-limit.ts";
import { recoveryPhraseFile, runPaths } from "../../api/paths.ts";
import { portMappingTexts } from "../../api/port-mapping.ts";
import { preparedAdminPrefix } from "../../api/prepare-request.ts";
import type { StatusView } from "../../api/status.ts";
import { parseCidr } from "../../base/address.ts";
import { WeaveError } from "../../base/error.ts";
import { newIdentityRemedy } from "../../base/remedies.ts";
import { placeFile } from "../../host/files/place-file.ts";
import { missingOptions } from "../../host/kernel/missing-options.ts";
import { lackText } from "../../host/kernel/options.ts";
import { routerProgram } from "../../host/program.ts";
import { linkPodmanPlugin } from "../../host/runtimes/cni-files.ts";
import { isDockerStopped } from "../../host/runtimes/docker-daemon.ts";
import { readRangeUse, widerRoutesText } from "../../host/underlay/range-use.ts";
import { assertRoot } from "../error.ts";
import { showRecoveryPhrase } from "../membership/members.ts";
import { note, print } from "../output.ts";
import { hasLostSupervisor } from "../service/processes.ts";
import {
  checkOrders,
  offline,
  routerEnvironment,
  routerRunsAs,
  runningRouter,
  startRouter,
} from "../service/router-service.ts";
import { adoptProxy, inheritsProxy, proxyDraft } from "../service/stored-proxy.ts";
import { type Changes, readSettings, storedValue, withChanges } from "../service/stored-settings.ts";
import {
  installUnits,
  isPackaged,
  isRouterUnit,
  isSystemd,
  ownsMachine,
  startAtBoot,
  stopUnits,
} from "../service/systemd.ts";
import { failingConnections, failureText } from "../status/connection-problems.ts";
import { awaitAdmission, awaitFounding, isOutsider } from "./admission.ts";
import { awaitHostNames } from "./await-host-names.ts";
import { flagsOf, isToken } from "./flags.ts";
import { claimLaunch } from "./launch-claim.ts";
import { awaitDockerNetwork } from "./launch-docker.ts";
import { stopRouter } from "./stop.ts";

/** Maps the name of each given option to its value. A switch maps to the string `true` or `false`. */
type Flags = ReadonlyMap<string, string>;

/** The options that choose how a host is admitted to its mesh. They exclude each other. */
const admissionOptions = ["join", "open", "password-file"];

/** Returns the options among `admissionOptions` that the flags choose. `--no-open` chooses none. */
function chosenAdmissionOptions(flags: Flags): readonly string[] {
  return admissionOptions.filter((name) => (name === "open" ? flags.get(name) === "true" : flags.has(name)));
}

/** Runs `weave launch` and `weave join`. `words` are the arguments: the peers, and perhaps a token among them. */
export async function launch(words: readonly string[], options: Readonly<Record<string, unknown>>): Promise<void> {
  assertRoot("launch");
  assertNoAdminKeyIn([...words, options["join"]]);
  const paths = runPaths(process.env);
  mkdirSync(paths.directory, { recursive: true, mode: 0o755 });
  const peers = words.filter((word) => !isToken(word));
  const flags = flagsOf({ join: words.find(isToken), ...options });
  assertNoSwitchValueIn(peers, flags);
  if (options["foreground"] === true) becomeRouter(argumentsOf(withTokenInFile(flags), peers));

  using _alone = claimLaunch(paths);
  using _draft = proxyDraft();
  const asked = withChanges(readSettings(), changesOf(flags, peers));
  assertSecretsInPlace(flags, asked);
  assertOneAdmissionOption(flags, asked);
  // The command handles `--identity new` itself and does not pass it on, so that no restart of the router repeats it.
  const isCopy = flags.get("identity") === "new";
  if (isCopy) flags.delete("identity");
  const running = isCopy ? undefined : await runningRouter();
  adoptProxy(flags);
  if (running && (await isLaunched(running, flags, peers))) return repeat(flags, options["json"] === true);
  if (!flags.has("proxy") && inheritsProxy()) {
    flags.set("proxy", "env");
    adoptProxy(flags);
  }
  const configuration = withChanges(asked, changesOf(flags, peers));
  if (running || isCopy) await checkOrders({ configuration, arguments: argumentsOf(flags, peers) });
  if (isSystemd()) await installUnits();
  if (running || isCopy) await stopRouter();
  if (isCopy) {
    // Disable the start at boot. If this launch fails, a router without state would found a new mesh at the next boot.
    await startAtBoot(false);
    note("weave: deleting this host's identity and addresses. Restart its containers afterwards, or attach them again");
    // Unlike `weave reset`, do not hand the addresses over, because they belong to the host that this one was copied
    // from.
    await offline(["discard-identity", ...(flags.has("state-dir") ? [`--state-dir=${flags.get("state-dir")}`] : [])]);
  }
  const orders = { configuration, arguments: argumentsOf(withTokenInFile(flags), peers) };
  const started = await startRouter(orders).catch(async (error: unknown) => {
    if (isSystemd()) await stopUnits();
    throw error;
  });
  if (isSystemd()) await startAtBoot(true);
  installPodmanPlugin();
  const admitted = flags.has("join") ? await awaitAdmission() : await awaitFounding(started);
  await report(await awaitPortMapping(admitted), flags, options["json"] === true, true);
}

/**
 * Returns true if the running router already has the requested options and peers. Returns false if this host is not
 * part of a mesh yet, so that the launch may restart the router with another token or password.
 * @throws ROUTER_ALREADY_RUNNING, NOT_A_MEMBER, CONFIG_INVALID
 */
async function isLaunched(running: StatusView, flags: Flags, peers: readonly string[]): Promise<boolean> {
  const { router, ipam, targets } = running;
  const isOutside = router.admission === "invitation" ? await isOutsider(running) : ipam.range === null;
  if (isOutside && flags.has("join")) return false;
  const mayChooseAgain = isOutside && chosenAdmissionOptions(flags).length > 0;
  if (!mayChooseAgain) assertMember(router, isOutside);
  const orders = {
    configuration: withChanges(readSettings(), changesOf(flags, [])),
    arguments: argumentsOf(flags, []),
  };
  const hasPeers = peers.every((peer) => targets.some(({ target }) => target === peer));
  if ((await routerRunsAs(orders)) && hasPeers) return true;
  if (mayChooseAgain) return false;
  throw new WeaveError(
    "ROUTER_ALREADY_RUNNING",
    "the router is already running with different options or peers. Change them with weave set and weave connect, or run weave stop first",
    { socket: runPaths(process.env).socket },
  );
}

/**
 * Keeps a repeated launch from reporting success on a host that is ejected, not admitted, or fenced (another host has
 * its identity).
 * @throws NOT_A_MEMBER
 */
function assertMember({ excluded, fenced, admission }: StatusView["router"], isOutside: boolean): void {
  if (excluded !== null) throw new WeaveError("NOT_A_MEMBER", excluded);
  if (fenced !== null)
    throw new WeaveError(
      "NOT_A_MEMBER",
      `another host is using this host's identity: ${fenced}. On the copy, run ${newIdentityRemedy}`,
    );
  if (isOutside && admission === "invitation")
    throw new WeaveError(
      "NOT_A_MEMBER",
      "the router is running, but this host has not joined its mesh yet. Run weave status to see why, or weave join TOKEN to try a different token",
    );
}

/**
 * Fails the launch if this host is ejected, or fenced because another host has its identity. The router keeps running,
 * because an admin may undo the cause.
 * @throws NOT_A_MEMBER
 */
async function assertNotEjectedOrFenced(): Promise<void> {
  const status = await new WeaveClient().call("GET /v1/status");
  // A host that has not joined yet can be refused for a moment, for example while the mesh is founded.
  const isEjected = status.router.excluded !== null && !(await isOutsider(status));
  if (isEjected || status.router.fenced !== null) assertMember(status.router, false);
}

/**
 * Completes a repeated launch, for which the router already runs with the requested options.
 * @throws LAUNCH_FAILED if its bridge is broken
 */
async function repeat(flags: Flags, json: boolean): Promise<void> {
  if (flags.get("join") === installedTokenFile) rmSync(installedTokenFile, { force: true });
  const isUnsupervised = hasLostSupervisor(runPaths(process.env));
  if (isUnsupervised) {
    note("weave: restarting the router, because its supervisor has exited");
    await startRouter({ configuration: readSettings(), arguments: [] });
  }
  const { checks } = await new WeaveClient().call("GET /v1/ready");
  const bridge = checks.find(({ name }) => name === "bridge");
  if (bridge?.ok === false) throw new WeaveError("LAUNCH_FAILED", `the router is running, but ${bridge.detail}`);
  const changed = isUnsupervised || ((await isRouterUnit("active")) && (await startAtBoot(true)));
  if (!changed && !json) note("weave: the router is already running with these options");
  await report(await awaitFounding(await new WeaveClient().call("GET /v1/status")), flags, json, changed);
}

/** @throws CONFIG_INVALID */
function assertNoAdminKeyIn(words: readonly unknown[]): void {
  if (words.some((word) => typeof word === "string" && word.startsWith(preparedAdminPrefix) && word.length > 255))
    throw invalidSetting(
      "join",
      "an admin's key on the command line is visible to other users of this host. Pass the path of its file instead",
    );
}

/** Rejects `--flows off`, which would otherwise turn flows on and dial a host named `off`. @throws CONFIG_INVALID */
export function assertNoSwitchValueIn(words: readonly string[], flags: Flags): void {
  const value = words.find((word) => ["on", "off", "true", "false"].includes(word));
  const name = [...flags.keys()].find(isSwitch);
  if (value !== undefined && name !== undefined)
    throw invalidSetting(value, `a switch takes no value. Use a flag such as --${name} or --no-${name}`);
}

function argumentsOf(flags: Flags, peers: readonly string[]): readonly string[] {
  return [...Array.from(flags, ([name, value]) => flagFor(name, value)), ...peers];
}

/**
 * Returns the changes that this launch makes to weave.conf. Earlier settings stay, unless they contradict the flags.
 */
function changesOf(flags: Flags, peers: readonly string[]): Changes {
  const changes = new Map<string, string | undefined>();
  if (chosenAdmissionOptions(flags).length > 0) {
    changes.set("open", undefined);
    changes.set("password-file", undefined);
  }
  // Forget the stored name, because on a copied disk it is the name of the original host.
  if (flags.get("identity") === "new") changes.set("name", undefined);
  for (const [name, value] of flags) if (!oneTimeOptions.includes(name)) changes.set(name, value);
  if (peers.length > 0) changes.set("peers", peers.join(" "));
  return changes;
}

/** @throws CONFIG_FILE_UNREADABLE, CONFIG_INVALID */
function assertSecretsInPlace(flags: Flags, configuration: string): void {
  const file = flags.get("join") ?? "";
  // The installed token file may be missing: a boot script still names it after the router has deleted it.
  // The router itself knows whether it needs a token.
  if (isAbsolute(file) && file !== installedTokenFile && !existsSync(file))
    throw new WeaveError("CONFIG_FILE_UNREADABLE", `cannot read the token: ${file} does not exist`, { file });
  if (process.env["WEAVE_PASSWORD"] && !parseConfigFile(configuration, configFile).settings.has("password-file"))
    throw invalidSetting(
      "WEAVE_PASSWORD",
      "this password would not persist across reboots. Store it with `(umask 077; mkdir -p /etc/weave; printenv WEAVE_PASSWORD >/etc/weave/password)`, and add --password-file /etc/weave/password",
    );
}

/**
 * Rejects a token together with `--open` or a password, because the router would prefer `--open` to the token. Also
 * rejects `--identity new` without any way to join, because the router would then found a new mesh.
 * @throws CONFIG_INVALID
 */
export function assertOneAdmissionOption(flags: Flags, configuration: string): void {
  const rival = chosenAdmissionOptions(flags).find((name) => name !== "join");
  if (flags.has("join") && rival !== undefined)
    throw invalidSetting(
      `--${rival}`,
      "this flag cannot be combined with a token, which is for a mesh that uses invitations. Remove the flag",
    );
  if (flags.get("identity") !== "new") return;
  const { settings } = parseConfigFile(configuration, configFile);
  const token = flags.get("join") ?? settings.get("join")?.value;
  const hasToken = token !== undefined && (!isAbsolute(token) || existsSync(token));
  if (hasToken || settings.get("open")?.value === "true" || settings.has("password-file")) return;
  throw invalidSetting(
    "--identity",
    "a new identity requires a token, so nothing was deleted. Run `weave invite` on an admin host, then run `weave join --identity new TOKEN` on this host. In a mesh without invitations, add --password-file or --open",
  );
}

/** All users can read the router's command line, so a token goes into a file that only root can read. */
function withTokenInFile(flags: Flags): Flags {
  const token = flags.get("join");
  if (token === undefined || isAbsolute(token)) return flags;
  const file = runPaths(process.env).token;
  placeFile(file, 0o600, `${token}\n`);
  return new Map(flags).set("join", file);
}

/**
 * Replaces this process with the router (execve), which keeps its process id, terminal and signals. Does not return.
 */
function becomeRouter(words: readonly string[]): never {
  const environment = { ...process.env, ...routerEnvironment, WEAVE_FOREGROUND: "1" };
  process.execve?.(process.execPath, [process.execPath, ...routerProgram("main"), ...words], environment);
  throw new Error("this version of Node.js does not support process.execve");
}

function installPodmanPlugin(): void {
  if (isPackaged() || !ownsMachine()) return;
  try {
    linkPodmanPlugin();
  } catch (error) {
    note(`weave: warning: cannot install podman's network driver: ${(error as Error).message}`);
  }
}

/**
 * Waits for the router's first attempt to map its port at the home router, so that the user sees a failure, and returns
 * the status after it. The attempt takes 6 seconds if none of the three port mapping protocols gets an answer.
 */
async function awaitPortMapping(first: StatusView): Promise<StatusView> {
  const isPending = ({ router }: StatusView) => router.features[portMappingTexts.name] === portMappingTexts.pending;
  if (isPending(first)) note("asking the home router to forward the port");
  const deadline = performance.now() + 10_000;
  let status = first;
  while (isPending(status) && performance.now() < deadline) {
    await sleep(200);
    status = await new WeaveClient().call("GET /v1/status");
  }
  return status;
}

/** Mentions a route around the mesh's range now, because a mesh is easiest to replace while it is new. */
async function noteWiderRoutes({ ipam }: StatusView): Promise<void> {
  const range = parseCidr(ipam.range ?? "");
  if (ipam.range === null || range === undefined) return;
  const isChosen = storedValue("ipalloc-range") === ipam.range;
  const { widerRoutes } = await readRangeUse({ range, isChosen, isRouted: false, peers: [], nameServers: [] });
  if (widerRoutes.length > 0) note(`weave: ${widerRoutesText(ipam.range, widerRoutes)}`);
}

async function report(admitted: StatusView, flags: Flags, json: boolean, changed: boolean): Promise<void> {
  await assertNotEjectedOrFenced();
  const isRouted = admitted.ipam.mode === "routed" || storedValue("mode") === "routed";
  const { status, hasNetwork } = isRouted
    ? { status: admitted, hasNetwork: false }
    : await awaitDockerNetwork(admitted, flags.has("join"));
  await awaitHostNames(status);
  // A host that was ejected while its router was stopped may have learned of that during the waits above.
  await assertNotEjectedOrFenced();
  // Skip the warning about the file with the recovery phrase, because `showRecoveryPhrase` gives the same advice below.
  const phraseFile = recoveryPhraseFile(status.router.stateDirectory);
  for (const warning of status.router.warnings) if (!warning.includes(phraseFile)) note(`weave: warning: ${warning}`);
  // The router counts as ready even if other hosts refuse it, so warn about each refusal.
  for (const refused of failingConnections(status))
    if (refused.state === "failed" && refused.outbound) note(`weave: warning: ${failureText(refused)}`);
  for (const option of await missingOptions()) note(`weave: ${lackText(option)}`);
  if (isRouted) note(`weave: this mesh is routed: ${routedLimits}`);
  else if (changed) await noteWiderRoutes(status);
  showRecoveryPhrase(status);
  const { admission, admin, members } = await new WeaveClient().call("GET /v1/members");
  noteTakenName(storedValue("name") ?? hostname(), status.router.name, members);
  const own = members.find(({ id }) => id === status.router.id);
  // An admin from `weave prepare` may still be waiting for the records of the other hosts.
  const isCatchingUp = admin && flags.has("join") && status.ipam.state === "confirming";
  const isWaiting = admission === "invitation" && own === undefined;
  if (isWaiting) note("weave: warning: this host has not joined its mesh yet. Run weave status to see why");
  print({ json }, { changed, ...status }, ({ router, ipam }) =>
    [
      `${router.name} is ${isWaiting || isCatchingUp || ipam.missing.length > 0 ? "running" : "ready"}, ${router.encryption ? "encrypted" : "not encrypted"}`,
      ...(isCatchingUp || ipam.missing.length > 0 ? [ipam.detail] : []),
      isSystemd()
        ? "the router will start automatically at boot"
        : "the router will not start at boot, because this host does not use systemd. Run weave launch from a boot script",
      "",
      ...((own && confinedSteps(own)) ?? nextSteps(admin && admission === "invitation", hasNetwork)),
    ].join("\n"),
  );
}

function noteTakenName(wish: string, name: string, members: readonly MemberView[]): void {
  const isTaken = members.some(
    (member) => member.state !== "removed" && member.name.toLowerCase() === wish.toLowerCase(),
  );
  if (isTaken && name.startsWith(`${wish}-`))
    note(
      `weave: the name ${wish} is already taken, so this host is named ${name}. To rename it, run this on an admin host: weave host rename ${name} NAME`,
    );
}

function nextSteps(mayInvite: boolean, hasNetwork: boolean): readonly string[] {
  return [
    ...(mayInvite ? ["add a host:           weave invite"] : []),
    hasNetwork
      ? "start a container:    docker run -d --network weave --name NAME IMAGE"
      : "connect a container:  weave attach CONTAINER",
    ...(isDockerStopped() ? ["start Docker:         systemctl start docker (it is installed, but not running)"] : []),
  ];
}

/** Returns the next steps to suggest on a host that an admin has confined to some networks, and otherwise undefined. */
function confinedSteps(own: MemberView): readonly string[] | undefined {
  const networks = usableNetworks(own);
  if (networks === undefined) return undefined;
  return [
    `networks:             ${ownNetworksText(own)}`,
    `connect a container:  weave attach --network ${networks[0] ?? "NAME"} CONTAINER`,
  ];
}
