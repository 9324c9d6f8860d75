/** The command `weave kube-controller`: checks its options, handles signals, and runs the controller. */
import { setTimeout as sleep } from "node:timers/promises";
import { WeaveClient } from "../../api/client.ts";
import { invalidSetting } from "../../api/config-file.ts";
import { parseIp } from "../../base/ip.ts";
import type { EventOutput } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import { openLog } from "../../router/process/log.ts";
import { ApiServer } from "../api-server.ts";
import { accessOfPod, namespaceOfPod } from "../service-account.ts";
import { ClusterController } from "./controller.ts";
import { readSecret } from "./secret.ts";
import { markNodesForUninstall } from "./uninstall.ts";

export interface KubeControllerOptions {
  readonly server?: string;
  readonly secretFile: string;
  /** How long a Node must be gone before its router is ejected. */
  readonly reclaimAfter: Millis;
  readonly routers?: string;
  /** The public addresses of nodes, as `NODE=ADDRESS,...`. */
  readonly sites?: string;
  readonly k3s?: boolean;
}

/**
 * Runs the controller until SIGTERM or SIGINT.
 * @throws CONFIG_INVALID, KUBE_CONFIG_INVALID
 */
export async function kubeController(options: KubeControllerOptions): Promise<void> {
  const { server, secretFile, reclaimAfter, routers, sites } = options;
  const controller = new ClusterController({
    ...clusterAccess(server),
    isK3s: options.k3s,
    secret: () => readSecret(secretFile),
    router: new WeaveClient(),
    namespace: namespaceOfPod() ?? "weave",
    reclaimAfterMs: reclaimAfter,
    routers,
    sites: sites === undefined ? undefined : new Map(sites.split(",").map(parseSite)),
  });
  for (const signal of ["SIGTERM", "SIGINT"] as const) process.once(signal, () => controller.end());
  await controller.run();
}

/** Runs `weave kube-controller uninstall`. @throws KUBE_CONFIG_INVALID */
export function uninstallFromCluster({ server }: Pick<KubeControllerOptions, "server">): Promise<void> {
  return markNodesForUninstall({ ...clusterAccess(server), sleep });
}

/** Returns the client of the API server, the clock and the log that both commands use. */
function clusterAccess(server: string | undefined) {
  const log = openLog({ file: undefined, level: "info", echo: true });
  return {
    server: new ApiServer(accessOfPod(process.env, server)),
    now: () => performance.now(),
    report: (event: EventOutput) => log.event(performance.now(), event),
  };
}

function parseSite(text: string): readonly [node: string, address: string] {
  const [, node, address = ""] = /^([^=]+)=(.*)$/.exec(text) ?? [];
  const ip = parseIp(address);
  if (node === undefined || ip === undefined)
    throw invalidSetting(
      "--sites",
      `${JSON.stringify(text)} is not a node name and an IP address. Use a value such as server=203.0.113.1`,
    );
  return [node, ip];
}
