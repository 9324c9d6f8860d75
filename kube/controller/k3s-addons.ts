/**
 * Fits k3s's own CoreDNS and metrics-server to a cluster in several sites (docs/design/kubernetes.md#preparing-k3s).
 * k3s applies its manifests again at each start, and keeps the fields that they do not mention. So only such fields are
 * set here, and k3s can go on upgrading both programs.
 */
import { WeaveError } from "../../base/error.ts";
import { type EventOutput, event } from "../../base/machine.ts";
import type { ApiServer } from "../api-server.ts";

interface Workload {
  readonly spec: {
    readonly template: {
      readonly spec: {
        readonly containers: readonly {
          readonly name: string;
          readonly image: string;
          readonly command?: readonly string[];
        }[];
      };
    };
  };
}

interface Service {
  readonly spec: { readonly trafficDistribution?: string; readonly internalTrafficPolicy?: string };
}

const apps = "/apis/apps/v1/namespaces/kube-system";
const dnsService = "/api/v1/namespaces/kube-system/services/kube-dns";
/** The chart's copy of k3s's CoreDNS, with a pod on each node. */
const dnsOnEachNode = `${apps}/daemonsets/weave-coredns`;
const metricsServer = `${apps}/deployments/metrics-server`;

/**
 * Makes metrics-server reach kubelets by host name. A kubelet's certificate has the node's name but not its address on
 * the mesh, and k3s's CoreDNS resolves the name to that address. The flag takes a list, so k3s's own arguments only
 * append choices of lower priority.
 */
const metricsCommand = ["/metrics-server", "--kubelet-preferred-address-types=Hostname"];

export class K3sAddons {
  readonly #server: ApiServer;
  readonly #report: (event: EventOutput) => void;

  constructor(server: ApiServer, report: (event: EventOutput) => void) {
    this.#server = server;
    this.#report = report;
  }

  /**
   * Adapts CoreDNS and metrics-server, except where the user has disabled them.
   * @throws the first error of `ApiServer`, after all steps were tried
   */
  async reconcile(): Promise<void> {
    const steps = [this.#askKubeletsByName(), this.#followDnsImage(), this.#preferOwnDns()];
    await Promise.allSettled(steps);
    await Promise.all(steps);
  }

  async #askKubeletsByName(): Promise<void> {
    const container = await this.#containerOf(metricsServer);
    if (container && container.command === undefined)
      await this.#patchContainer(metricsServer, { name: container.name, command: metricsCommand });
  }

  async #followDnsImage(): Promise<void> {
    const original = await this.#containerOf(`${apps}/deployments/coredns`);
    const copy = await this.#containerOf(dnsOnEachNode);
    if (original && copy && copy.image !== original.image)
      await this.#patchContainer(dnsOnEachNode, { name: copy.name, image: original.image });
  }

  /**
   * Makes pods use the CoreDNS on their own node. While the k3s server is off, kube-proxy does not learn that the
   * server's CoreDNS is gone, and would go on sending queries there.
   */
  async #preferOwnDns(): Promise<void> {
    const service = await this.#get<Service>(dnsService);
    if (!service || service.spec.trafficDistribution || service.spec.internalTrafficPolicy === "Local") return;
    if (!(await this.#containerOf(dnsOnEachNode))) return;
    await this.#patch(dnsService, { trafficDistribution: "PreferSameNode" }).catch((error: unknown) => {
      // Kubernetes before 1.34 rejects `PreferSameNode` with status 422.
      if (statusOf(error) !== 422) throw error;
      return this.#patch(dnsService, { internalTrafficPolicy: "Local" });
    });
  }

  async #containerOf(path: string) {
    return (await this.#get<Workload>(path))?.spec.template.spec.containers[0];
  }

  /** Reads an object from the API server. Returns undefined if it does not exist. */
  async #get<Found>(path: string): Promise<Found | undefined> {
    try {
      return await this.#server.call<Found>("GET", path);
    } catch (error) {
      if (statusOf(error) === 404) return undefined;
      throw error;
    }
  }

  #patchContainer(path: string, container: object): Promise<void> {
    return this.#patch(path, { template: { spec: { containers: [container] } } });
  }

  async #patch(path: string, spec: object): Promise<void> {
    await this.#server.call("PATCH", path, { spec });
    this.#report(event("info", "k3s-addon-adapted", { path }));
  }
}

function statusOf(error: unknown): unknown {
  return error instanceof WeaveError ? error.facts["status"] : undefined;
}
