/**
 * Pods on both hosts of a lab, made by the CNI plugin as kubelet has it done, and policy objects for them. To be called at the
 * top of a test file, behind `containerLab`.
 */

import { beforeAll } from "vitest";
import type { PolicyObjects } from "../../../../api/policy-types.ts";
import type { ScratchNamespace } from "../../../../host/testing/scratch-namespace.ts";
import { isSameAddress } from "../../../policy/digits.ts";
import type { Place } from "../../../policy/draw.ts";
import type { ContainerLab } from "../container-lab.ts";
import { network } from "../runtimes/cni-calls.ts";

export interface LabPod {
  readonly uid: string;
  readonly host: string;
  readonly namespace: ScratchNamespace;
  readonly place: Place;
}

export function policyGround(lab: ContainerLab, podsOnEach: number) {
  const hosts = ["h1", "h2"];
  const pods: LabPod[] = [];

  const call = (host: string, command: string, uid: string, netns: string) => {
    const environment = { CNI_ARGS: `IgnoreUnknown=1;K8S_POD_UID=${uid}` };
    return lab.cni(host, { command, container: `sandbox-${uid}`, netns, environment, config: network() });
  };
  const add = (host: string, uid: string, namespace: ScratchNamespace) => call(host, "ADD", uid, namespace.path);

  beforeAll(async () => {
    for (const host of hosts)
      for (let at = 0; at < podsOnEach; at++) {
        const [uid, namespace] = [uidOf(pods.length), await lab.newPod()];
        const { output } = await add(host, uid, namespace);
        const [ipv4 = "", ipv6 = ""] = output?.ips?.map(({ address }) => address.split("/")[0] ?? "") ?? [];
        if (ipv6 === "") throw new Error(`${host} gave ${JSON.stringify(output)}`);
        pods.push({ uid, host, namespace, place: [ipv4, ipv6] });
      }
  });

  /** The objects, with the pods' uids and all of their addresses. */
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
    /** Hands objects to both routers, whose pods are those that have the objects' addresses. */
    async handIn(objects: PolicyObjects) {
      for (const host of hosts) await lab.client(host).call("PUT /v1/policy/kubernetes", objects);
    },
    add,
    remove: ({ host, uid }: LabPod) => call(host, "DEL", uid, ""),
  };
}

/** As Kubernetes makes them. */
export function uidOf(number: number): string {
  return `00000000-0000-4000-8000-${String(number).padStart(12, "0")}`;
}
