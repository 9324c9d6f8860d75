/** Pods of our own that observe the network while it is disrupted: a server on each node, and requests between them. */
import { expect } from "vitest";
import { type LabProgram, until } from "../../lab/support/mesh-lab.ts";
import { busyboxImage } from "../../lab/support/runtimes/podman-host.ts";
import { type Cluster, nodes } from "../real-cluster/cluster.ts";

export interface ProbePod {
  readonly status: {
    readonly podIPs: readonly { readonly ip: string }[];
    readonly containerStatuses: readonly { readonly restartCount: number; readonly ready: boolean }[];
  };
}

export const longWait = { timeoutMs: 300_000, everyMs: 1_000 };
/** On every object that `removeProbes` deletes. */
export const probeLabels = { probe: "" };

/** `/cgi-bin/back` connects back to the client, and answers "open" or "closed". */
const serve = `mkdir /www/cgi-bin && cat >/www/cgi-bin/back <<'END' && chmod +x /www/cgi-bin/back && exec httpd -f -h /www
#!/bin/sh
echo
timeout 2 wget -q -O /dev/null "http://$REMOTE_ADDR/" && echo open || echo closed
END`;

export const serverOf = (node: string) => `server-${node}`;
export const urlOf = (address: string) => `http://${address.includes(":") ? `[${address}]` : address}/`;

/** A pod with the label `name` that runs a shell script. */
export function probePod(name: string, nodeName: string, script: string): object {
  const containers = [{ name: "probe", image: busyboxImage, command: ["sh", "-c", script] }];
  const metadata = { name, labels: { ...probeLabels, name } };
  return { apiVersion: "v1", kind: "Pod", metadata, spec: { nodeName, terminationGracePeriodSeconds: 0, containers } };
}

/** A server on each node, each with a Service of its name in all families of the cluster. */
export async function startServers({ apply, kubectl }: Cluster): Promise<void> {
  const service = (name: string) => ({
    apiVersion: "v1",
    kind: "Service",
    metadata: { name, labels: probeLabels },
    spec: { selector: { name }, ipFamilyPolicy: "PreferDualStack", ports: [{ port: 80 }] },
  });
  await apply(nodes.flatMap((node) => [probePod(serverOf(node), node, serve), service(serverOf(node))]));
  await kubectl("wait", "--for=condition=Ready", "pods", "--selector=probe", "--timeout=300s");
}

export async function removeProbes({ kubectl }: Cluster): Promise<void> {
  await kubectl("delete", "pods,services,networkpolicies", "--selector=probe");
}

export async function podAddresses({ get }: Cluster, pod: string): Promise<readonly string[]> {
  return (await get<ProbePod>("pod", pod)).status.podIPs.map(({ ip }) => ip);
}

/**
 * The servers of these nodes ask each other, by each pod address and each Service address. Returns when every request has
 * succeeded once. The function that it returns ends the requests, and fails if one has failed since.
 */
export async function startRequests(cluster: Cluster, between: readonly string[]): Promise<() => Promise<void>> {
  type Service = { readonly spec: { readonly clusterIPs: readonly string[] } };
  const clients = await Promise.all(
    between.map(async (node, at) => {
      const server = serverOf(between[(at + 1) % between.length] ?? "");
      const { spec } = await cluster.get<Service>("service", server);
      const addresses = [...(await podAddresses(cluster, server)), ...spec.clusterIPs];
      const script = ["sh", "-c", requestLoop, "sh", ...addresses.map(urlOf)];
      return cluster.startKubectl("exec", serverOf(node), "--", ...script);
    }),
  );
  const rounds = (client: LabProgram) => client.stdout().split("round\n").length;
  const nextRounds = async (count: number) => {
    const wanted = clients.map((client) => rounds(client) + count);
    const areDone = async () => clients.every((client, at) => rounds(client) >= (wanted[at] ?? 0));
    await until(areDone, { ...longWait, what: `requests between ${between.join(", ")}` });
  };
  await nextRounds(1);
  return async () => {
    // The round that runs now began earlier.
    await nextRounds(2);
    await Promise.all(clients.map((client) => client.stop()));
    expect(clients.flatMap((client) => client.stdout().match(/^failed .*/gm) ?? [])).toEqual([]);
  };
}

/** The first loop waits for kube-proxy. */
const requestLoop = `ask() { timeout 5 wget -q -O /dev/null "$1"; }
for url; do until ask "$url"; do sleep 1; done; done
while sleep 0.5; do
  for url; do ask "$url" || echo "failed $(date +%T) $(hostname) $url"; done
  echo round
done`;
