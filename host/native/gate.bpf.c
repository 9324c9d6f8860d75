// The gate (host/gate.ts, decision 0117). An *ingress program* tags each frame that enters one of our bridges, the rules mark the
// frames that they have accepted, and an *exit* drops a tagged frame without the mark.
//
// Nothing here may read the kernel's own structures: on a kernel without BTF, libbpf would refuse the whole file.
#include "gate.bpf.h"

// `acceptedMark` of host/bridge.ts.
enum { acceptedMark = 0x20 };

// A frame that passes loses its tag and its mark, so that they cannot open a later exit or change a route.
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

// For devices that also carry the frames of other programs, which have no tag.
SEC("classifier")
int weave_exit(struct __sk_buff *frame) {
  if (frame->tc_index != gateTag) return pass();
  return passIfAccepted(frame);
}

// For the ports of containers. It also drops an unmarked frame that has passed no ingress program.
SEC("classifier")
int weave_strict_exit(struct __sk_buff *frame) { return passIfAccepted(frame); }
