/**
 * The parts that a cluster has once: etcd, the API server, the controllers and the scheduler, on one of a lab's hosts.
 * The holder of the one token may do everything; pods have their own tokens.
 */
import { mkdir, writeFile } from "node:fs/promises";
import { isIPv6 } from "node:net";
import { join } from "node:path";
import type { MeshLab } from "../../lab/support/mesh-lab.ts";
import { makeCertificate } from "../fake-api/certificate.ts";
import { type Flags, startDaemon } from "./daemon.ts";

/** By IP version. The first address of the first range leads pods to the API server. */
const serviceRanges = { 4: "10.96.0.0/16", 6: "fd96::/112" };
const port = 6443;
const token = "of-the-cluster-s-own-programs";

export interface ControlPlane {
  /** For kubelet, kube-proxy and kubectl. */
  readonly kubeconfig: string;
  /** Restarts the API server, which then no longer serves earlier watch events. */
  restartApiServer(): Promise<void>;
}

export interface ControlPlaneOptions {
  readonly directory: string;
  readonly programs: string;
  readonly flags: Flags;
  /** The host's, one of each IP family of the cluster, the primary family first. */
  readonly addresses: readonly string[];
  /** Kubelets must have certificates that the cluster signed. */
  readonly verifiesKubelets: boolean;
}

export async function startControlPlane(
  lab: MeshLab,
  host: string,
  { directory, programs, addresses, flags: further, verifiesKubelets }: ControlPlaneOptions,
): Promise<ControlPlane> {
  const [address = ""] = addresses;
  const server = `https://${isIPv6(address) ? `[${address}]` : address}:${port}`;
  const own = join(directory, "control-plane");
  await mkdir(own);
  const { key, cert } = await makeCertificate(own, address, "10.96.0.1", "10.43.0.1", "fd96::1");
  const tokens = join(own, "tokens.csv");
  await writeFile(tokens, `${token},operator,operator,system:masters\n`);
  const kubeconfig = join(own, "kubeconfig");
  await writeFile(kubeconfig, JSON.stringify(kubeconfigOf(server, cert)));
  const start = (program: string, ...flags: string[]) =>
    startDaemon(lab, host, join(own, `${program}.log`), join(programs, program), ...flags, ...(further[program] ?? []));

  start("etcd", `--data-dir=${join(own, "etcd")}`, "--unsafe-no-fsync");
  const apiServerFlags = [
    // Otherwise a stop waits a minute for open watches, and kube-proxy backs off for as long again.
    "--shutdown-watch-termination-grace-period=2s",
    "--etcd-servers=http://127.0.0.1:2379",
    `--advertise-address=${address}`,
    `--secure-port=${port}`,
    `--service-cluster-ip-range=${addresses.map((one) => serviceRanges[isIPv6(one) ? 6 : 4]).join()}`,
    `--tls-cert-file=${cert}`,
    `--tls-private-key-file=${key}`,
    `--token-auth-file=${tokens}`,
    "--authorization-mode=RBAC",
    "--allow-privileged",
    "--service-account-issuer=https://kubernetes.default.svc",
    `--service-account-key-file=${cert}`,
    `--service-account-signing-key-file=${key}`,
    // For API servers in pods, such as metrics-server.
    `--requestheader-client-ca-file=${cert}`,
    "--requestheader-username-headers=X-Remote-User",
    "--requestheader-group-headers=X-Remote-Group",
    `--proxy-client-cert-file=${cert}`,
    `--proxy-client-key-file=${key}`,
    ...(verifiesKubelets ? [`--kubelet-certificate-authority=${cert}`] : []),
  ];
  // A server that is starting accepts a connection and may never answer on it.
  const ready = ["curl", "-sS", "--max-time", "5", "--cacert", cert, "-H", `authorization: Bearer ${token}`];
  const startApiServer = async () => {
    const apiServer = start("kube-apiserver", ...apiServerFlags);
    await apiServer.brings("API server", async () => {
      const { stdout } = await lab.exec(host, ...ready, `${server}/readyz`);
      return stdout === "ok";
    });
    return apiServer;
  };
  let apiServer = await startApiServer();
  start(
    "kube-controller-manager",
    `--kubeconfig=${kubeconfig}`,
    `--root-ca-file=${cert}`,
    `--service-account-private-key-file=${key}`,
    `--cluster-signing-cert-file=${cert}`,
    `--cluster-signing-key-file=${key}`,
    "--leader-elect=false",
  );
  start("kube-scheduler", `--kubeconfig=${kubeconfig}`, "--leader-elect=false");
  return {
    kubeconfig,
    async restartApiServer() {
      await apiServer.stop();
      apiServer = await startApiServer();
    },
  };
}

function kubeconfigOf(server: string, authority: string): object {
  const name = "lab";
  return {
    apiVersion: "v1",
    kind: "Config",
    clusters: [{ name, cluster: { server, "certificate-authority": authority } }],
    users: [{ name, user: { token } }],
    contexts: [{ name, context: { cluster: name, user: name } }],
    "current-context": name,
  };
}
