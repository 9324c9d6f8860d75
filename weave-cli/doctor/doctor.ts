/**
 * `weave doctor`: checks this host and, if a router runs, the mesh. Each finding has a reason and a remedy.
 * The exit status is 1 after a failure or warning, otherwise 7 if no router answers, and otherwise 0. Other checks that
 * could not be made are printed but do not change the status, because some healthy hosts never allow them.
 */

import { existsSync, readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { WeaveClient } from "../../api/client.ts";
import { parseConfigFile } from "../../api/config-file.ts";
import { defaultMtu, defaultPort, defaultRange, defaultStateDirectory } from "../../api/defaults.ts";
import type { TraceView } from "../../api/diagnosis.ts";
import { configFile } from "../../api/launch-options.ts";
import type { ReportView } from "../../api/report.ts";
import type { StatusView } from "../../api/status.ts";
import { version } from "../../api/version.ts";
import { type Cidr, parseCidr } from "../../base/address.ts";
import { WeaveError } from "../../base/error.ts";
import { fallBackTo } from "../../base/ignored-errors.ts";
import { maxOf, pushAll } from "../../base/lists.ts";
import { routerProgram } from "../../host/program.ts";
import { run } from "../../host/run.ts";
import { atMost } from "../../host/serialize.ts";
import { isInUserNamespace, privilegeRemedy } from "../../host/system/user-namespace.ts";
import { currentEnforcement } from "../enforcement.ts";
import { exitStatuses } from "../exit-code.ts";
import { note, print } from "../output.ts";
import { plural } from "../render.ts";
import { checkOrders } from "../service/router-service.ts";
import { containerFindings } from "./container-probes.ts";
import { dockerFindings } from "./docker.ts";
import { causesFirst, type Finding, type FindingLevel, fail, okFinding, unchecked, warn } from "./finding.ts";
import { hostNamesFindings } from "./host-names.ts";
import { hostProbeFindings } from "./host-probes.ts";
import { ingressFindings } from "./ingress-probes.ts";
import { type InspectOptions, inspectHost } from "./inspect.ts";
import { knownPaths, pathsToTargets, seenAt } from "./known-paths.ts";
import { type DoctorMeshFacts, meshFindings } from "./mesh.ts";
import { nat64Findings, reachedAt, readIpv6Only, unansweredAddresses } from "./nat64.ts";
import { neighbourFindings } from "./neighbours.ts";
import { routingFindings } from "./routing.ts";
import { secondAddressFindings } from "./second-addresses.ts";
import { missingRouterFinding, serviceFindings } from "./service.ts";
import { serviceClientFindings } from "./service-clients.ts";
import type { StateRefusal } from "./state.ts";
import { backupFilterFindings, pathsAvoidingDeadUplinks } from "./uplinks.ts";

/** The most hosts that the router is asked to probe. The probe of a host that does not answer takes seconds. */
const probedMax = 64;
/** The most underlay addresses of other hosts that doctor tests. Each test starts several programs and takes time. */
const pathsMax = 64;
const probesAtOnce = 16;
const secondOpinionMs = 1_500;

export interface DoctorView {
  /** Problems first, and causes before their consequences. */
  readonly findings: readonly Finding[];
  readonly failures: number;
  readonly warnings: number;
  readonly unchecked: number;
}

export async function doctor(options: { readonly json?: boolean; readonly verbose?: boolean }): Promise<void> {
  if (!options.json && process.stderr.isTTY) note("weave: checking this host and sending test packets");
  const client = new WeaveClient({ timeoutMs: 15_000 });
  const { report, problem } = await reportIfAny(client);
  const configuration = await configurationIn(configFile, report !== undefined);
  const directory =
    report?.status.router.stateDirectory ?? configuration.settings.get("state-dir")?.value ?? defaultStateDirectory;
  const [mesh, refusals] = await Promise.all([
    report === undefined ? undefined : meshFacts(client, report.status),
    stateRefusals(directory),
  ]);
  const given = optionsOf(mesh, configuration);
  const ipv6Only = await readIpv6Only().catch(fallBackTo(undefined, "doctor-cannot-read-the-routes"));
  const translated = given.underlayPaths.map(async (underlayPath) => ({
    ...underlayPath,
    address: await reachedAt(underlayPath.address, ipv6Only),
  }));
  const settings = {
    ...given,
    underlayPaths: await Promise.all(translated),
    stateDirectory: directory,
    stateRefusals: refusals,
  };
  const underlayPaths = await pathsAvoidingDeadUplinks(settings.underlayPaths, mesh?.status.uplinks ?? []);
  const host = (
    await Promise.all([
      inspectHost({ ...settings, underlayPaths: underlayPaths.slice(0, pathsMax) }),
      packetFindings({ ...settings, underlayPaths: settings.underlayPaths.slice(0, pathsMax) }, report),
      report === undefined ? [] : serviceFindings(),
      neighbourFindings(),
      secondAddressFindings(),
      report === undefined ? [] : serviceClientFindings(report),
      nat64Findings(ipv6Only, mesh === undefined ? configuration.targets : unansweredAddresses(mesh.status)),
    ])
  ).flat();
  // If a finding about the host already says why no router answers, do not add a more general finding.
  const isExplained = problem === undefined && host.some(({ code }) => code === "router");
  let others: readonly Finding[] = [];
  if (mesh !== undefined) others = meshFindings(mesh);
  else if (!isExplained) others = [problem ?? missingRouterFinding(directory)];
  // Skip the DNS lookup after a failure. If DNS is blocked, the lookup takes 20 seconds and wrongly blames the
  // resolver.
  const hints =
    report === undefined ? [] : await hostNamesFindings(client, !host.some(({ level }) => level === "fail"));
  const untested = untestedPaths(settings.underlayPaths.length - underlayPaths.length, underlayPaths.length - pathsMax);
  const all = [...configuration.findings, ...host, ...untested, ...dockerFindings(), ...others, ...hints];
  const count = (level: FindingLevel) => all.filter((finding) => finding.level === level).length;
  const view: DoctorView = {
    findings: causesFirst(all),
    failures: count("fail"),
    warnings: count("warn"),
    unchecked: count("unchecked"),
  };
  print(options, view, () => doctorText(view, options.verbose ?? false));
  if (view.failures + view.warnings > 0) process.exitCode = exitStatuses.failed.status;
  else if (report === undefined) process.exitCode = exitStatuses.unreachable.status;
}

function untestedPaths(behindDeadUplinks: number, surplus: number): readonly Finding[] {
  const about = (count: number, reason: string, next: string) =>
    count > 0
      ? [unchecked("tcp", `the underlay to ${plural(count, "host")} was not tested, because ${reason}`, next)]
      : [];
  return [
    ...about(
      behindDeadUplinks,
      "the tests would use an uplink that is down",
      "fix the uplink, then run weave doctor again",
    ),
    ...about(surplus, `doctor tests at most ${pathsMax} hosts`, "run weave trace HOST to test a specific host"),
  ];
}

/** The findings from test packets and route look-ups. */
async function packetFindings(
  { port, underlayPaths, range }: InspectOptions,
  report?: ReportView,
): Promise<readonly Finding[]> {
  if (process.geteuid?.() !== 0)
    return [
      unchecked(
        "firewall",
        "the firewall and routing rules were not checked, because that requires root",
        "sudo weave doctor",
      ),
    ];
  const findings = report === undefined ? [] : [...(await routingFindings(range))];
  // With a wrong routing rule the containers' probes would be lost, and doctor would wrongly blame a firewall.
  const isMisrouted = findings.some(({ level }) => level === "fail");
  try {
    pushAll(findings, await hostProbeFindings(port, underlayPaths, report?.status));
    pushAll(findings, await backupFilterFindings(port));
    // The remaining checks need a router. The finding with the code `router` tells the user that they were skipped.
    if (report === undefined) return findings;
    if (isMisrouted) {
      const what = "container connectivity was not checked, because a routing rule diverts container traffic";
      return [...findings, unchecked("firewall-forward", what, "fix the rule, then run weave doctor again")];
    }
    pushAll(findings, await containerFindings(report, range));
    if (report.status.ipam.mode === "bridged") pushAll(findings, await ingressFindings(range));
  } catch (error) {
    const what = `the firewall was not checked: ${(error as Error).message}`;
    const next = isInUserNamespace
      ? `sending test packets requires an eBPF program. Review the firewall rules manually, or ${privilegeRemedy}`
      : "sending test packets requires /dev/net/tun and CONFIG_NET_CLS_BPF. If they are unavailable, review the firewall rules manually";
    findings.push(warn("firewall", what, "a firewall rule may be dropping weave's packets", next));
  }
  return findings;
}

/** @example "FAIL  disk  the disk containing /var/lib/weave is full …\n      why: …\n      do:  …" */
function doctorText({ findings, failures, warnings, unchecked: skipped }: DoctorView, isVerbose: boolean): string {
  const width = maxOf(findings.map(({ code }) => code.length));
  // Print the problems last, because a terminal shows the end of a long output.
  const rank = { ok: 0, unchecked: 1, warn: 2, fail: 2 };
  const problemsLast = findings.toSorted((a, b) => rank[a.level] - rank[b.level]);
  const lines = problemsLast.flatMap(({ code, level, what, why, next }) => {
    const advice = next === "" ? [] : [`      why: ${why}`, `      do:  ${next}`];
    if (level === "unchecked") return ["", `NOT CHECKED  ${code}  ${what}`, `      do:  ${next}`];
    if (level !== "ok") return ["", `${level.toUpperCase()}  ${code}  ${what}`, ...advice];
    if (next) return [`hint  ${code}  ${what}`, `      do:  ${next}`];
    return isVerbose ? [`ok    ${code.padEnd(width)}  ${what}`] : [];
  });
  const counts = [
    plural(failures, "failure"),
    plural(warnings, "warning"),
    ...(skipped > 0 ? [`${skipped} not checked`] : []),
  ];
  const result = failures + warnings + skipped === 0 ? "no problems found" : counts.join(", ");
  return [...lines, "", result].join("\n").trimStart();
}

async function reportIfAny(client: WeaveClient): Promise<{ report?: ReportView; problem?: Finding }> {
  try {
    return { report: await client.call("GET /v1/report") };
  } catch (error) {
    if (!(error instanceof WeaveError)) throw error;
    if (error.code === "API_UNREACHABLE") return {};
    const why = "the mesh cannot be checked without the router";
    return {
      problem: fail(
        "router",
        `the router is not responding: ${error.message}`,
        why,
        "check weave logs, then run weave restart",
      ),
    };
  }
}

/** Takes each setting from the running router, or else from the configuration file, or else from its default. */
function optionsOf(
  mesh: DoctorMeshFacts | undefined,
  { settings, targets }: Configuration,
): Omit<InspectOptions, "stateDirectory" | "stateRefusals"> {
  const given = (name: string) => settings.get(name)?.value || undefined;
  const status = mesh?.status;
  const port = status?.router.port ?? numberOf(given("port")) ?? defaultPort;
  const range = status?.ipam.range ?? given("ipalloc-range") ?? defaultRange;
  // The router reports the default range as its configured range unless an option names another.
  const configured = status?.router.configuredRange;
  return {
    port,
    overlayMtu: status?.router.mtu ?? numberOf(given("mtu")) ?? defaultMtu,
    range: parseCidr(range) ?? (parseCidr(defaultRange) as Cidr),
    isRangeChosen: range === given("ipalloc-range") || (range === configured && range !== defaultRange),
    isRouted: (status?.ipam.mode ?? given("mode")) === "routed",
    ours: status === undefined ? [] : [status.router.pid, status.datapath.pid].filter((pid) => pid !== null),
    underlayPaths: mesh === undefined ? pathsToTargets(targets, port) : knownPaths(mesh.status, mesh.probes),
    seenAt: status === undefined ? [] : seenAt(status),
  };
}

/**
 * Returns the reasons for which a launch would refuse the state directory. Runs the router's own check in a separate
 * process, because the command's modules may not import the router's.
 */
async function stateRefusals(directory: string): Promise<readonly StateRefusal[]> {
  // Only root can read the directory. For other users, `stateFindings` reports that it was not checked.
  if (process.geteuid?.() !== 0 || !existsSync(directory)) return [];
  const program = [...routerProgram("state-check"), directory];
  return run(process.execPath, program).then(
    ({ stdout }) => JSON.parse(stdout) as readonly StateRefusal[],
    ({ message }: Error) => [{ code: "UNCHECKED", message, file: undefined }],
  );
}

interface Configuration {
  readonly settings: ReadonlyMap<string, { readonly value: string }>;
  readonly targets: readonly string[];
  readonly findings: readonly Finding[];
}

/** The settings in the configuration file, and whether the file is valid. */
async function configurationIn(path: string, isRouterRunning: boolean): Promise<Configuration> {
  const nothing = { settings: new Map(), targets: [] };
  const code = "configuration";
  try {
    const configuration = readFileSync(path, "utf8");
    const parsed = parseConfigFile(configuration, path);
    // An invalid value may be the reason why no router runs. Validation reads the files with secrets, so it needs root.
    if (!isRouterRunning && process.geteuid?.() === 0) await checkOrders({ configuration, arguments: [] });
    return { ...parsed, findings: [okFinding(code, `${path} is readable`)] };
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return { ...nothing, findings: [] };
    const matters = "the router cannot start";
    const found =
      error instanceof WeaveError
        ? fail(code, error.message, matters, `fix ${path}; see weave launch --help-all`)
        : fail(code, `${path} cannot be read: ${(error as Error).message}`, matters, `chmod u+r ${path}`);
    return { ...nothing, findings: [found] };
  }
}

function numberOf(text: string | undefined): number | undefined {
  return text !== undefined && /^\d{1,5}$/.test(text) ? Number(text) : undefined;
}

/**
 * Has the router probe the paths to a host. Repeats the probe once if a path seems blocked, because on the first probe
 * a relay may answer before the direct path does.
 */
async function probed(client: WeaveClient, host: string): Promise<TraceView> {
  const first = await client.call("GET /v1/trace", { to: host });
  if (first.candidates.every(({ blocked }) => !blocked)) return first;
  await sleep(secondOpinionMs);
  return client.call("GET /v1/trace", { to: host });
}

async function meshFacts(client: WeaveClient, status: StatusView): Promise<DoctorMeshFacts> {
  const connected = [
    ...new Set(status.connections.flatMap(({ state, id }) => (state === "established" && id !== null ? [id] : []))),
  ];
  // Hosts without a control connection, such as two hosts behind NATs, may need a relay. That is normal, so such hosts
  // are probed only if they have no path at all.
  const reachable = new Set(status.peers.filter((peer) => peer.reachable && !peer.stale).map(({ id }) => id));
  const pathless = status.datapath.peers.flatMap(({ id, path }) =>
    path === "none" && reachable.has(id) && !connected.includes(id) ? id : [],
  );
  const names = [...connected, ...pathless].slice(0, probedMax);
  const limited = atMost(probesAtOnce);
  let unprobed = connected.length + pathless.length - names.length;
  const probeOf = async (name: string) => {
    const probe = await limited(() => probed(client, name)).catch(
      fallBackTo(undefined, "doctor-reports-an-unprobed-host"),
    );
    // The probe can fail because the host has left the mesh in the meantime.
    if (probe === undefined) unprobed++;
    return probe !== undefined && !(probe.reachable && pathless.includes(name)) ? [probe] : [];
  };
  const listing = client.call("GET /v1/hosts").catch(fallBackTo(undefined, "doctor-cannot-list-the-hosts"));
  const asking = currentEnforcement(client).catch(fallBackTo(undefined, "doctor-reports-unasked-hosts"));
  const probes = (await Promise.all(names.map(probeOf))).flat();
  const [hosts, enforcement] = await Promise.all([listing, asking]);
  return {
    status: await client.call("GET /v1/status"),
    hosts,
    enforcement,
    ready: await client.call("GET /v1/ready"),
    version,
    probes: probes.toSorted((a, b) => (a.to.name < b.to.name ? -1 : 1)),
    unprobed,
  };
}
