/**
 * Why the kernel drops a packet for weave: the values of the metric's label `reason`, and their meanings for users. The
 * datapath process has reasons of its own (datapath/native/counters.h).
 */
export const dropReasons = {
  policy_egress: "a policy on the sender denies it",
  policy_ingress: "a policy on the receiver denies it",
  egress_label: "the sender's allowlist (weave.egress) does not allow it",
  labels_unknown: "the container is cut off until its labels are known",
  spoofed: "a container used a source address or a role that it was not assigned",
  forged_source: "its source address is not valid for that interface or program",
  ip_options: "it has an IPv4 option or an IPv6 extension header that weave does not allow, such as a source route",
  misaddressed:
    "it is not addressed to the container or host that received it, or it is an ICMP error about a packet from another address",
  isolated: "the source and destination are on separate networks",
  not_exposed: "traffic between the mesh and a host or its other networks requires weave expose or a route",
  no_gateway: "no announced route allows it, or a published port or a service has no container",
  private_client:
    "a client of a published port has a private address and needs --masquerade, or has no return route through the interface it arrived on",
  local_only: "its protocol or address must stay on one host or link",
  loop: "it would loop, or send a tunnel through itself",
  own_broadcast: "a container does not receive its own broadcasts and multicast; this is normal",
  storm: "its sender exceeded the rate limit for broadcasts and multicast",
  dns_limited: "a container exceeded the rate limit for DNS queries",
  flood: "unknown senders are flooding weave's ports",
  stranger: "no fast path has been negotiated with the sending host",
  unconsented: "no fast path has been negotiated with the receiving host",
  lan_standby: "the LAN port is not the active one",
  lan_full: "the LAN has too many devices",
  rules_missing: "weave's rules had not been installed yet, or another program had removed them",
  checksum_offload: "its offloaded checksum would overwrite a header",
  tap_queue: "containers sent packets faster than the datapath process could read them",
} as const;

export type DropReason = keyof typeof dropReasons;
