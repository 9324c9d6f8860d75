/**
 * Runs the Kubernetes agent: in the router's process (decision 0102), or alone on a machine that has its own router
 * (decision 0187). Only a launch with `--kubernetes` loads this file.
 */
import { hostname } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { WeaveClient } from "../api/client.ts";
import { agentProbePort, defaultCniDirectories } from "../api/defaults.ts";
import { formatCidr } from "../base/address.ts";
import { type EventOutput, event } from "../base/machine.ts";
import type { Feature, FeatureContext } from "../features/feature.ts";
import { type Agent, type AgentOptions, startAgent } from "../kube/agent.ts";
import { ApiServer } from "../kube/api-server.ts";
import { AgentBesideHost, checkEveryMs } from "../kube/beside-host.ts";
import { serveProbes } from "../kube/probes.ts";
import { whyNoPackets } from "../kube/readiness.ts";
import { accessOfPod } from "../kube/service-account.ts";
import { foundingCluster } from "../mesh/members/clusters.ts";
import { formatToken, parseToken } from "../mesh/members/invitation.ts";
import type { RouterConfig } from "./config/config.ts";
import { readToken } from "./config/settings.ts";
import type { Drive } from "./drive.ts";

type Router = Pick<WeaveClient, "call">;

const { env } = process;

/** Checks that the process runs in a pod. @throws KUBE_CONFIG_INVALID if the environment names no API server */
export function assertInPod(): void {
  accessOfPod(env);
}

/** Returns the feature that runs the agent in the router's process. @throws KUBE_CONFIG_INVALID */
export function kubernetesFeature(
  config: RouterConfig,
  driver: Drive<unknown>,
  router: Router,
  { kernel, barrier, members, event: report }: Pick<FeatureContext, "kernel" | "barrier" | "members" | "event">,
): Feature {
  const options: AgentOptions = {
    ...agentOptions(config, router, report),
    membership: {
      recoveryKey: () => members().recoveryKey,
      invitedRange: config.join?.range && formatCidr(config.join.range),
      hasNewToken() {
        const text = currentToken(config);
        return text !== "" && text !== (config.join && formatToken(config.join));
      },
    },
  };
  const ending = new AbortController();
  let agent: Agent | undefined;
  driver.on(["neighbour-up", "neighbour-down", "present-changed", "members-changed"], () => agent?.meshChanged());
  return {
    name: "Kubernetes",
    async begin() {
      const probes = { ready: () => whyNoPackets(router, agent), live: () => router.call("GET /v1/status") };
      await serveProbes(agentProbePort, probes, ending.signal);
      agent = await startAgent(options, ending.signal);
      for (const activity of agent.activities) barrier.track(activity);
      kernel.watch(({ host }) => {
        if (host) agent?.hostChanged();
      });
    },
    close: () => ending.abort(),
  };
}

/**
 * Runs only the agent, beside the host's own router, until SIGTERM or SIGINT. It changes no file of that router.
 * @throws KUBE_CONFIG_INVALID
 */
export async function runAgentBesideHost(config: RouterConfig, report: (event: EventOutput) => void): Promise<never> {
  const options = agentOptions(config, new WeaveClient(), report);
  const agent = new AgentBesideHost(options, () => {
    const token = parseToken(currentToken(config));
    // If the cluster founded its mesh, its token contains no cluster name.
    return { fingerprint: token?.recoveryKey, cluster: token && (token.cluster ?? foundingCluster) };
  });
  // The first process of a container ignores the signals for which it has no handler.
  for (const signal of ["SIGTERM", "SIGINT"] as const) process.once(signal, () => process.exit(0));
  // The liveness probe always succeeds, because a restart of this process would not help a router that is down.
  await serveProbes(agentProbePort, { ready: () => agent.ready(), live: async () => {} }, new AbortController().signal);
  report(event("info", "beside-host", { reason: "this machine has its own router, so the pod runs only the agent" }));
  for (; ; await sleep(checkEveryMs)) await agent.check();
}

function agentOptions(config: RouterConfig, router: Router, report: (event: EventOutput) => void): AgentOptions {
  const root = env["WEAVE_CNI_ROOT"] ?? "";
  return {
    server: new ApiServer(accessOfPod(env)),
    node: env["NODE_NAME"] ?? hostname(),
    router,
    directories: { binDir: root + defaultCniDirectories.binDir, confDir: root + defaultCniDirectories.confDir },
    isSecondary: config.kubernetes === "secondary",
    offeredDomain: config.offeredDomain,
    apiServiceAddress: env["KUBERNETES_SERVICE_HOST"],
    stateDirectory: config.stateDirectory,
    say: (level, name, facts = {}) => report(event(level, name, facts)),
  };
}

/** Returns the routers' token from the file that kubelet keeps up to date, or "" if there is no token. */
function currentToken({ joinSetting }: RouterConfig): string {
  return (joinSetting && readToken(joinSetting)?.trim()) ?? "";
}
