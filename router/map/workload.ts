/**
 * Finds the application that a container belongs to. The map gets these two names and no other label. This file does no
 * I/O.
 */
import type { WorkloadView } from "../../api/mesh-map.ts";
import type { Labels } from "../../api/policy-types.ts";
import { composeProject, composeService } from "../../host/runtimes/container-labels.ts";

/** A pod is named `namespace/name`, followed by `@cluster` in flows from another cluster. */
const podName = /^([a-z0-9-]{1,63})\/([a-z0-9.-]{1,253})(?:@.*)?$/;
/**
 * The suffix that Kubernetes gives a pod of a Deployment, CronJob, DaemonSet or StatefulSet. Random suffixes have no
 * vowels (apimachinery, pkg/util/rand). The name is used because a host may not know the labels of other hosts' pods.
 */
const podSuffix = /(?:(?:-[b-df-hj-np-tv-xz24-9]{6,10}|-\d{8,})?-[b-df-hj-np-tv-xz24-9]{5}|-\d+)$/;
/** The end of the name that `docker compose run` gives a container. Compose 1 uses underscores. */
const runSuffix = /[-_]run[-_][0-9a-f]{1,12}$/;

/** Returns undefined for a container that is neither a pod nor part of a Compose project. */
export function workloadOf(name: string, labels: Labels = {}): WorkloadView | undefined {
  const [, namespace, pod] = podName.exec(name) ?? [];
  if (namespace !== undefined && pod !== undefined)
    return { kind: "kubernetes", project: namespace, service: pod.replace(podSuffix, "") || pod };
  const project = labels[composeProject];
  const service = labels[composeService];
  if (!project || !service) return undefined;
  // A one-off container has its service's labels, but is not a replica.
  return { kind: "compose", project, service: runSuffix.test(name) ? `${service} (run)` : service };
}
