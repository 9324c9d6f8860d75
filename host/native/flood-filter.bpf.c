// The flood filter as an XDP program for an underlay interface (datapath/flood-filter/flood-filter-xdp.ts). It filters
// common packets as the nftables rules in datapath/flood-filter/flood-filter-rules.ts do. It leaves packets with VLAN
// tags, IP options or extension headers, and fragments, to those rules.
#include <linux/bpf.h>
#include <linux/if_ether.h>
#include <linux/in.h>
#include <linux/ip.h>
#include <linux/ipv6.h>
// These headers need the types from the headers above.
#include <bpf/bpf_endian.h>
#include <bpf/bpf_helpers.h>

// An IPv6 address, or an IPv4 address in its IPv4-mapped form (::ffff:a.b.c.d).
struct address {
  __u32 words[4];
};

// The first bytes of a TCP segment or a UDP datagram.
struct transport {
  __be16 sourcePort, port;
  __u8 unused[8];
  union {
    __be32 session;
    struct {
      __u8 offset, tcpFlags;
    };
  };
};

struct budget {
  __u64 intervalNs, burstNs;
};

struct settings {
  struct budget udp, tcp;
  __u32 controlPort, vxlanPort;
};

enum { tcpSyn = 0x02, fragmentBits = 0x3fff, sourceGroups = 256 };
// Indexes into the map `spentUntil`. TCP has separate rate limits for each value of the source address's last byte.
enum { udpBudget, synBudgets, segmentBudgets = synBudgets + sourceGroups, budgets = segmentBudgets + sourceGroups };

#define SET(name, Key)                    \
  struct {                                \
    __uint(type, BPF_MAP_TYPE_HASH);      \
    __uint(map_flags, BPF_F_NO_PREALLOC); \
    __uint(max_entries, 16384);           \
    __type(key, Key);                     \
    __type(value, __u8);                  \
  } name SEC(".maps")

#define ARRAY(name, Value, length)    \
  struct {                            \
    __uint(type, BPF_MAP_TYPE_ARRAY); \
    __uint(max_entries, length);      \
    __type(key, __u32);               \
    __type(value, Value);             \
  } name SEC(".maps")

SET(sessions, __be32);
SET(peers, struct address);
SET(own, struct address);
ARRAY(settings, struct settings, 1);
ARRAY(spentUntil, __u64, budgets);
ARRAY(dropped, __u64, 1);

// Rate-limits a packet with the generic cell rate algorithm (GCRA), and returns the XDP verdict. There is no lock,
// because a race between processors only lets an additional packet pass.
static __always_inline int spend(__u32 index, const struct budget *budget) {
  __u64 *until = bpf_map_lookup_elem(&spentUntil, &index);
  if (!until) return XDP_PASS;
  const __u64 now = bpf_ktime_get_ns();
  const __u64 from = *until > now ? *until : now;
  if (from - now <= budget->burstNs) {
    *until = from + budget->intervalNs;
    return XDP_PASS;
  }
  __u64 *count = bpf_map_lookup_elem(&dropped, &(__u32){0});
  if (count) __sync_fetch_and_add(count, 1);
  return XDP_DROP;
}

SEC("xdp")
int weave_flood(struct xdp_md *context) {
  const void *end = (void *)(long)context->data_end;
  const struct ethhdr *ethernet = (void *)(long)context->data;
  const struct iphdr *ip = (void *)(ethernet + 1);
  const struct ipv6hdr *ip6 = (void *)(ethernet + 1);
  const struct transport *transport;
  struct address from, to;
  __u8 protocol;
  if ((void *)(ip + 1) > end) return XDP_PASS;
  if (ethernet->h_proto == bpf_htons(ETH_P_IP) && ip->ihl == 5 && !(ip->frag_off & bpf_htons(fragmentBits))) {
    from = (struct address){{0, 0, bpf_htonl(0xffff), ip->saddr}};
    to = (struct address){{0, 0, bpf_htonl(0xffff), ip->daddr}};
    protocol = ip->protocol;
    transport = (void *)(ip + 1);
  } else if (ethernet->h_proto == bpf_htons(ETH_P_IPV6) && (void *)(ip6 + 1) <= end) {
    __builtin_memcpy(&from, &ip6->saddr, sizeof from);
    __builtin_memcpy(&to, &ip6->daddr, sizeof to);
    protocol = ip6->nexthdr;
    transport = (void *)(ip6 + 1);
  } else {
    return XDP_PASS;
  }
  const struct settings *given = bpf_map_lookup_elem(&settings, &(__u32){0});
  if (!given || (void *)(transport + 1) > end) return XDP_PASS;

  const __u32 port = bpf_ntohs(transport->port);
  const int isSleeve = protocol == IPPROTO_UDP && port == given->controlPort;
  const int isVxlan = protocol == IPPROTO_UDP && port == given->vxlanPort && port != 0;
  const int isControl = protocol == IPPROTO_TCP && port == given->controlPort;
  if (!isSleeve && !isVxlan && !isControl) return XDP_PASS;
  const __be32 session = transport->session;
  if (isSleeve ? bpf_map_lookup_elem(&sessions, &session) : bpf_map_lookup_elem(&peers, &from)) return XDP_PASS;
  if (!bpf_map_lookup_elem(&own, &to)) return XDP_PASS;
  if (!isControl) return spend(udpBudget, &given->udp);
  const __u32 group = bpf_ntohl(from.words[3]) % sourceGroups;
  return spend((transport->tcpFlags & tcpSyn ? synBudgets : segmentBudgets) + group, &given->tcp);
}
