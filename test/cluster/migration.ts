/** A virtual machine (test/lab/guest.ts) moves between two pods that are marked as KubeVirt marks its own. */
import { spawn } from "node:child_process";
import { readdir, readFile } from "node:fs/promises";
import { expect } from "vitest";
import type { ContainerView } from "../../api/containers.ts";
import { newGuest } from "../lab/guest.ts";
import { programOf, until } from "../lab/mesh-lab.ts";
import { busyboxImage } from "../lab/podman-host.ts";
import { type Cluster, nodes, outside, type Pod } from "./cluster.ts";

const uid = "7d1f0c52-9a3e-4b68-8c11-5e2f6a7b9d30";
const labels = { "kubevirt.io": "virt-launcher", "kubevirt.io/created-by": uid, "vm.kubevirt.io/name": "guest" };
const annotations = { "kubevirt.io/domain": "guest", "kubevirt.io/allow-pod-bridge-network-live-migration": "" };
const ownerReferences = [
  { apiVersion: "kubevirt.io/v1", kind: "VirtualMachineInstance", name: "guest", uid, controller: true },
];
const patience = { timeoutMs: 120_000, everyMs: 500 };

const server = `
import socket
s = socket.create_server(("", 80))
print("listens", flush=True)
while True:
    with s.accept()[0] as c: c.sendall(b"guest")`;

/** The pod's process has this in its command line. */
const markOf = (name: string) => `mark-${process.pid}-${name}`;

async function namespaceOf(name: string): Promise<string> {
  for (const pid of await readdir("/proc")) {
    const words = await readFile(`/proc/${pid}/cmdline`, "utf8").catch(() => "");
    if (words.endsWith(`\0${markOf(name)}\0`)) return `/proc/${pid}/ns/net`;
  }
  throw new Error(`pod ${name} has no process`);
}

export async function migrateMachine({ addressOf, apply, kubectl, get, routerPodOf }: Cluster): Promise<void> {
  const start = async (name: string, nodeName: string, metadata: object) => {
    const command = ["sh", "-c", "sleep 3600 & wait", markOf(name)];
    const spec = { nodeName, terminationGracePeriodSeconds: 0, containers: [{ name, image: busyboxImage, command }] };
    await apply([{ apiVersion: "v1", kind: "Pod", metadata: { name, ...metadata }, spec }]);
    await kubectl("wait", "--for=condition=Ready", `pod/${name}`, "--timeout=180s");
    return (await get<Pod>("pod", name)).status.podIP;
  };
  const holds = async (node: string) => {
    const router = ["--namespace=weave", "exec", await routerPodOf(node), "--container=router"];
    const all: ContainerView[] = JSON.parse(await kubectl(...router, "--", "weave", "ps", "--json"));
    return all.some(({ id }) => id === `vm:default/${uid}`);
  };
  const holders = async () => {
    const held = await Promise.all(nodes.map(holds));
    return nodes.filter((_, at) => held[at]).join();
  };
  const reaches = (pod: string, address: string) =>
    kubectl("exec", pod, "--", "timeout", "5", "nc", address, "80").then(
      (text) => text === "guest",
      () => false,
    );

  const launcher = { labels, annotations, ownerReferences };
  const [address, , copied] = await Promise.all([
    start("source", "h1", launcher),
    start("friend", "h3", { labels: { role: "friend" } }),
    start("stranger", "h2", { labels: { ...labels, "kubevirt.io": "other" }, annotations }),
  ]);
  expect(copied).not.toBe(address);
  await using made = new AsyncDisposableStack();
  const guest = made.use(await newGuest());
  const source = await namespaceOf("source");
  const given = await guest.prepare(source);
  await guest.boot(source, given);
  const listener = programOf(spawn("nsenter", [`--net=${guest.namespace.path}`, "python3", "-c", server]), "guest");
  made.defer(() => listener.stop());
  await listener.printed("listens");
  const selector = { "kubevirt.io": "virt-launcher" };
  const metadata = { name: "guest" };
  const ingress = [{ from: [{ podSelector: { matchLabels: { role: "friend" } } }] }];
  await apply([
    { apiVersion: "v1", kind: "Service", metadata, spec: { selector, ports: [{ port: 80 }] } },
    {
      apiVersion: "networking.k8s.io/v1",
      kind: "NetworkPolicy",
      metadata,
      spec: { podSelector: { matchLabels: selector }, ingress },
    },
  ]);
  const { clusterIP } = (await get<{ readonly spec: { readonly clusterIP: string } }>("service", "guest")).spec;
  await until(() => reaches("friend", clusterIP), { what: "the Service", ...patience });
  await until(async () => !(await reaches("stranger", address)), { what: "the policy", ...patience });
  const check = async () =>
    expect(await Promise.all([reaches("friend", clusterIP), reaches("stranger", address)])).toEqual([true, false]);

  expect(await start("target", "h2", launcher)).toBe(address);
  await check();
  expect(await holders()).toBe("h1");
  const target = await namespaceOf("target");
  expect(await guest.prepare(target)).toEqual(given);
  await guest.moveTo(target);
  await until(async () => (await holders()) === "h2", { what: "the address to follow the guest", ...patience });
  await check();
  await kubectl("delete", "pod/source");
  await check();
  // The guest still knows the first node's MAC as its gateway's.
  expect((await guest.namespace.run("ping", "-c1", "-w9", addressOf(outside))).status).toBe(0);
  // The new node answers for the gateway that the guest got on the first one.
  await guest.namespace.run("ip", "neighbour", "flush", "all");
  expect((await guest.namespace.run("ping", "-c1", "-w9", addressOf(outside))).status).toBe(0);
  await kubectl("delete", "pod/target", "pod/friend", "pod/stranger", "service/guest", "networkpolicy/guest");
  await until(async () => (await holders()) === "", { what: "the address to be free", ...patience });
}
