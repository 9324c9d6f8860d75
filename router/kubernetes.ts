/** Runs the Kubernetes agent in this process (decision 0102). Only a router with `--kubernetes` loads this file. */
import { hostname } from "node:os";
import { defaultCniFolders } from "../api/defaults.ts";
import { type EventOutput, event } from "../base/machine.ts";
import type { Feature } from "../features/feature.ts";
import type { KernelChanges } from "../host/kernel/watch.ts";
import { type Agent, type AgentOptions, startAgent } from "../kube/agent.ts";
import { ApiServer } from "../kube/api-server.ts";
import { setCondition } from "../kube/host-network.ts";
import { accessOfPod } from "../kube/service-account.ts";
import type { RouterConfig } from "./config/config.ts";
import type { Drive } from "./drive.ts";

/** A packet thread that hangs sends no event. */
const readyEveryMs = 10_000;
const { env } = process;

/** @throws KUBE_CONFIG_INVALID */
function cluster() {
  return { server: new ApiServer(accessOfPod(env, env["WEAVE_KUBE_SERVER"])), node: env["NODE_NAME"] ?? hostname() };
}

/** @throws KUBE_CONFIG_INVALID */
export function kubernetesFeature(
  config: RouterConfig,
  driver: Drive<unknown>,
  router: AgentOptions["router"],
  report: (event: EventOutput) => void,
): Feature {
  const root = env["WEAVE_CNI_ROOT"] ?? "";
  const options: AgentOptions = {
    ...cluster(),
    router,
    folders: { binDir: root + defaultCniFolders.binDir, confDir: root + defaultCniFolders.confDir },
    isSecondary: config.kubernetes === "secondary",
    apiServiceAddress: env["KUBERNETES_SERVICE_HOST"],
    stateDirectory: config.stateDirectory,
    say: (level, name, facts = {}) => report(event(level, name, facts)),
  };
  const ending = new AbortController();
  let agent: Agent | undefined;
  driver.on(["neighbour-up", "neighbour-down", "present-changed", "members-changed"], () => agent?.meshChanged());
  const run = async ({ host }: KernelChanges) => {
    if (host || !(await router.call("GET /v1/ready")).ready) agent?.hostChanged();
  };
  return {
    name: "Kubernetes",
    async begin() {
      agent = await startAgent(options, ending.signal);
    },
    close: () => ending.abort(),
    tasks: [{ everyMs: readyEveryMs, run }],
  };
}

/** Keeps new pods away from a node whose router cannot start. @throws KUBE_CONFIG_INVALID, and as `ApiServer` */
export async function reportLaunchFailure({ message }: Error): Promise<void> {
  await setCondition(cluster(), { status: "True", reason: "WeaveDown", message });
}
