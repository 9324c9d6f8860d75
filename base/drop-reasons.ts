/**
 * Why the kernel drops a packet for weave: the values of the metric's label `reason`, and their meanings for users. The
 * datapath process has reasons of its own (datapath/native/counters.h).
 */
export const dropReasons = {
  policy_egress: "a policy of the sender forbids it",
  policy_ingress: "a policy of the receiver forbids it",
  egress_label: "an allowlist of the sender (weave.egress) does not allow it",
  labels_unknown: "the container is cut off until its labels are known",
  spoofed: "a container used a source address or a role that it was not given",
  forged_source: "its source address cannot come from that interface or that program",
  ip_options: "it has an IPv4 option or an IPv6 extension header that weave does not allow, such as a source route",
  misaddressed:
    "it is not for the container or the host that it reached, or is an ICMP error about a packet from another address",
  isolated: "networks are separate",
  not_exposed: "only weave expose and routes connect the mesh with a host and its other networks",
  no_gateway: "no announced route allows it, or a published port or a service has no container",
  private_client:
    "a client of a published port has a private address and needs --masquerade, or has no return route by its interface",
  local_only: "its protocol or address must stay on one host or link",
  loop: "it would circle, or carry a tunnel inside itself",
  own_broadcast: "a container does not get its own broadcasts and multicast back; this is normal",
  storm: "its sender exceeded the rate limit for broadcasts and multicast",
  dns_limited: "a container exceeded the rate limit for DNS queries",
  flood: "strangers flood weave's ports",
  stranger: "no fast path is agreed with the sending host",
  unconsented: "no fast path is agreed with the receiving host",
  lan_standby: "the LAN port is not the active one",
  lan_full: "the LAN has too many devices",
  rules_missing: "weave's rules were not written yet, or another program had removed them",
  checksum_offload: "its offloaded checksum would overwrite a header",
  tap_queue: "containers sent faster than the datapath process read",
} as const;

export type DropReason = keyof typeof dropReasons;
