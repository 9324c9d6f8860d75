/** A Kubernetes cluster in a lab: the small API server of test/kubernetes/fake-api on h1, and real routers, agents and controllers. */
import { fileURLToPath } from "node:url";
import type { ConfigMap } from "../../../../kube/objects.ts";
import type { ContainerLab } from "../container-lab.ts";
import { type LabProgram, until } from "../mesh-lab.ts";

export type SmallCluster = Awaited<ReturnType<typeof startCluster>>;

export async function startCluster(lab: ContainerLab, port: number) {
  const url = `http://10.99.0.1:${port}`;
  const program = fileURLToPath(new URL("../../../kubernetes/fake-api/program.ts", import.meta.url));
  const server = lab.start("h1", process.execPath, program, "10.99.0.1", String(port));
  await server.printed(/pid=\d+\b/);

  async function ask<Answer>(method: string, path: string, body?: object): Promise<Answer> {
    const words = ["curl", "-sS", "--fail-with-body", "--max-time", "30", "-X", method, url + path];
    if (method === "PATCH") words.push("-H", "content-type: application/merge-patch+json");
    return JSON.parse(await lab.ok("h1", ...words, ...(body ? ["-d", JSON.stringify(body)] : [])));
  }
  await ask("POST", "/api/v1/namespaces/weave/configmaps", { metadata: { name: "weave-mesh" } });
  await ask("POST", "/apis/coordination.k8s.io/v1/namespaces/weave/leases", { metadata: { name: "weave-controller" } });
  const setSecret = (text: string) => lab.file(`secret-${port}`, text);
  const secret = await setSecret("x".repeat(32));
  const published = async () =>
    (await ask<ConfigMap>("GET", "/api/v1/namespaces/weave/configmaps/weave-mesh")).data?.["join"];

  return {
    ask,
    setSecret,
    serverPid: Number(/pid=(\d+)/.exec(server.stdout())?.[1]),
    /** Waits until the controller has published another token for the routers than `former`. */
    token: (former?: string) =>
      until(() => published().then((one) => one !== former && one), { what: "the routers' token" }),
    createNode(host: string) {
      const addresses = [{ type: "InternalIP", address: `10.99.0.${host.slice(1)}` }];
      return ask("POST", "/api/v1/nodes", {
        metadata: { name: host },
        status: { addresses, conditions: [{ type: "Ready", status: "True" }] },
      });
    },
    /** The chart's hook before `helm uninstall`. */
    uninstall: (host: string) => lab.ok(host, "weave", "kube-controller", "uninstall", `--server=${url}`),
    startController: (host: string, reclaimAfterSeconds: number) =>
      lab.start(
        host,
        "weave",
        "kube-controller",
        `--server=${url}`,
        `--secret-file=${secret}`,
        `--reclaim-after=${reclaimAfterSeconds}s`,
      ),
    /** Its plugins and their configuration go below `directory/HOST`. Returns when the log has the event `awaited`. */
    async startRouter(host: string, flags: string, awaited = "ready"): Promise<LabProgram> {
      const variables = [`WEAVE_KUBE_SERVER=${url}`, `NODE_NAME=${host}`, `WEAVE_CNI_ROOT=${lab.directory}/${host}`];
      const router = lab.start(host, "env", ...variables, "weave", "launch", "--foreground", ...flags.split(" "));
      await until(async () => router.stderr().includes(` ${awaited} `), { what: `the router of ${host}` });
      return router;
    },
  };
}
