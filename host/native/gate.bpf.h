// What gate.bpf.c and checksum-guard.bpf.c share: the work of an ingress program, and the counted drop.
#pragma once

#include <linux/bpf.h>
#include <linux/if_ether.h>
#include <linux/pkt_cls.h>
#include <stdbool.h>
// These headers need the types from the headers above.
#include <bpf/bpf_endian.h>
#include <bpf/bpf_helpers.h>

#include "drop_counts.h"

// The value of `tc_index` in a frame that has entered one of our bridges. Neither nftables nor iptables can change that
// field.
enum { gateTag = 6783 };

// The loader gives all programs of a network namespace the same map of this name (bpf_loader.cc).
struct {
  __uint(type, BPF_MAP_TYPE_ARRAY);
  __uint(max_entries, 1);
  __type(key, __u32);
  __type(value, struct DropCounts);
} drops SEC(".maps");

// Counts a drop under `reason`, and returns the tc verdict that drops the frame.
static __always_inline int drop(enum DropReason reason) {
  struct DropCounts *counts = bpf_map_lookup_elem(&drops, &(__u32){0});
  if (counts) __sync_fetch_and_add(&counts->frames[reason], 1);
  return TC_ACT_SHOT;
}

// Returns the tc verdict that lets the frame continue, so that other programs' filters still see it.
static __always_inline int pass(void) { return TC_ACT_UNSPEC; }

// Whether an IP, ARP or VLAN frame is addressed to 01:80:c2:00:00:00 to 01:80:c2:00:00:0f. No bridge forwards these
// addresses (IEEE 802.1Q, 8.6.3): the frame would reach the IP stack of the port itself, and bypass all exit programs.
// So only link-layer protocols, such as LLDP, may use them.
static __always_inline bool bypassesBridge(const struct __sk_buff *frame) {
  const struct {
    __be32 high;
    __be16 low;
  } *destination = (void *)(long)frame->data;
  if ((void *)(destination + 1) > (void *)(long)frame->data_end) return true;
  if (destination->high != bpf_htonl(0x0180c200)) return false;
  if (destination->low & bpf_htons(0xfff0)) return false;
  const __be16 protocol = frame->protocol;
  return protocol == bpf_htons(ETH_P_IP) || protocol == bpf_htons(ETH_P_IPV6) || protocol == bpf_htons(ETH_P_ARP) ||
         protocol == bpf_htons(ETH_P_8021Q) || protocol == bpf_htons(ETH_P_8021AD);
}
