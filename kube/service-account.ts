/** A pod's access to its API server: the address from the environment, the rest from files that kubelet keeps fresh. */

import { join } from "node:path";
import { familyOf } from "../base/ip.ts";
import { readText } from "../host/files/text-file.ts";
import type { Access } from "./api-server.ts";
import { kubeError } from "./error.ts";

const directory = "/var/run/secrets/kubernetes.io/serviceaccount";

/**
 * Returns how to reach the API server. `url` or WEAVE_KUBE_SERVER overrides the address that Kubernetes gives the pod.
 * The token is sent over HTTPS only.
 * @throws KUBE_CONFIG_INVALID
 */
export function accessOfPod(environment: Readonly<Record<string, string | undefined>>, url?: string): Access {
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port = "443" } = environment;
  const server =
    url ??
    environment["WEAVE_KUBE_SERVER"] ??
    (host && `https://${familyOf(host) === "IPv6" ? `[${host}]` : host}:${port}`);
  if (!server || !URL.canParse(server))
    throw kubeError(
      "KUBE_CONFIG_INVALID",
      "not running in a Kubernetes pod; set WEAVE_KUBE_SERVER to the API server's address",
    );
  return {
    url: server,
    authority: read("ca.crt"),
    token: () => (server.startsWith("https:") ? read("token") : undefined),
  };
}

/** The pod's namespace. */
export function namespaceOfPod(): string | undefined {
  return read("namespace");
}

function read(name: string): string | undefined {
  return readText(join(directory, name))?.trim();
}
