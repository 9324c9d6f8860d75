// The steering of datapath/kernel/fast-path-rules.ts as a tc eBPF program at the TAP device's egress, to compare the two (decision 0056).
// It is not part of the product. steering-loader.c loads it.
#include <linux/bpf.h>
#include <linux/if_ether.h>
#include <linux/in.h>
#include <linux/ipv6.h>
#include <linux/pkt_cls.h>

#include <bpf/bpf_endian.h>
#include <bpf/bpf_helpers.h>

#define FLIP_ETHER_TYPE 0x88b6
#define LAN_MARK 0x40
#define NEIGHBOR_ADVERTISEMENT 136
#define LIVE_NS 60000000000ULL

struct destination {
  __u32 peer;
  __u32 device;
};

struct {
  __uint(type, BPF_MAP_TYPE_HASH);
  __uint(max_entries, 65536);
  __uint(key_size, ETH_ALEN);
  __type(value, struct destination);
} macs SEC(".maps");

struct liveness {
  __u64 until_ns;
  __u64 packets;
  __u64 bytes;
};

// By peer.
struct {
  __uint(type, BPF_MAP_TYPE_HASH);
  __uint(max_entries, 16384);
  __type(key, __u32);
  __type(value, struct liveness);
} live SEC(".maps");

// The last byte of the source MAC is 1 to add or renew a peer, and 2 to remove it.
static void flip(struct __sk_buff *frame, __u8 command) {
  __u32 peer;
  if (bpf_get_socket_uid(frame) != 0 || bpf_skb_load_bytes(frame, ETH_HLEN, &peer, sizeof peer) != 0) return;
  if (command == 2) bpf_map_delete_elem(&live, &peer);
  if (command != 1) return;
  const struct liveness renewed = {.until_ns = bpf_ktime_get_coarse_ns() + LIVE_NS};
  struct liveness *known = bpf_map_lookup_elem(&live, &peer);
  if (known)
    known->until_ns = renewed.until_ns;
  else
    bpf_map_update_elem(&live, &peer, &renewed, BPF_NOEXIST);
}

// Unlike nftables, this does not look behind extension headers.
static int is_neighbor_advertisement(const struct ethhdr *ethernet, const void *end) {
  const struct ipv6hdr *ip = (const void *)(ethernet + 1);
  const __u8 *type = (const void *)(ip + 1);
  return ethernet->h_proto == bpf_htons(ETH_P_IPV6) && (const void *)(type + 1) <= end && ip->nexthdr == IPPROTO_ICMPV6 &&
         *type == NEIGHBOR_ADVERTISEMENT;
}

SEC("tc")
int steer(struct __sk_buff *frame) {
  const struct ethhdr *ethernet = (const void *)(long)frame->data;
  const void *end = (const void *)(long)frame->data_end;
  if ((const void *)(ethernet + 1) > end) return TC_ACT_OK;
  if (ethernet->h_proto == bpf_htons(FLIP_ETHER_TYPE)) {
    flip(frame, ethernet->h_source[ETH_ALEN - 1]);
    return TC_ACT_SHOT;
  }
  if (ethernet->h_proto == bpf_htons(ETH_P_ARP) || is_neighbor_advertisement(ethernet, end) || frame->mark & LAN_MARK)
    return TC_ACT_OK;
  const struct destination *to = bpf_map_lookup_elem(&macs, ethernet->h_dest);
  if (!to) return TC_ACT_OK;
  struct liveness *peer = bpf_map_lookup_elem(&live, &to->peer);
  if (!peer || peer->until_ns < bpf_ktime_get_coarse_ns()) return TC_ACT_OK;
  __sync_fetch_and_add(&peer->packets, 1);
  __sync_fetch_and_add(&peer->bytes, frame->len);
  frame->mark = 0;
  return bpf_redirect(to->device, 0);
}
