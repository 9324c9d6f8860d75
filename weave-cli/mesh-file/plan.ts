/**
 * Compares a mesh file with the mesh: the steps that this host runs, in their order, and what waits for other hosts.
 * Pure.
 */
import type { HostSettings } from "../../api/mesh-file.ts";
import { unacceptedGrant } from "../../api/network-limit.ts";
import { pushAll } from "../../base/lists.ts";
import { cliError } from "../error.ts";
import { call } from "../plan/call.ts";
import { allowlistSteps } from "./allowlist-steps.ts";
import { discoverySteps } from "./discovery-steps.ts";
import { grantSteps } from "./grant-steps.ts";
import { type HostPlanning, hostSteps } from "./host-steps.ts";
import {
  activeMembers,
  findMember,
  hasTrustedKey,
  hostIn,
  isOnAdmin,
  lacksApproval,
  memberWith,
  namesTrustedBy,
  sameName,
} from "./mesh.ts";
import type { ReadFile } from "./read.ts";
import { networkSteps, policySteps } from "./shared-steps.ts";
import { isStep, type Planning, phases, type Step, type Wait } from "./step.ts";

export interface UntrustedHost {
  readonly name: string;
  readonly key: string;
  /** The grants that the host does not get until its key is trusted. */
  readonly withheld: readonly string[];
}

export interface MeshFilePlan {
  readonly steps: readonly Step[];
  readonly waiting: readonly Wait[];
  readonly untrusted: readonly UntrustedHost[];
  readonly warnings: readonly string[];
}

/**
 * Plans what this host must do to apply the mesh file.
 * @param trust the names or public keys from `--trust`
 * @throws HOST_NOT_TRUSTED if an item of `trust` is not a member that the file names
 */
export function planOf(given: Planning, trust: readonly string[]): MeshFilePlan {
  const requested = trustSteps(given, [...trust, ...keysToStore(given)]);
  const additions = [...new Map(requested.map((addition) => [addition.trusted.key, addition])).values()];
  const trusted = [...given.mesh.trusted, ...additions.map(({ trusted }) => trusted)];
  const planning = { ...given, mesh: { ...given.mesh, trusted } };
  const { items, untrusted } = isOnAdmin(given.mesh)
    ? adminsPart(planning)
    : { items: missingGrants(planning), untrusted: [] };
  const all = [...additions.map(({ step }) => step), ...items, ...ownPart(planning)];
  return {
    steps: all.filter(isStep).toSorted((a, b) => phases.indexOf(a.phase) - phases.indexOf(b.phase)),
    waiting: all.flatMap((item) => (isStep(item) ? [] : item)),
    untrusted,
    warnings: warningsOf(planning),
  };
}

function trustSteps({ file, mesh }: Planning, trust: readonly string[]) {
  const named = namedHosts(file);
  return [...new Set(trust)].flatMap((text) => {
    const refuse = (reason: string) => cliError("HOST_NOT_TRUSTED", `cannot trust ${text}: ${reason}`, { hosts: text });
    if (!isOnAdmin(mesh)) throw refuse("this host is not an admin. Use --trust on an admin host");
    const name = activeMembers(mesh).find(({ key }) => key === text)?.name ?? text;
    if (name === text && /^[0-9a-f]{64}$/.test(text)) throw refuse("no member has this key");
    if (!named.some((namedHost) => sameName(namedHost, name))) throw refuse(`the file does not mention host ${name}`);
    const identity = findMember(file, mesh, name);
    if (identity.member === undefined) throw refuse(identity.reason);
    if (name !== text && identity.member.key !== text) throw refuse(`the file lists a different key for ${name}`);
    // Store the key even for an admin, or a host whose key is in the file. The host may stop being an admin,
    // and the key may be deleted from the file.
    if (hasTrustedKey(mesh, identity.member)) return [];
    const trusted = { key: identity.member.key, name: identity.member.name };
    const step: Step = {
      phase: "close",
      action: "add",
      host: name,
      setting: `trusted key ${trusted.key}`,
      path: ["hosts", name],
      call: call("PUT /v1/settings/trusted", trusted),
    };
    return { trusted, step };
  });
}

/**
 * Finds this host's own entry in the file. The name suffices without a key, because this host's root chose the file.
 */
function ownPlanning(planning: Planning): HostPlanning | undefined {
  const member = memberWith(planning.mesh, planning.mesh.self);
  const entry = member && hostIn(planning.file, member.name);
  return member && entry && { ...planning, member, name: entry[0], host: entry[1] };
}

function ownPart(planning: Planning): readonly (Step | Wait)[] {
  const own = ownPlanning(planning);
  return own === undefined ? [] : [...localSteps(own, planning.mesh.own), ...waitForLimit(own)];
}

/** Plans the steps that only the host's own root can run. */
function localSteps(planning: HostPlanning, present: HostSettings): readonly (Step | Wait)[] {
  return [...hostSteps(planning, present), ...discoverySteps(planning, present)];
}

/** On a host that is not an admin, lists the grants that the host needs and that an admin has not applied yet. */
function missingGrants(planning: Planning): readonly Wait[] {
  const own = ownPlanning(planning);
  if (own === undefined) return [];
  const admins = planning.mesh.members.flatMap(({ name, state }) => (state === "admin" ? name : [])).join(" or ");
  return grantSteps(own).map((item) =>
    isStep(item)
      ? { waitsFor: null, text: `${stepText(item)} is waiting for weave apply on ${admins || "an admin"}` }
      : item,
  );
}

function adminsPart(planning: Planning) {
  const { file, mesh } = planning;
  const items: (Step | Wait)[] = [...networkSteps(planning), ...allowlistSteps(planning), ...policySteps(planning)];
  const withheldByName = new Map<string, readonly Step[]>();
  for (const [name, host] of Object.entries(file.hosts)) {
    const identity = findMember(file, mesh, name);
    if (identity.member === undefined) {
      items.push({ waitsFor: name, text: `${name}: its settings are pending because ${identity.reason}` });
      continue;
    }
    const forHost = { ...planning, name, host, member: identity.member };
    const grants = grantSteps(forHost);
    const withheld = grants.filter(isStep).filter(({ phase }) => !identity.isTrusted && phase === "open");
    withheldByName.set(name, withheld);
    // Keep the steps that only take access away. They are safe even if the host's key is not trusted.
    pushAll(
      items,
      grants.filter((item) => !isStep(item) || !withheld.includes(item)),
    );
    if (identity.member.key !== mesh.self) pushAll(items, [...waitForHost(forHost), ...waitForLimit(forHost)]);
  }
  const namesByPolicy = file.policies.map(namesTrustedBy);
  const untrusted = namedHosts(file).flatMap((name): readonly UntrustedHost[] => {
    const identity = findMember(file, mesh, name);
    if (identity.member === undefined || identity.isTrusted) return [];
    const withheld = (withheldByName.get(name) ?? []).map(({ setting }) => setting);
    if (lacksApproval(mesh, identity.member))
      for (const [at, names] of namesByPolicy.entries())
        if (names.includes(identity.member.name))
          withheld.push(`access granted by the policy at ${file.placeOf(["policies", at])}`);
    return withheld.length > 0 ? [{ name, key: identity.member.key, withheld }] : [];
  });
  return { items, untrusted };
}

function waitForHost(planning: HostPlanning): readonly Wait[] {
  const { mesh, name, member } = planning;
  const present = mesh.others.get(member.key);
  if (present === undefined) return [];
  if (present === null)
    return [{ waitsFor: name, text: `${name}: the host is not responding, so its local settings are unknown` }];
  const command = `weave apply${planning.prune ? " --prune" : ""}`;
  return localSteps(planning, present).map((item) =>
    isStep(item) ? { waitsFor: name, text: `${stepText(item)} is waiting for ${command} on ${name}` } : item,
  );
}

/**
 * Returns a `Wait` if an admin has granted the host networks that its root user must still accept. If a host joined for
 * some networks only, a mesh file never adds to them, because root may have got the file from the admin, whom this
 * limit is meant to restrain (mesh/members/README.md#limits-set-by-root).
 */
function waitForLimit({ name, host, member }: HostPlanning): readonly Wait[] {
  const grant = host.confinement === undefined ? undefined : unacceptedGrant(member);
  if (grant === undefined) return [];
  return [
    {
      waitsFor: name,
      text: `${name}: access to ${grant.networks} is pending until root on that host runs ${grant.command}`,
    },
  ];
}

function warningsOf(planning: Planning): readonly string[] {
  const { file, mesh } = planning;
  if (!isOnAdmin(mesh))
    return ownPlanning(planning)
      ? []
      : [`the file has no host ${memberWith(mesh, mesh.self)?.name}, so nothing in it applies to this host`];
  const outdated = Object.entries(file.hosts).flatMap(([name, { key }]) => {
    const identity = findMember(file, mesh, name);
    if (key === undefined || identity.member === undefined || identity.member.key === key || !identity.isTrusted)
      return [];
    return `${file.placeOf(["hosts", name, "key"])}: ${name} has a new key. Update the file with: ${identity.member.key}`;
  });
  const unconfined = Object.entries(file.hosts).flatMap(([name, { confinement }]) => {
    const identity = findMember(file, mesh, name);
    if (!Array.isArray(confinement) || identity.member !== undefined) return [];
    return `${file.placeOf(["hosts", name, "confinement"])}: this confinement has no effect yet, and you will need to apply the file again, because ${identity.reason}`;
  });
  return [...outdated, ...unconfined];
}

/** Returns each host name under `hosts`, and each one to which a policy gives access. */
function namedHosts(file: ReadFile): readonly string[] {
  const inPolicies = new Set(file.policies.flatMap(namesTrustedBy));
  return [...Object.keys(file.hosts), ...[...inPolicies].filter((name) => hostIn(file, name) === undefined)];
}

/** Returns the keys in the file that the mesh must store, because routers give a policy's access only to stored keys. */
function keysToStore({ file, mesh }: Planning): readonly string[] {
  if (!isOnAdmin(mesh)) return [];
  return file.policies.flatMap(namesTrustedBy).flatMap((name) => {
    const identity = findMember(file, mesh, name);
    return identity.member && identity.isTrusted && lacksApproval(mesh, identity.member) ? identity.member.key : [];
  });
}

function stepText({ host, action, setting }: Step): string {
  return `${host}: ${action === "remove" ? "removal of the " : ""}${setting}`;
}
