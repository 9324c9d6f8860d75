// Drops frames whose offloaded checksum would overwrite bytes that rules read
// (docs/design/kernel.md#the-checksum-guard).
//
// A sender may leave a checksum to the network card, and names the offset at which to write it (`CHECKSUM_PARTIAL`). A
// packet socket or a virtual machine can name any offset, and can pad the frame so that the checksum has any value. The
// write happens after all rules, so it could change an address or a port. nftables cannot see the offset. This program
// reads it from the kernel's `sk_buff`, at the ingress of a container's port. There it also does the work of the gate's
// ingress program (gate.bpf.c).
//
// It is an object of its own because it needs the kernel's BTF. Without BTF the gate's programs still load.
#include "gate.bpf.h"
// These headers need the types from the header above.
#include <bpf/bpf_core_read.h>
#include <linux/in.h>
#include <linux/ip.h>
#include <linux/ipv6.h>

// The kernel lets only programs with a GPL-compatible licence read its memory.
char licence[] SEC("license") = "Dual BSD/GPL";

// The members that this program reads, in the kernel's order. libbpf relocates their offsets to the running kernel
// (CO-RE).
struct sk_buff {
  __u8 ip_summed : 2;
  // `csum_start` and `mac_header` count bytes from the start of the buffer, and `csum_offset` from `csum_start`.
  __u16 csum_start, csum_offset, mac_header;
} __attribute__((preserve_access_index));

#define LAYOUT(member, fact) __builtin_preserve_field_info(((struct sk_buff *)0)->member, fact)
#define OFFSET_OF(member) LAYOUT(member, BPF_FIELD_BYTE_OFFSET)

enum { checksumPartial = 3, fragmentBits = 0x3fff, extensionHeadersMax = 4 };
// How many leading bytes of a transport header the rules read: for TCP all before the checksum, otherwise the ports.
enum { tcpBytesRead = 16, portBytes = 4 };
// A value larger than any checksum offset. It means that the frame may not have an offloaded checksum at all.
enum { nowhere = 1 << 30 };

// Whether the frame's linear data includes all bytes before `end`. The kernel keeps an offloaded checksum in the linear
// data. So if a header is not completely in there, the checksum cannot lie after that header.
static __always_inline bool hasBytesBefore(const struct __sk_buff *frame, const void *end) {
  return end <= (void *)(long)frame->data_end;
}

// Returns the first offset in the frame that no rule reads, for a transport header at `offset`.
static __always_inline int behindTransport(__u8 protocol, int offset) {
  if (protocol == IPPROTO_TCP) return offset + tcpBytesRead;
  if (protocol == IPPROTO_UDP || protocol == IPPROTO_SCTP) return offset + portBytes;
  // A tunnel may offload the checksum of its inner packet, so these protocols are allowed too.
  if (protocol == IPPROTO_GRE || protocol == IPPROTO_IPIP || protocol == IPPROTO_IPV6) return offset + portBytes;
  return nowhere;
}

static __always_inline int behindIpv4(const struct __sk_buff *frame) {
  const struct iphdr *ip = (void *)(long)frame->data + ETH_HLEN;
  if (!hasBytesBefore(frame, ip + 1)) return nowhere;
  // A legitimate fragment never has an offloaded checksum.
  if (ip->frag_off & bpf_htons(fragmentBits)) return nowhere;
  if (ip->ihl < 5) return nowhere;
  return behindTransport(ip->protocol, ETH_HLEN + ip->ihl * 4);
}

static __always_inline int behindIpv6(const struct __sk_buff *frame) {
  const void *start = (void *)(long)frame->data;
  const struct ipv6hdr *ip = start + ETH_HLEN;
  if (!hasBytesBefore(frame, ip + 1)) return nowhere;
  __u8 protocol = ip->nexthdr;
  int offset = ETH_HLEN + sizeof(struct ipv6hdr);
#pragma unroll
  for (int skipped = 0; skipped < extensionHeadersMax; skipped++) {
    if (protocol != IPPROTO_HOPOPTS && protocol != IPPROTO_ROUTING && protocol != IPPROTO_DSTOPTS) break;
    const struct ipv6_opt_hdr *extension = start + offset;
    if (!hasBytesBefore(frame, extension + 1)) return nowhere;
    protocol = extension->nexthdr;
    offset += (extension->hdrlen + 1) * 8;
  }
  return behindTransport(protocol, offset);
}

// Returns the first offset in the frame at which a checksum may be written, or `nowhere`.
static __always_inline int behindHeaders(const struct __sk_buff *frame) {
  if (frame->protocol == bpf_htons(ETH_P_IP)) return behindIpv4(frame);
  if (frame->protocol == bpf_htons(ETH_P_IPV6)) return behindIpv6(frame);
  return nowhere;
}

static __always_inline bool hasHarmlessChecksum(struct __sk_buff *frame) {
  // The verifier shows a program only `__sk_buff`, but `frame` is the address of the kernel's `sk_buff`. Each call of a
  // helper costs time, so a single call copies the aligned words from the first member to the last: about 56 bytes. If
  // they did not fit in `copy`, the verifier would refuse the program.
  union {
    __u64 firstWord;
    __u16 shorts[64];
  } copy;
  const __u64 from = OFFSET_OF(ip_summed) & ~7, to = (OFFSET_OF(mac_header) | 7) + 1;
  if (bpf_probe_read_kernel(&copy, to - from, (void *)frame + from) != 0) return false;

  // Extracts the bit field as `BPF_CORE_READ_BITFIELD` does, on a little-endian machine.
  const __u64 bits = copy.firstWord >> (OFFSET_OF(ip_summed) - from) * 8;
  const __u64 state = bits << LAYOUT(ip_summed, BPF_FIELD_LSHIFT_U64) >> LAYOUT(ip_summed, BPF_FIELD_RSHIFT_U64);
  if (state != checksumPartial) return true;

  const int start = copy.shorts[(OFFSET_OF(csum_start) - from) / 2];
  const int offset = copy.shorts[(OFFSET_OF(csum_offset) - from) / 2];
  const int frameStart = copy.shorts[(OFFSET_OF(mac_header) - from) / 2];
  return start + offset - frameStart >= behindHeaders(frame);
}

SEC("classifier")
int weave_checksum(struct __sk_buff *frame) {
  frame->tc_index = gateTag;
  if (bypassesBridge(frame)) return drop(dropLocalOnly);
  if (!hasHarmlessChecksum(frame)) return drop(dropChecksumOffload);
  return pass();
}
