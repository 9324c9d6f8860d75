/** `weave kube-controller`. */
import { WeaveClient } from "../../api/client.ts";
import { invalidSetting } from "../../api/config-file.ts";
import { parseIp } from "../../base/ip.ts";
import { openLog } from "../../router/log.ts";
import { ApiServer } from "../api-server.ts";
import { accessOfPod, namespaceOfPod } from "../service-account.ts";
import { Controller } from "./controller.ts";
import { readSecret } from "./secret.ts";

export interface KubeControllerOptions {
  readonly server?: string;
  readonly secretFile: string;
  /** Seconds, as given. */
  readonly reclaimAfter: string;
  readonly routers?: string;
  /** `NODE=ADDRESS,...` */
  readonly sites?: string;
}

/** Runs until SIGTERM or SIGINT. @throws CONFIG_INVALID, KUBE_CONFIG_INVALID */
export async function kubeController(options: KubeControllerOptions): Promise<void> {
  const { server, secretFile, reclaimAfter, routers, sites } = options;
  if (!/^\d{1,7}$/.test(reclaimAfter))
    throw invalidSetting("--reclaim-after", `${JSON.stringify(reclaimAfter)} is not a number of seconds`);
  const log = openLog({ file: undefined, level: "info", echo: true });
  const controller = new Controller({
    secret: () => readSecret(secretFile),
    router: new WeaveClient(),
    server: new ApiServer(accessOfPod(process.env, server)),
    namespace: namespaceOfPod() ?? "weave",
    reclaimAfterMs: 1_000 * Number(reclaimAfter),
    routers,
    sites: sites === undefined ? undefined : new Map(sites.split(",").map(parseSite)),
    now: () => performance.now(),
    report: (event) => log.event(performance.now(), event),
  });
  for (const signal of ["SIGTERM", "SIGINT"] as const) process.once(signal, () => controller.end());
  await controller.run();
}

function parseSite(text: string): readonly [node: string, address: string] {
  const [, node, address = ""] = /^([^=]+)=(.*)$/.exec(text) ?? [];
  const ip = parseIp(address);
  if (node === undefined || ip === undefined)
    throw invalidSetting(
      "--sites",
      `${JSON.stringify(text)} is not a node's name and an IP address, such as server=203.0.113.1`,
    );
  return [node, ip];
}
