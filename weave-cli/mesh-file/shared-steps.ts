/**
 * Plans the part of a mesh file that belongs to no host: networks and policies. Only an admin runs these steps. Pure.
 */
import { isDeepStrictEqual } from "node:util";
import type { SettingsView } from "../../api/mesh-file.ts";
import { isFields } from "../../base/json/values.ts";
import { abridged } from "../../base/lists.ts";
import { defaultNetworkName } from "../../features/networks/network.ts";
import { type Call, call } from "../plan/call.ts";
import { fieldChanges, policyChange } from "../plan/changes.ts";
import { activeMembers, type MeshState } from "./mesh.ts";
import type { ReadFile } from "./read.ts";
import { otherAdmin, type Planning, type Step, type Wait } from "./step.ts";

const hostsNamedMax = 5;

/** The networks that `--prune` removes. A network stays if a host's entry names it. */
export function unwantedNetworks(file: ReadFile, mesh: MeshState): SettingsView["networks"] {
  const named = Object.values(file.hosts).flatMap(({ confinement, expose, publish }) => [
    ...(Array.isArray(confinement) ? confinement : []),
    ...Object.keys(expose),
    ...publish.map(({ network }) => network),
  ]);
  const wanted = new Set([defaultNetworkName, ...Object.keys(file.networks), ...named]);
  return mesh.networks.filter(({ name, ofRuntime }) => !ofRuntime && !wanted.has(name));
}

/** Returns the names of the hosts that use a network or are confined to it, and so keep it from being removed. */
export function holdersOf({ name, users }: SettingsView["networks"][number], mesh: MeshState): readonly string[] {
  const confined = activeMembers(mesh).filter(({ networks }) => networks?.some((granted) => granted.name === name));
  return [...new Set([...users, ...confined.map((member) => member.name)])];
}

export function networkSteps({ file, mesh, prune }: Planning): readonly (Step | Wait)[] {
  const removed = (prune ? unwantedNetworks(file, mesh) : []).map((network): Step | Wait => {
    const { name } = network;
    const holders = holdersOf(network, mesh);
    const request = call("DELETE /v1/networks/{name}", { name });
    if (holders.length === 0)
      return {
        phase: "remove-network",
        action: "remove",
        setting: `network ${name}`,
        path: ["networks"],
        call: request,
      };
    const text = `network ${name} cannot be removed while these hosts use it or are confined to it: ${abridged(holders, hostsNamedMax)}`;
    return { waitsFor: holders[0] ?? null, text };
  });
  // Create networks with a fixed subnet first. Otherwise the router could give that subnet to a network without one.
  const entries = Object.entries(file.networks);
  const wanted = [...entries.filter(([, { subnet }]) => subnet), ...entries.filter(([, { subnet }]) => !subnet)];
  const added = wanted.flatMap(([name, { subnet, ipv6 }]): readonly Step[] => {
    const present = mesh.networks.find((network) => network.name === name);
    if (present !== undefined && (present.ipv6 || !ipv6)) return [];
    const setting = [`network ${name}`, subnet, ipv6 && "IPv6"].filter(Boolean).join(", ");
    const request = call("POST /v1/networks", { name, subnet, ipv6 });
    const fields = present ? fieldChanges(false, true, "ipv6") : [];
    return [
      {
        phase: "add-network",
        action: present ? "change" : "add",
        setting,
        fields,
        path: ["networks", name],
        call: request,
      },
    ];
  });
  return [...removed, ...added];
}

/** Whether an object is a Namespace with no label except its automatic name label. Such an object has no effect. */
export function isBlankNamespace({ id, content }: { readonly id: string; readonly content: unknown }): boolean {
  return id.startsWith("namespace/") && isFields(content) && Object.keys(content).length <= 1;
}

export function policySteps({ file, mesh, prune }: Planning): readonly Step[] {
  // The steps for all changed policies share one request, which is sent once, so that the policies take effect
  // together.
  const changed = file.policies.flatMap((policy, at) => {
    const present = mesh.policies.find(({ id }) => id === policy.id);
    const isSame =
      present === undefined ? isBlankNamespace(policy) : isDeepStrictEqual(present.content, policy.content);
    return isSame ? [] : { ...policy, present, at };
  });
  const request = call("POST /v1/policy/objects", {
    manifests: changed.map(({ manifest }) => manifest),
    approveHosts: false,
  });
  const added = changed.map(
    ({ id, content, present, at }): Step => ({
      phase: "add-policy",
      ...policyChange({
        id,
        before: present === undefined || isBlankNamespace(present) ? null : (present.content ?? {}),
        after: content,
      }),
      replaces: otherAdmin(mesh, present?.by),
      path: ["policies", at],
      call: request,
    }),
  );
  const removed = mesh.policies
    .filter((present) => prune && !isBlankNamespace(present) && !file.policies.some(({ id }) => id === present.id))
    .map(
      ({ id, content, by }): Step => ({
        phase: "remove-policy",
        ...policyChange({ id, before: content ?? {}, after: null }),
        replaces: otherAdmin(mesh, by),
        path: ["policies"],
        call: removalOf(id),
      }),
    );
  return [...added, ...removed];
}

function removalOf(id: string): Call {
  const [kind, name = "", second = ""] = id.split("/");
  if (kind === "policy") return call("DELETE /v1/policy/objects/{namespace}/{name}", { namespace: name, name: second });
  if (kind === "cluster-policy") return call("DELETE /v1/policy/cluster-policies/{name}", { name });
  return call("POST /v1/policy/objects", { manifests: [{ apiVersion: "v1", kind: "Namespace", metadata: { name } }] });
}
