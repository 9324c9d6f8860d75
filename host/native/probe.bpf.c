// The program of the TAP device for test packets (probe.cc).
#include <linux/bpf.h>
#include <linux/pkt_cls.h>
// These headers need the types from the headers above.
#include <bpf/bpf_endian.h>
#include <bpf/bpf_helpers.h>

// Redirects a frame to the ingress of the interface whose index is in the frame's last four bytes. The IP stack ignores
// these bytes as padding.
SEC("classifier")
int weave_probe(struct __sk_buff *frame) {
  __be32 interface;
  if (bpf_skb_load_bytes(frame, frame->len - sizeof interface, &interface, sizeof interface) != 0) return TC_ACT_OK;
  return bpf_redirect(bpf_ntohl(interface), BPF_F_INGRESS);
}
