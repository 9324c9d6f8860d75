/**
 * The findings of `weave doctor` about the mesh, from the router's status and from probes of each connected host. Pure.
 */

import type { TraceView } from "../../api/diagnosis.ts";
import type { EnforcementView } from "../../api/enforcement.ts";
import { hostArgument, hostLabel } from "../../api/host-label.ts";
import type { HostView } from "../../api/hosts.ts";
import type { ConnectionView, ReadyView, StatusView } from "../../api/status.ts";
import { deadUplinkTexts } from "../../api/uplink-texts.ts";
import { newIdentityRemedy } from "../../base/remedies.ts";
import { plural, roundTrip } from "../render.ts";
import {
  areBehindNats,
  failedAtTlsAddress,
  failedInTunnel,
  failingConnections,
  failureText,
  hasDatagramLink,
  isReachable,
  needsTunnel,
  removalOf,
} from "../status/connection-problems.ts";
import { dependenceTexts } from "../status/single-hosts.ts";
import { clockFindings } from "./clock.ts";
import type { DiagnosisCode } from "./diagnoses.ts";
import { type Finding, fail, okFinding, unchecked, warn } from "./finding.ts";
import { uplinkFindings } from "./uplinks.ts";

export interface DoctorMeshFacts {
  readonly status: StatusView;
  readonly ready: ReadyView;
  /** The version of the `weave` command, which may differ from that of the running router. */
  readonly version: string;
  /** The result of probing the paths to each host. */
  readonly probes: readonly TraceView[];
  /** The number of hosts that were not probed, because there are too many or the router did not answer. */
  readonly unprobed: number;
  /** All hosts of the mesh. Undefined if the router did not list them in time. */
  readonly hosts?: readonly HostView[] | undefined;
  /** Which hosts enforce the mesh's restrictions. Undefined if the router did not answer. */
  readonly enforcement: EnforcementView | undefined;
}

/**
 * How often the router may have started the datapath process before doctor warns. A second start may be harmless, as
 * when a launch reconnects.
 */
const startsMax = 2;

export function meshFindings(facts: DoctorMeshFacts): readonly Finding[] {
  const { status } = facts;
  // Report only that this host is not a member, because all other findings would follow from that.
  if (status.router.excluded !== null)
    return [
      fail(
        "member",
        "this host is not a member of the mesh",
        "containers cannot reach other hosts, and no container can be attached",
        status.router.excluded,
      ),
      unchecked(
        "path",
        "the mesh was not checked, because this host is not a member",
        "join the mesh, then run weave doctor again",
      ),
    ];
  return [
    versions(facts),
    ...identity(status),
    ...readiness(facts),
    // The text of a router's warning already contains its effect and remedy, so `why` and `next` stay empty.
    ...otherWarnings(facts).map((text) => warn("router", text, "", "")),
    ...failedEnforcement(facts),
    ...uplinkFindings(status.uplinks),
    ...clockFindings(status.connections),
    ...failingConnections(status).map((connection) => connectionFinding(connection, status)),
    ...crashes(status),
    ...floodFilter(status),
    // Without a working bridge every path fails, and would only repeat the finding about the bridge.
    ...(hasBridge(facts)
      ? facts.probes.map((probe) => path(probe, status))
      : [
          unchecked(
            "path",
            "the paths to other hosts were not checked, because the bridge is not working",
            "fix the bridge, then run weave doctor again",
          ),
        ]),
    ...(facts.unprobed > 0
      ? [
          unchecked(
            "path",
            `the paths to ${plural(facts.unprobed, "host")} were not probed, because there are too many hosts or the router did not respond`,
            "run weave trace HOST to probe a specific host",
          ),
        ]
      : []),
    ...singleHosts(facts),
  ];
}

/**
 * Finds pairs of hosts that reach each other only through a single third host. These are only hints, because
 * everything works, and some NATs leave no choice.
 */
function singleHosts({ hosts, status }: DoctorMeshFacts): readonly Finding[] {
  const notChecked = (reason: string) =>
    unchecked(
      "single-host",
      `single points of failure were not fully checked, because ${reason}`,
      "run weave doctor again",
    );
  if (hosts === undefined) return [notChecked("the router did not list the hosts in time")];
  const texts = dependenceTexts(hosts);
  const silent = hosts.filter(({ connected, ready }) => connected && ready === null);
  const unknown = silent.length === 0 ? [] : [notChecked(`${plural(silent.length, "host")} did not respond`)];
  if (texts.length + unknown.length === 0)
    return [okFinding("single-host", "no pair of hosts depends on a single host to reach each other")];
  const next = `forward TCP and UDP port ${status.router.port} to one host in each pair, or add a second host that both can reach`;
  return [...texts.map((text) => ({ ...okFinding("single-host", text), next })), ...unknown];
}

/**
 * Finds other hosts that have failed to apply the mesh's restrictions. This host's own failures, offline hosts and
 * another recovery key have findings of their own.
 */
function failedEnforcement({ enforcement, status }: DoctorMeshFacts): readonly Finding[] {
  if (enforcement === undefined)
    return [unchecked("enforcement", "enforcement on other hosts was not checked", "run weave status")];
  return enforcement.hosts
    .filter(({ id, cause }) => cause === "failure" && id !== status.router.id)
    .map(({ name }) =>
      warn(
        "enforcement",
        `${name} failed to apply the mesh's policies or other restrictions`,
        "its containers may be unprotected or cut off",
        `run weave doctor on ${name}`,
      ),
    );
}

/** The warnings that neither a failed readiness check nor the finding `uplink` reports. */
function otherWarnings({ status, ready }: DoctorMeshFacts): readonly string[] {
  const reported = [...ready.checks.map(({ detail }) => detail), ...deadUplinkTexts(status.uplinks)];
  return status.router.warnings.filter((text) => !reported.some((detail) => detail.includes(text)));
}

function hasBridge({ ready }: DoctorMeshFacts): boolean {
  return ready.checks.every(({ name, ok: holds }) => name !== "bridge" || holds);
}

function versions({ status: { router }, version }: DoctorMeshFacts): Finding {
  if (router.version === version) return okFinding("version", `the CLI and the router are both version ${version}`);
  return warn(
    "version",
    `the CLI is version ${version}, but the router is version ${router.version}`,
    "the router is still running the old version",
    "restart the router: weave restart",
  );
}

function floodFilter({ datapath: { floodFilter: filter } }: StatusView): readonly Finding[] {
  const { mode, xdpInterfaces, problem, flooded, dropped } = filter;
  if (mode === "off") return [okFinding("flood-filter", "the flood filter is off (--flood-filter off)")];
  const how = xdpInterfaces.length > 0 ? `XDP on ${xdpInterfaces.join(", ")} and in nftables` : "nftables";
  const findings = [
    problem === null
      ? okFinding("flood-filter", `the flood filter is running in ${how} and has dropped ${plural(dropped, "packet")}`)
      : warn(
          "flood-filter",
          `the flood filter is not running as configured (${mode}): ${problem}`,
          "a flood on weave's ports would use more CPU time",
          `fix the cause, or run weave set --flood-filter ${mode === "xdp" ? "nftables" : "off"}`,
        ),
  ];
  if (flooded.length === 0) return findings;
  const matters = "the filter drops most of these packets, but new hosts may take longer to join";
  const next = "find the senders with tcpdump and block them in a firewall in front of this host";
  return [
    ...findings,
    warn("flood-filter", `unknown senders are flooding weave's ports at ${flooded.join(", ")}`, matters, next),
  ];
}

const identityNext = `on the copy, run ${newIdentityRemedy}. The original host recovers within a minute, if it can reach another host. It then starts the containers whose start it deferred; start any others that it refused to attach (docker ps --all)`;

function identity({ router }: StatusView): readonly Finding[] {
  if (router.fenced === null) return [okFinding("identity", "no other host has this host's identity")];
  const matters = "other hosts can reach only one of the two, and neither can start containers on the mesh";
  return [fail("identity", `another host has this host's identity: ${router.fenced}`, matters, identityNext)];
}

const unprotected = "running containers may be unprotected, and no container can be attached";

/** The code, consequence and remedy for each of the router's readiness checks, by the check's name. */
const checks: Readonly<Record<string, readonly [code: DiagnosisCode, why: string, next: string]>> = {
  datapath: [
    "datapath",
    "containers cannot reach other hosts",
    "run weave stop, then weave launch. For the reason, see datapath.log in the router's log directory",
  ],
  bridge: [
    "bridge",
    "containers on this host cannot reach anything on the mesh",
    "restart the router to recreate the bridge: weave restart",
  ],
  addresses: [
    "addresses",
    "no container can be attached",
    "run weave status ipam to see which hosts the router is waiting for",
  ],
  peers: [
    "peers",
    "containers cannot reach other hosts",
    "see the udp and path findings, and run weave doctor on another host",
  ],
  protection: ["protection", unprotected, "fix the cause; the router retries within 20 seconds"],
  policy: ["policy", unprotected, "fix the cause; the router retries automatically"],
  level: [
    "feature-level",
    "this host cannot enforce those records, so it must block all traffic that they could affect",
    "upgrade weave on this host; weave host ls shows each host's feature level",
  ],
  names: [
    "dns",
    "containers cannot resolve mesh DNS names",
    "see the warnings in weave status, and check that docker ps responds",
  ],
  starts: [
    "docker-starts",
    "containers with a restart policy are not running",
    "wait for Docker to finish starting, and see the warnings in weave status",
  ],
};

function readiness({ ready, status }: DoctorMeshFacts): readonly Finding[] {
  return ready.checks.flatMap(({ name, ok: holds, detail }) => {
    // Skip a check that fails because of a proxy or front end. The connection's finding has that cause and its remedy.
    if (
      failingConnections(status).some(
        (connection) =>
          connection.state === "failed" && failedInTunnel(connection) && detail.includes(connection.reason),
      )
    )
      return [];
    const [code, why, next] = checks[name] ?? (["router", "traffic may be disrupted", "weave status"] as const);
    // The finding about the identity already covers these.
    if ((code === "addresses" || code === "docker-starts") && status.router.fenced !== null) return [];
    return [holds ? okFinding(code, detail) : fail(code, detail, why, next)];
  });
}

function connectionFinding(connection: ConnectionView, status: StatusView): Finding {
  const { state, outbound, reasonCode, name } = connection;
  const what = failureText(connection);
  const clears = outbound ? "" : ". This finding clears two minutes after the last attempt";
  if (reasonCode === "cloned-identity")
    return fail("identity", what, "two hosts have the same identity, and only one can connect", identityNext + clears);
  if (reasonCode === "duplicate-id") {
    const next = `on the rejected host, run ${newIdentityRemedy}${clears}`;
    return fail("identity", what, "two hosts have the same short ID, and only one can connect", next);
  }
  if (!outbound)
    return warn(
      "connection",
      what,
      "the other host cannot join; this host is not affected",
      "run weave doctor on the other host. This warning clears when that host connects, or two minutes after its last attempt",
    );
  if (failedInTunnel(connection))
    return (state === "failed" ? fail : warn)(
      "connection",
      what,
      "traffic to that host has to use a relay, or may not get through at all",
      failedAtTlsAddress(connection)
        ? "check the proxy settings and the other host's nginx or HAProxy configuration against docs/guides/https.md"
        : `check that the other router is running and that firewalls allow TCP ${status.router.port}. If this network allows only HTTPS, see docs/guides/https.md`,
    );
  if (state === "failed")
    return fail(
      "connection",
      what,
      "the router cannot recover from this automatically",
      "fix the cause shown above; see also docs/guides/troubleshooting.md",
    );
  if (areBehindNats(connection, status))
    return okFinding(
      "connection",
      `${name} and this host are both behind NAT, so they are connected through other hosts`,
    );
  const isStale = status.peers.some(({ id, stale }) => stale && id === connection.id);
  if (isReachable(connection, status) && !isStale)
    return warn(
      "connection",
      what,
      hasDatagramLink(connection, status)
        ? "the routers are connected over UDP instead, and will be disconnected if UDP is blocked"
        : "the host is running, but is reachable only through other hosts",
      `allow TCP ${status.router.port} between the two hosts`,
    );
  return warn(
    "connection",
    what,
    "traffic to that host has to use a relay, or may not get through at all",
    `check that the router is running on that host (run weave status there) and that firewalls allow TCP ${status.router.port}. If the host has a new address, run weave connect ADDRESS. If it is permanently offline, run ${removalOf(connection, status)}`,
  );
}

function crashes({ datapath, router }: StatusView): readonly Finding[] {
  if (datapath.starts <= startsMax) return [];
  return [
    warn(
      "datapath",
      `the datapath process was started ${datapath.starts} times in the ${Math.round(router.uptimeMs / 60_000)} min since the router started`,
      "each restart briefly interrupts traffic between hosts",
      "see datapath.log in the router's log directory for the reason, and please file a bug with the output of weave report",
    ),
  ];
}

function path(
  { to, reachable, path: pathKind, via, sentence, candidates, rttMicros }: TraceView,
  status: StatusView,
): Finding {
  const { port } = status.router;
  const name = hostLabel(to);
  const direct = candidates.find((candidate) => candidate.path === "sleeve");
  const open = `allow UDP ${port} in the firewalls on both hosts and on any routers or NAT devices between them (run weave doctor on ${name} to find a blocking rule there)`;
  if (!reachable) {
    const next = `check that the router on ${name} is running (run weave status there). If it is, ${open}`;
    return fail("path", sentence, `containers on this host and on ${name} cannot reach each other`, next);
  }
  if ((direct?.blocked || pathKind === "relay") && needsTunnel(to.id, status))
    return okFinding(
      "path",
      `${name} responds to probes through a proxy or tls:// (rtt ${roundTrip(rttMicros)}); UDP ${port} would be faster`,
    );
  if (direct?.blocked) {
    const where = {
      out: `from this host to ${name}`,
      in: `from ${name} to this host`,
      both: `between this host and ${name}`,
    }[direct.blocked];
    const instead =
      pathKind === "fast"
        ? "the fast path still works, but broadcasts need a relay"
        : `container traffic is ${pathKind === "relay" ? `relayed by ${via}` : "sent over the control connection (TCP)"}, which is much slower`;
    return warn("udp", `UDP ${port} is blocked ${where}`, instead, open);
  }
  if (pathKind === "relay")
    return warn(
      "path",
      `packets to ${name} are relayed by ${via}${direct ? `: ${direct.why}` : ""}`,
      "relayed traffic is slower and adds load on the relay",
      `run weave trace ${hostArgument(to, status.peers)} to see each path and why it is or is not used`,
    );
  const fast = candidates.find((candidate) => candidate.path === "fast");
  const slower = pathKind === "sleeve" && fast !== undefined ? `; no fast path: ${fast.why}` : "";
  const carried = fast?.carrier === undefined ? "" : `; ${fast.why}`;
  return okFinding("path", `${name} responds to probes (${pathKind}, rtt ${roundTrip(rttMicros)})${slower}${carried}`);
}
