/** Which of Kubernetes' tests of networking do not run here, and which fail without a fault of weave. */

/** By a part of the test's name. The first match gives the reason. */
export const notRun: readonly (readonly [name: RegExp, reason: string])[] = [
  [/SCTP/, "needs SCTP in the kernel"],
  [/\[Feature:LoadBalancer\]|\[Provider:/, "needs a cloud provider"],
  [/Internet connection/, "needs the internet"],
  [/\[Disruptive\]/, "needs SSH to nodes, or Kubernetes' own programs in pods"],
  [/\[Alpha\]/, "needs an alpha feature of Kubernetes"],
  [/DNS configMap nameserver/, "tests the configuration of CoreDNS"],
  [/\[Feature:(PerformanceDNS|Networking-Performance)\]/, "measures speed"],
];

/** A test that fails with another message counts as failed. */
export const knownFailures = [
  {
    name: /NodePort and HealthCheckNodePort correctly when ExternalTrafficPolicy changes/,
    message: /expected client IP to be preserved/,
    reason:
      "expects a node to have one address; kube-proxy masquerades the node's own request to its address on the mesh",
  },
] as const;
