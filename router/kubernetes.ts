/** Runs the Kubernetes agent in this process (decision 0102). Only a router with `--kubernetes` loads this file. */
import { hostname } from "node:os";
import { defaultCniFolders } from "../api/defaults.ts";
import { formatCidr } from "../base/address.ts";
import { event } from "../base/machine.ts";
import type { Feature, FeatureContext } from "../features/feature.ts";
import { type Agent, type AgentOptions, startAgent } from "../kube/agent.ts";
import { ApiServer } from "../kube/api-server.ts";
import { accessOfPod } from "../kube/service-account.ts";
import { formatToken } from "../mesh/members/invitation.ts";
import type { RouterConfig } from "./config/config.ts";
import { readToken } from "./config/settings.ts";
import type { Drive } from "./drive.ts";
import type { Servers } from "./servers.ts";

const { env } = process;

/** Changes nothing. @throws KUBE_CONFIG_INVALID if the environment names no API server */
export function assertInPod(): void {
  accessOfPod(env);
}

/** @throws KUBE_CONFIG_INVALID */
export function kubernetesFeature(
  config: RouterConfig,
  driver: Drive<unknown>,
  router: Pick<Servers, "call" | "onNotReady">,
  { kernel, members, event: report }: Pick<FeatureContext, "kernel" | "members" | "event">,
): Feature {
  const root = env["WEAVE_CNI_ROOT"] ?? "";
  const options: AgentOptions = {
    server: new ApiServer(accessOfPod(env)),
    node: env["NODE_NAME"] ?? hostname(),
    router,
    folders: { binDir: root + defaultCniFolders.binDir, confDir: root + defaultCniFolders.confDir },
    isSecondary: config.kubernetes === "secondary",
    offeredDomain: config.offeredDomain,
    apiServiceAddress: env["KUBERNETES_SERVICE_HOST"],
    membership: {
      recoveryKey: () => members().recoveryKey,
      invitedRange: config.join?.range && formatCidr(config.join.range),
      hasNewToken() {
        const text = config.joinSetting && readToken(config.joinSetting)?.trim();
        return Boolean(text) && text !== (config.join && formatToken(config.join));
      },
    },
    stateDirectory: config.stateDirectory,
    say: (level, name, facts = {}) => report(event(level, name, facts)),
  };
  const ending = new AbortController();
  let agent: Agent | undefined;
  driver.on(["neighbour-up", "neighbour-down", "present-changed", "members-changed"], () => agent?.meshChanged());
  // A packet thread that hangs sends no event, but kubelet's probe finds it. The agent then checks until it recovers.
  router.onNotReady(() => agent?.hostChanged());
  return {
    name: "Kubernetes",
    async begin() {
      agent = await startAgent(options, ending.signal);
      kernel.watch(({ host }) => {
        if (host) agent?.hostChanged();
      });
    },
    close: () => ending.abort(),
  };
}
