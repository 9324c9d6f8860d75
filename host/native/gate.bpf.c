// The gate (host/filter/gate.ts, decision 0117). An *ingress program* tags each frame that enters one of our bridges, the
// rules mark the frames that they have accepted, and an *exit program* at tc egress drops a tagged frame without the
// mark.
//
// Nothing here may read the kernel's own structures: on a kernel without BTF, libbpf would refuse the whole file.
#include "gate.bpf.h"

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

// The exit program for containers' ports. It drops every unmarked frame, even if no ingress program has tagged it.
SEC("classifier")
int weave_strict_exit(struct __sk_buff *frame) { return passIfAccepted(frame); }
