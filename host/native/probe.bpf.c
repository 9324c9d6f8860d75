// The program of the TAP device for test packets (probe.cc).
#include <linux/bpf.h>
#include <linux/pkt_cls.h>
// These need the types of the headers above.
#include <bpf/bpf_endian.h>
#include <bpf/bpf_helpers.h>

// Moves a frame to the ingress of the interface whose index is in its last four bytes. IP takes these bytes for padding.
SEC("classifier")
int weave_probe(struct __sk_buff *frame) {
  __be32 interface;
  if (bpf_skb_load_bytes(frame, frame->len - sizeof interface, &interface, sizeof interface) != 0) return TC_ACT_OK;
  return bpf_redirect(bpf_ntohl(interface), BPF_F_INGRESS);
}
