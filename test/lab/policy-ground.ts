/**
 * Pods on both hosts of a lab, made by the CNI plugin as kubelet has it done, and policy objects for them. To be called at the
 * top of a test file, behind `meshLab`.
 */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll } from "vitest";
import type { PolicyObjects } from "../../api/policy-types.ts";
import { type ScratchNamespace, scratchNamespace } from "../../host/testing/scratch-namespace.ts";
import { isSameAddress } from "../policy/digits.ts";
import type { Place } from "../policy/draw.ts";
import { type CniOutcome, cniCaller, network } from "./cni-calls.ts";
import type { MeshLab } from "./mesh-lab.ts";

export interface LabPod {
  readonly uid: string;
  readonly host: string;
  readonly namespace: ScratchNamespace;
  readonly place: Place;
}

export interface PolicyGround {
  readonly pods: readonly LabPod[];
  /** Hands objects to both routers, whose pods are those that have the objects' addresses. */
  handIn(objects: PolicyObjects): Promise<void>;
  /** The objects, with the pods' uids and all of their addresses. */
  ofLab(objects: PolicyObjects): PolicyObjects;
  add(host: string, uid: string, namespace: ScratchNamespace): Promise<CniOutcome>;
  remove(pod: LabPod): Promise<CniOutcome>;
}

export function policyGround(lab: MeshLab, podsOnEach: number, hosts = ["h1", "h2"]): PolicyGround {
  const pods: LabPod[] = [];
  const made: ScratchNamespace[] = [];
  let folder = "";

  const call = (host: string, command: string, uid: string, netns: string) =>
    cniCaller(
      () => lab.name,
      host,
      folder,
    )({
      command,
      container: `sandbox-${uid}`,
      netns,
      environment: { CNI_ARGS: `IgnoreUnknown=1;K8S_POD_UID=${uid}` },
      config: network(),
    });
  const add = (host: string, uid: string, namespace: ScratchNamespace) => call(host, "ADD", uid, namespace.path);

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), "weave-policy-"));
    await lab.ok("h1", "weave", "setup-cni", "--bin-dir", folder, "--conf-dir", folder);
    for (const host of hosts)
      for (let at = 0; at < podsOnEach; at++) {
        const namespace = await scratchNamespace("pod");
        made.push(namespace);
        const uid = uidOf(pods.length);
        const { output } = await add(host, uid, namespace);
        const [ipv4 = "", ipv6 = ""] = output?.ips?.map(({ address }) => address.split("/")[0] ?? "") ?? [];
        if (ipv6 === "") throw new Error(`${host} gave ${JSON.stringify(output)}`);
        pods.push({ uid, host, namespace, place: [ipv4, ipv6] });
      }
  });

  afterAll(async () => {
    for (const one of made) await one[Symbol.asyncDispose]();
    await rm(folder, { recursive: true, force: true });
  });

  const ofLab = (objects: PolicyObjects): PolicyObjects => ({
    ...objects,
    pods: objects.pods.map((pod) => {
      const found = pods.find(({ place }) =>
        pod.addresses.some((text) => place.some((own) => isSameAddress(own, text))),
      );
      return found === undefined ? pod : { ...pod, uid: found.uid, addresses: found.place };
    }),
  });
  return {
    pods,
    ofLab,
    async handIn(objects) {
      for (const host of hosts) await lab.client(host).call("PUT /v1/policy/kubernetes", objects);
    },
    add,
    remove: ({ host, uid }) => call(host, "DEL", uid, ""),
  };
}

/** As Kubernetes makes them. */
export function uidOf(number: number): string {
  return `00000000-0000-4000-8000-${String(number).padStart(12, "0")}`;
}
