/** Builds recorded flows, and reads the file that is suggested for them as `weave apply` does. */
import { expect } from "vitest";
import type { FlowEndView, FlowRecordView, RecordedFlowView } from "../../api/mesh-map.ts";
import type { Labels, PolicyObjects } from "../../api/policy-types.ts";
import { readManifest } from "../../features/policy/objects/manifest.ts";
import { Objects } from "../../features/policy/objects/objects.ts";
import { buildNamespaceObject } from "../../features/policy/objects/read-objects.ts";
import { connectionsIn, lookupsIn, type RunningContainer } from "../../features/suggest/connections.ts";
import { suggestionOf } from "../../features/suggest/suggestion.ts";
import { manifestsIn } from "../../weave-cli/policy/manifests.ts";
import { suggestionText } from "../../weave-cli/policy/policy-suggest.ts";

const ranges = ["10.32.0.0/12"];
export const confinedHosts = new Map([["2", "friend"]]);

export function container(name: string, number: number, labels: Labels, more: Partial<FlowEndView> = {}): FlowEndView {
  const all = { ...labels, "weave.host": "h1" };
  return { type: "container", address: `10.32.0.${number}`, name, host: "1", namespace: "shop", labels: all, ...more };
}

export function pod(name: string, number: number, labels: Labels, namespace: string): FlowEndView {
  const facts = { namespace, cluster: "k8s", namespaceLabels: buildNamespaceObject(namespace).labels };
  return container(name, number, {}, { ...facts, labels: { ...labels, "weave.cluster": "k8s" } });
}

export function outside(type: FlowEndView["type"], address: string | null, name: string | null = null): FlowEndView {
  return { type, address, name, host: null };
}

/** `service`: `tcp/80`, or `icmp`. */
export function flow(from: FlowEndView, to: FlowEndView, service: string, more: Partial<RecordedFlowView> = {}) {
  const [protocol = "", port] = service.split("/");
  const evaluated = { verdict: "allowed" as const, policies: [], answered: true, firstMs: 0, lastMs: 0 };
  return { from, to, protocol, port: port === undefined ? null : Number(port), ...evaluated, ...more };
}

export function recordOf(flows: readonly RecordedFlowView[]): FlowRecordView {
  return { id: "1", name: "h1", state: "answered", watchedMs: 60_000, incomplete: [], flows };
}

export function running(end: FlowEndView, more: Partial<RunningContainer> = {}): RunningContainer {
  return { ...end, address: null, floating: [], dnsNames: [end.name ?? ""], ...more };
}

function policiesIn(text: string): Pick<Required<PolicyObjects>, "policies" | "clusterPolicies"> {
  const read = manifestsIn("suggested.yaml", text).map(({ value }) => readManifest(value));
  return {
    policies: read.flatMap((manifest) => (manifest.kind === "NetworkPolicy" ? manifest.policy : [])),
    clusterPolicies: read.flatMap((manifest) => (manifest.kind === "ClusterNetworkPolicy" ? manifest.policy : [])),
  };
}

export function inForce(objects: Partial<PolicyObjects>, meshRanges: readonly string[] = ranges): Objects {
  const all = new Objects("mesh", () => []);
  all.setPodRanges(meshRanges);
  expect(all.replace({ namespaces: [], policies: [], ...objects, pods: [] })).toEqual([]);
  return all;
}

export function suggest(
  flows: readonly RecordedFlowView[],
  now: readonly RunningContainer[] = [],
  namespace?: string,
  ofFriend: readonly RecordedFlowView[] = [],
  existing = inForce({}),
) {
  const mesh = {
    domain: "weave.internal",
    ranges: existing.podRanges,
    confinedHosts,
    running: now,
    givenNames: new Map([["192.168.5.50", ["printer"]]]),
  };
  const records = [{ ...recordOf(ofFriend), id: "2" }, recordOf(flows)];
  const recorded = { connections: connectionsIn(records, mesh), lookups: lookupsIn(records, mesh) };
  const view = { hosts: [recordOf([])], ...suggestionOf({ ...mesh, ...recorded, namespace, inForce: existing }) };
  const text = suggestionText(view);
  // The text says what the API's answer says.
  const manifests = manifestsIn("suggested.yaml", text).map(({ value }) => value);
  expect(manifests).toEqual(view.services.flatMap((service) => service.manifests));
  return { view, text, ...policiesIn(text) };
}
