/** `weave invite`, the recovery phrase, and the ejection and the table of members for `weave host rm` and `ls`. */

import { readFileSync } from "node:fs";
import { createInterface } from "node:readline/promises";
import { WeaveClient } from "../../api/client.ts";
import { defaultInvitation, neverExpires, usesMax } from "../../api/defaults.ts";
import { apiError, invalidField } from "../../api/error.ts";
import { hostLabels } from "../../api/host-label.ts";
import { findHost } from "../../api/host-lookup.ts";
import type { MembersView, MemberView } from "../../api/members.ts";
import { unacceptedGrant, usableNetworks } from "../../api/network-limit.ts";
import { recoveryPhraseFile } from "../../api/paths.ts";
import { portMappingTexts } from "../../api/port-mapping.ts";
import type { StatusView } from "../../api/status.ts";
import { takeoverWaitText } from "../../api/takeover-wait.ts";
import type { WeaveError } from "../../base/error.ts";
import type { Millis } from "../../base/time.ts";
import { warnOfClocks } from "../doctor/clock.ts";
import { type EnforcedChange, printEnforced, type WaitOptions } from "../enforcement.ts";
import { note, type OutputOptions, print } from "../output.ts";
import { removeEach } from "../remove-each.ts";
import { duration, period, table } from "../render.ts";

export interface InviteOptions extends WaitOptions {
  readonly uses?: string;
  readonly network?: readonly string[];
  /** How long an ephemeral host may be gone before it is ejected. */
  readonly ephemeral?: Millis;
  readonly cluster?: string;
  readonly replace?: boolean;
  readonly expires?: Millis;
  readonly address?: readonly string[];
  readonly connect?: string;
  readonly allowOutdated?: boolean;
}

const cancellation: EnforcedChange = { kinds: ["invitations"] };

export async function invite(options: InviteOptions): Promise<void> {
  const { json = false } = options;
  const client = new WeaveClient();
  const uses = options.uses === undefined ? undefined : usesOf(options.uses);
  const invited = await client.call("POST /v1/members/invitations", {
    replace: options.replace === true,
    allowOutdated: options.allowOutdated === true,
    ...(uses !== undefined && { uses }),
    ...(options.expires !== undefined && { seconds: Math.round(options.expires / 1_000) }),
    addresses: options.address ?? [],
    networks: options.network ?? [],
    ...(options.cluster !== undefined && { cluster: options.cluster }),
    ...(options.connect !== undefined && { connect: options.connect }),
    ...(options.ephemeral !== undefined && { ephemeralSeconds: Math.round(options.ephemeral / 1_000) }),
  });
  await warnOfClocks(client);
  const { router, ipam } = await client.call("GET /v1/status");
  const result = { changed: true, ...invited };
  const render = ({ token, id, networks, ephemeralSeconds, cluster }: typeof result) =>
    [
      ...(cluster === null
        ? [
            `on the new host, run this within ${options.expires === undefined ? `${defaultInvitation.hours}h` : period(options.expires)}:\n\n  weave join ${token}\n`,
            `invitation ${id}, for ${(uses ?? 1) === 1 ? "one host" : `${uses} hosts`}${ephemeralSeconds === null ? "" : " at a time"}`,
          ]
        : [
            clusterSteps(token, ipam),
            `invitation ${id}, for cluster ${cluster}. Any admin can add its nodes, but this host must be running to remove one`,
            ...(options.replace
              ? ["the previous token is no longer valid, so no node can join until the cluster has the new one"]
              : []),
          ]),
      ...(networks === null
        ? []
        : [`confined to ${networks.map(({ name, subnet }) => (subnet ? `${name} (${subnet})` : name)).join(", ")}`]),
      ...(ephemeralSeconds === null
        ? []
        : [
            `a host is removed after being offline for ${period(1_000 * ephemeralSeconds)}, or immediately if it powers off`,
          ]),
    ].join("\n");
  if (options.replace) await printEnforced(client, options, cancellation, result, render);
  else print({ json }, result, render);
  if (options.connect !== undefined && invited.addresses.length === 0) await noteUnreached(client, options.connect);
  if (invited.cluster !== null) await warnOfDenials(client, invited.cluster);
  const unmapped = router.warnings.find((text) => text.startsWith(portMappingTexts.failed));
  if (unmapped !== undefined) note(`weave: warning: ${unmapped}`);
  const mapping = unmapped === undefined ? "run weave set --port-mapping" : "fix the port mapping";
  if (invited.omitted.length > 0 && !json)
    note(`
weave: warning: the token has no room for ${invited.omitted.join(", ")}.
If the new host can reach only an omitted address, create another token: weave invite --address ADDRESS`);
  if (!invited.privateOnly || json) return;
  // A VPN may lead to the user's other hosts, or only to a provider. The router cannot tell which.
  if (invited.vpns.length > 0)
    note(`
weave: the new host can join through the VPN on ${invited.vpns.join(" or ")}, or from this host's LAN.
The VPN must allow TCP and UDP port ${router.port} between the hosts. For details, including how to add hosts outside the VPN, see docs/guides/vpn.md`);
  else
    note(`
weave: warning: the token has no public IPv4 address, only ${invited.addresses.join(", ")}.
A new host can join if it is on the same network as one of these addresses. If it is on a different network:
  - if a member has a public address, create another token: weave invite --address ADDRESS
  - if only the new host has one, create another token: weave invite --connect ADDRESS
  - if no host has one, ${mapping}, then invite again
  - or connect both hosts with Tailscale or WireGuard, then invite again: see docs/guides/vpn.md`);
}

export async function listInvitations(options: OutputOptions): Promise<void> {
  const { invitations } = await new WeaveClient().call("GET /v1/members");
  print(options, { invitations }, invitationsText);
}

export async function removeInvitations(ids: readonly string[], options: WaitOptions): Promise<void> {
  const client = new WeaveClient();
  const removal = await removeEach(ids, options, (id) => client.call("DELETE /v1/members/invitations/{id}", { id }));
  await printEnforced(client, options, cancellation, removal, ({ removed, absent }) =>
    [...removed, ...absent].map((id) => `removed invitation ${id}`).join("\n"),
  );
}

export async function warnOfDenials(client: WeaveClient, cluster: string): Promise<void> {
  const { policies, meshPolicies = [] } = await client.call("GET /v1/policy");
  const denials = [...policies, ...meshPolicies].flatMap(({ name, rules }) =>
    rules.flatMap(({ rule, deniesOtherDomains }) => (deniesOtherDomains ? `${name} ${rule}` : [])),
  );
  if (denials.length > 0)
    note(`weave: warning: these Deny rules will match all pods of ${cluster}, whatever their labels: ${denials.join(", ")}.
To allow pods, add an earlier Accept rule that selects the weave.cluster=${cluster} label`);
}

function clusterSteps(token: string, { range, mode }: StatusView["ipam"]): string {
  return `to set up k3s on a host in this mesh, run this on that host, with its public address:

  weave cluster k3s --token ${token} ADDRESS

For any other cluster, the pod range must be ${range} (kubeadm: --pod-network-cidr), and the Service range must be
outside it (--service-cidr). Replace oci://CHART with a released chart or, in a Git clone, with
"deploy/helm/weave --set image=IMAGE" (docs/guides/kubernetes.md), and run:

  kubectl create namespace weave
  kubectl label namespace weave pod-security.kubernetes.io/enforce=privileged
  helm upgrade --install weave oci://CHART --namespace weave --reset-then-reuse-values ${mode === "routed" ? "--set options.mode=routed " : ""}--set join=${token}
`;
}

/**
 * After `weave invite --connect`, tells the user which members are unreachable. Members learn the new host's address
 * only from this host, so those members cannot connect to the new host by themselves.
 */
async function noteUnreached(client: WeaveClient, address: string): Promise<void> {
  const { members } = await client.call("GET /v1/members");
  const names = members.flatMap(({ name, state, reachable }) => (state === "removed" || reachable ? [] : [name]));
  if (names.length > 0)
    note(
      `\nweave: this host cannot reach ${names.join(", ")}. To connect those hosts too, run this on each of them: weave connect ${address}`,
    );
}

/** @throws API_REQUEST_INVALID */
function usesOf(text: string): number {
  if (/^[1-9]\d*$/.test(text) && Number(text) <= usesMax) return Number(text);
  throw invalidField("uses", `--uses ${text} is not valid. Use a number from 1 to ${usesMax}`);
}

export interface PhraseOptions extends WaitOptions {
  readonly phraseFile?: string;
}

export interface EjectOptions extends PhraseOptions {
  readonly now?: boolean;
  readonly keepToken?: boolean;
}

export async function eject(named: readonly string[], options: EjectOptions): Promise<void> {
  const { now = false, keepToken = false } = options;
  const client = new WeaveClient();
  await warnOfClocks(client);
  const before = await client.call("GET /v1/members");
  const { owners } = (await client.call("GET /v1/status")).ipam;
  const hasPhrase = before.admission === "invitation";
  let phrase: string | undefined;
  const removal = await removeEach(named, options, (peer) => {
    const send = () => client.call("POST /v1/members/eject", { peer, keepToken, ...(now && { releaseSeconds: 0 }) });
    return send().catch(async (error: WeaveError) => {
      if (error.code !== "HOST_IS_ADMIN") throw error;
      if (hasPhrase) {
        note(
          `weave: ${peer} is an admin, so removing it requires the recovery phrase. This host will be an admin afterwards`,
        );
        phrase ??= await readPhrase(options);
      }
      warnOfLosses(
        await client.call("POST /v1/members/recover", { ...(phrase !== undefined && { phrase }), dismiss: [peer] }),
      );
      await send();
      if (hasPhrase) note(reviewAdvice);
      return { changed: true };
    });
  });
  const peers = [...removal.removed, ...removal.absent];
  const hosts = peers.join(" ");
  const after = await client.call("GET /v1/members");
  const notes = tokenNotes(before, after);
  for (const text of notes) note(text);
  if (before.admission !== "invitation")
    note(`weave: this does not lock ${hosts} out: ${lockOutAdvice[before.admission]}`);
  if (keepToken && notes.length === 0)
    note("weave: there is no token to keep: it was for a single host, or is no longer valid");
  const awaited = now ? await awaitedAbsentMembers(client, after) : [];
  if (awaited.length > 0) note(`weave: warning: ${takeoverWaitText(awaited)}`);
  const ejected = after.members.filter(
    (member) => member.state === "removed" && peers.some((peer) => findHost(peer, [member]) !== undefined),
  );
  const hadAddresses = owners.some(({ id, addresses }) => addresses > 0 && ejected.some((host) => host.id === id));
  // An ejection may also cancel the host's invitation.
  await printEnforced(client, options, { kinds: ["members", "invitations"] }, removal, ({ changed }) => {
    if (!changed) return `already removed ${hosts}`;
    return awaited.length > 0 ? `removed ${hosts}` : ejectionText(hosts, now, hadAddresses);
  });
}

/**
 * Returns the display names of the unreachable members whose answer the mesh awaits before it takes over an ejected
 * host's addresses. Reachable members are left out, because they answer within moments.
 */
async function awaitedAbsentMembers(client: WeaveClient, { members }: MembersView): Promise<readonly string[]> {
  const { ipam } = await client.call("GET /v1/status");
  const awaited = new Set(ipam.takeoverAwaits.map(({ id }) => id));
  return members.filter(({ id, reachable }) => awaited.has(id) && !reachable).map(hostLabels(members));
}

function ejectionText(hosts: string, now: boolean, hadAddresses: boolean): string {
  const undoAdvice = `If this was a mistake: weave host readmit ${hosts}`;
  if (!hadAddresses) return `removed ${hosts}. ${undoAdvice}`;
  return now
    ? `removed ${hosts}. The addresses are being returned to the mesh now`
    : `removed ${hosts}. The addresses will be returned to the mesh after this router has run for another day. ${undoAdvice}`;
}

const lockOutAdvice = {
  password: "any host with the password can join. To replace the password with invitations, run weave admin rotate",
  open: "any host that can reach an open mesh can join it",
};

/** Describes the effect of an ejection on the invitations. */
function tokenNotes(before: MembersView, after: MembersView): readonly string[] {
  const open = new Set(after.invitations.map(({ id }) => id));
  const earlier = new Set(before.members.flatMap(({ key, state }) => (state === "removed" ? [key] : [])));
  const ejected = after.members.filter(({ key, state }) => state === "removed" && !earlier.has(key));
  const nodes = ejected.flatMap(({ name, cluster }) =>
    cluster === null
      ? []
      : `weave: warning: ${name} is a node of cluster ${cluster}, and will rejoin with a new key as long as its Node exists. Run kubectl delete node in that cluster. To lock out an invited cluster, remove its invitation. If you keep the Node, delete its pods, which lose their network but may stay ready: kubectl delete pods -A --field-selector spec.nodeName=NODE,spec.hostNetwork=false`,
  );
  const invitations = before.invitations.flatMap(({ id, cluster }) => {
    if (cluster !== null || !ejected.some(({ invitation }) => invitation === id)) return [];
    return open.has(id)
      ? `weave: warning: invitation ${id} is still valid. Anyone who has its token can join, even a removed host with a new key. To prevent this, run: weave invite rm ${id}`
      : `weave: invitation ${id} was also removed. New hosts need a new token`;
  });
  return [...nodes, ...invitations];
}

export const reviewAdvice = `Admissions, removals and policies remain in effect only if this host had received them. Review them, especially if an attacker had admin rights:
  weave host ls      fix with weave host rm and weave host readmit
  weave invite ls    fix with weave invite rm
  weave policy ls    fix with weave apply and weave policy rm`;

export const reviewAdviceAfterRotation = `Open invitations are no longer valid. Admissions, removals and policies remain in effect only if this host had received them. Review them, especially if an attacker had admin rights:
  weave host ls      fix with weave host rm and weave host readmit
  weave policy ls    fix with weave apply and weave policy rm`;

export function warnOfLosses({ warnings }: { readonly warnings: readonly string[] }): void {
  for (const warning of warnings) note(`weave: warning: ${warning}`);
}

/**
 * Reads the recovery phrase from `--phrase-file`, or else from the terminal or the first line of standard input.
 * @throws CONFIG_FILE_UNREADABLE, RECOVERY_PHRASE_WRONG
 */
export async function readPhrase({ phraseFile: file }: PhraseOptions): Promise<string> {
  if (file !== undefined)
    try {
      return readFileSync(file, "utf8").trim();
    } catch (error) {
      throw apiError("CONFIG_FILE_UNREADABLE", `cannot read the recovery phrase: ${(error as Error).message}`, {
        file,
      });
    }
  const isTerminal = process.stdin.isTTY === true;
  // The phrase stays invisible: `terminal` turns the echo off, and readline has no output stream to echo to.
  using lines = createInterface({ input: process.stdin, terminal: isTerminal });
  if (isTerminal) note("recovery phrase (12 words; input is hidden):");
  for await (const line of lines) if (line.trim() !== "") return line.trim();
  throw apiError("RECOVERY_PHRASE_WRONG", "no recovery phrase was entered; type its 12 words, or use --phrase-file");
}

type Terms = Pick<MemberView, "networks" | "ephemeralSeconds" | "cluster">;

/** Returns the columns for the terms that at least one of `entries` has. */
function termsColumns(entries: readonly Terms[]) {
  const showsCluster = entries.some((entry) => entry.cluster);
  const showsNetworks = entries.some((entry) => entry.networks);
  const showsEphemeral = entries.some((entry) => entry.ephemeralSeconds);
  return {
    headings: [
      ...(showsCluster ? ["CLUSTER"] : []),
      ...(showsNetworks ? ["NETWORKS"] : []),
      ...(showsEphemeral ? ["EPHEMERAL"] : []),
    ],
    cells: ({ networks, ephemeralSeconds, cluster }: Terms) => [
      ...(showsCluster ? [cluster ?? ""] : []),
      ...(showsNetworks ? [networksCell(networks)] : []),
      ...(showsEphemeral ? [ephemeralSeconds === null ? "no" : period(1_000 * ephemeralSeconds)] : []),
    ],
  };
}

function networksCell(networks: MemberView["networks"]): string {
  return networks === null ? "all" : networks.map(({ name }) => name).join(",") || "none";
}

export function invitationsText({ invitations }: Pick<MembersView, "invitations">): string {
  if (invitations.length === 0) return "there are no open invitations. To create one, run weave invite";
  const columns = termsColumns(invitations);
  const rows = invitations.map(({ id, by, uses, used, expires, ...terms }) => [
    id,
    by,
    `${used} of ${uses}`,
    expires === neverExpires ? "never" : `in ${duration(1_000 * expires - Date.now())}`,
    ...columns.cells(terms),
  ]);
  const listing = table([["ID", "BY", "HOSTS", "EXPIRES", ...columns.headings], ...rows]);
  return [listing, ...invitations.flatMap(excessText)].join("\n\n");
}

export function membersText({
  admission,
  fingerprint,
  members,
  admin,
  adminHeardMs,
}: Omit<MembersView, "invitations">): string {
  const termsOf = (member: MemberView): Terms => ({ ...member, cluster: member.cluster ?? nodeRoleCell(member) });
  const columns = termsColumns(members.map(termsOf));
  // The column NETWORKS shows what admins grant a host. The column LIMIT shows the most that the host's own root
  // allows.
  const showsLimit = members.some((member) => member.networks ?? member.limit);
  const levels = new Set(members.flatMap(({ state, featureLevel }) => (state === "removed" ? [] : featureLevel)));
  const showsLevel = levels.size > 1;
  const rows = members.map((member) => {
    const { name, id, state, by, at, limit, featureLevel } = member;
    return [
      name,
      id,
      state,
      by ?? (admission === "invitation" ? "recovery phrase" : "itself"),
      ago(at),
      ...(showsLevel ? [state === "removed" ? "" : String(featureLevel)] : []),
      ...(showsLimit ? [limit === null ? "no limit" : networksCell(limit)] : []),
      ...columns.cells(termsOf(member)),
      reachabilityCell(member),
    ];
  });
  const parts = [
    table([
      [
        "HOST",
        "ID",
        "STATE",
        "BY",
        "SINCE",
        ...(showsLevel ? ["LEVEL"] : []),
        ...(showsLimit ? ["LIMIT"] : []),
        ...columns.headings,
        "",
      ],
      ...rows,
    ]),
  ];
  const waiting = members.flatMap((member) => (member.state === "removed" ? [] : (waitingText(member) ?? [])));
  if (waiting.length > 0) parts.push(waiting.join("\n"));
  if (admission !== "invitation")
    return `${parts.join("\n\n")}\n\nany host that ${admission === "open" ? "can reach this mesh" : "has the password"} can join, and becomes an admin when a command requires it`;
  parts.push(
    // Abbreviate the fingerprint: users paste this output into reports, and anyone who knows the whole fingerprint can
    // begin a handshake with the mesh.
    `recovery key fingerprint: ${fingerprint?.slice(0, 8)}... (use --json to see it in full)\n${admin ? "this host is an admin" : ageText(adminHeardMs)}`,
  );
  return parts.join("\n\n");
}

function reachabilityCell({ state, reachable }: Pick<MemberView, "state" | "reachable">): string {
  if (state === "removed") return "";
  return reachable ? "reachable" : "not reachable";
}

/** Returns the cell CLUSTER for a host that has the node role or waits for its approval, and null for other hosts. */
function nodeRoleCell({ state, nodeRole }: Pick<MemberView, "state" | "nodeRole">): string | null {
  if (!nodeRole || nodeRole.state === "ended" || state === "removed") return null;
  return `${nodeRole.cluster} (${nodeRole.state === "approved" ? "node role" : "not approved"})`;
}

/** Returns a warning if the invitation has admitted more hosts than its limit, and otherwise an empty list. */
function excessText({ id, uses, used }: MembersView["invitations"][number]): readonly string[] {
  if (used <= uses) return [];
  return [
    `invitation ${id} has admitted ${used} hosts, ${used - uses} more than its limit, because admins could not reach each other. It will not admit any more hosts. To remove one: weave host rm --keep-token HOST`,
  ];
}

/**
 * Describes the networks that an admin has granted the host, but its root has not accepted. Undefined if there are
 * none.
 */
export function waitingText(member: MemberView): string | undefined {
  const waiting = unacceptedGrant(member);
  if (waiting === undefined) return undefined;
  const used = usableNetworks(member)?.join(", ") || "no network";
  return `${member.name} has not accepted all of its networks, and currently uses ${used}. To accept ${waiting.networks}, run this as root on that host: ${waiting.command}`;
}

function ageText(adminHeardMs: number | null): string {
  if (adminHeardMs === 0) return "an admin is reachable";
  const since = adminHeardMs === null ? "since the router started" : `for ${duration(adminHeardMs)}`;
  return `no admin has been reachable ${since}, so this list may be out of date`;
}

/**
 * Shows the recovery phrase of a mesh that this host founded, as long as its file exists. Prints the phrase itself only
 * to a terminal, because other output ends up in logs.
 */
export function showRecoveryPhrase({ router }: Pick<StatusView, "router">): void {
  const file = recoveryPhraseFile(router.stateDirectory);
  let phrase: string;
  try {
    phrase = readFileSync(file, "utf8").trim();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return;
    throw error;
  }
  const where = process.stderr.isTTY ? `recovery phrase:\n\n  ${phrase}` : `the recovery phrase is in ${file}`;
  note(
    `\n${where}\n\nWrite it down. You need it to make another host an admin if this one is lost or stolen.\nThen delete ${file}\n`,
  );
}

/** Formats the age of a past time, which `at` gives in seconds since 1970. */
function ago(at: number): string {
  return `${duration(Math.max(0, Date.now() - 1_000 * at))} ago`;
}
