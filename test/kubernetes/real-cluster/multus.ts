/** The objects and the configuration of `multus.test.ts`. */
import { busyboxImage } from "../../lab/support/runtimes/podman-host.ts";

const group = "k8s.cni.cncf.io";

/** As much of the definition as the API server needs to store the objects. */
export const attachmentKind = {
  apiVersion: "apiextensions.k8s.io/v1",
  kind: "CustomResourceDefinition",
  metadata: { name: `network-attachment-definitions.${group}` },
  spec: {
    group,
    scope: "Namespaced",
    names: { plural: "network-attachment-definitions", kind: "NetworkAttachmentDefinition" },
    versions: [
      {
        name: "v1",
        served: true,
        storage: true,
        schema: { openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true } },
      },
    ],
  },
};

/** A separate network of this name. `more`: further keys of `weave-net`. */
export function attachmentDefinition(name: string, more: object = {}): object {
  const config = JSON.stringify({ cniVersion: "1.0.0", name, type: "weave-net", network: name, ...more });
  return { apiVersion: `${group}/v1`, kind: "NetworkAttachmentDefinition", metadata: { name }, spec: { config } };
}

/** Multus in front of a pod network that gives a node's pods addresses from `subnet`. */
export function multusConfiguration(kubeconfig: string, subnet: string): object {
  const ipam = { type: "host-local", subnet, routes: [{ dst: "0.0.0.0/0" }] };
  const delegates = [{ cniVersion: "1.0.0", name: "pods", type: "ptp", ipam }];
  return { cniVersion: "1.0.0", name: "multus", type: "multus", kubeconfig, delegates };
}

/**
 * Sends its name to a group and to everyone on `net1`, and answers each of these by unicast. Prints "SENDER KIND" once
 * for each kind of message from another host. It chooses no interface for multicast, as most programs do not.
 */
const talk = `
const [name, group, port, heard] = [os.hostname(), "239.1.2.3", 5000, new Set()];
const [own, everyone] = [dgram.createSocket("udp4"), dgram.createSocket("udp4")];
const send = (socket, kind, to) => socket.send(name + " " + kind, port, to);
own.on("message", (message, { address }) => {
  const [sender, kind] = String(message).split(" ");
  if (sender === name) return;
  if (kind !== "unicast") send(own, "unicast", address);
  if (!heard.has(sender + kind)) console.log(sender, kind);
  heard.add(sender + kind);
});
own.bind(port, () => own.addMembership(group));
// Its source address makes a broadcast leave by net1.
everyone.bind(0, os.networkInterfaces().net1[0].address, () => {
  everyone.setBroadcast(true);
  setInterval(() => {
    send(own, "multicast", group);
    send(everyone, "broadcast", "255.255.255.255");
  }, 500);
});`;

function pod(name: string, nodeName: string, annotations: object, container: object): object {
  const spec = { nodeName, terminationGracePeriodSeconds: 1, containers: [{ name, ...container }] };
  return { apiVersion: "v1", kind: "Pod", metadata: { name, annotations }, spec };
}

/** `networks`: the annotation for Multus. Weave's image serves because it has Node and iproute2. */
export function talkingPod(name: string, node: string, networks: string): object {
  const command = ["sh", "-c", 'exec /usr/libexec/weave/node_modules/node-linux-*/bin/node -e "$0"', talk];
  const container = { image: "weave:latest", imagePullPolicy: "Never", command };
  return pod(name, node, { "k8s.v1.cni.cncf.io/networks": networks }, container);
}

export function plainPod(name: string, node: string): object {
  return pod(name, node, {}, { image: busyboxImage });
}
