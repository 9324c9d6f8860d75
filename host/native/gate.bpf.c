// The gate (host/filter/gate.ts, decision 0117). An *ingress program* tags each frame that enters one of our bridges, the
// rules mark the frames that they have accepted, and an *exit program* at tc egress drops a tagged frame without the
// mark.
//
// Nothing here may read the kernel's own structures: on a kernel without BTF, libbpf would refuse the whole file.
#include "gate.bpf.h"
// These headers need the types from the header above.
#include <linux/in.h>
#include <linux/ip.h>
#include <linux/ipv6.h>

// The packet mark of a frame that all rules have accepted. It must equal `acceptedMark` in host/devices/bridge.ts.
enum { acceptedMark = 0x20 };

// Drops a frame without `acceptedMark`. A frame that passes loses its tag and its mark, so that they can neither get it
// past a later exit program nor affect routing.
static __always_inline int passIfAccepted(struct __sk_buff *frame) {
  if (!(frame->mark & acceptedMark)) return drop(dropRulesMissing);
  frame->mark &= ~acceptedMark;
  frame->tc_index = 0;
  return pass();
}

SEC("classifier")
int weave_ingress(struct __sk_buff *frame) {
  frame->tc_index = gateTag;
  if (bypassesBridge(frame)) return drop(dropLocalOnly);
  return pass();
}

// The exit program for devices that also carry other programs' frames. Those frames have no tag, and always pass.
SEC("classifier")
int weave_exit(struct __sk_buff *frame) {
  if (frame->tc_index != gateTag) return pass();
  return passIfAccepted(frame);
}

enum { tcpFlagsOffset = 13, resetFlag = 0x04 };

// Returns the frame's byte at this offset from the IP header, or 0 if the frame is shorter.
static __always_inline __u8 packetByte(const struct __sk_buff *frame, int offset) {
  __u8 byte = 0;
  bpf_skb_load_bytes(frame, ETH_HLEN + offset, &byte, 1);
  return byte;
}

static __always_inline bool isReset(const struct __sk_buff *frame, int protocolOffset, int headerBytes) {
  if (packetByte(frame, protocolOffset) != IPPROTO_TCP) return false;
  return packetByte(frame, headerBytes + tcpFlagsOffset) & resetFlag;
}

// Whether the frame is a TCP reset that this host has created. When a rule rejects a segment that has passed
// br_netfilter, the kernel sends the reset straight to the sender's port, so no rule can mark it. That reset has neither
// IP options nor extension headers. A container's or another host's frame always has an ingress interface.
static __always_inline bool isHostsReset(const struct __sk_buff *frame) {
  if (frame->ingress_ifindex != 0) return false;
  if (frame->protocol == bpf_htons(ETH_P_IP))
    return isReset(frame, __builtin_offsetof(struct iphdr, protocol), sizeof(struct iphdr));
  if (frame->protocol == bpf_htons(ETH_P_IPV6))
    return isReset(frame, __builtin_offsetof(struct ipv6hdr, nexthdr), sizeof(struct ipv6hdr));
  return false;
}

// The exit program for containers' ports. It drops every unmarked frame, even if no ingress program has tagged it,
// except for the host's own TCP resets.
SEC("classifier")
int weave_strict_exit(struct __sk_buff *frame) {
  if (!(frame->mark & acceptedMark) && isHostsReset(frame)) return pass();
  return passIfAccepted(frame);
}
