// The two programs of host/testing/bpf-bench.py, which run before and after the program under test.
#include <linux/bpf.h>
#include <linux/pkt_cls.h>
// This needs the types of the headers above.
#include <bpf/bpf_helpers.h>

struct state {
  __u32 mark, tag, hasPassed;
};

struct {
  __uint(type, BPF_MAP_TYPE_ARRAY);
  __uint(max_entries, 1);
  __type(key, __u32);
  __type(value, struct state);
} state SEC(".maps");

SEC("classifier")
int prepare(struct __sk_buff *frame) {
  const struct state *wanted = bpf_map_lookup_elem(&state, &(__u32){0});
  if (!wanted) return TC_ACT_SHOT;
  frame->mark = wanted->mark;
  frame->tc_index = wanted->tag;
  return TC_ACT_UNSPEC;
}

SEC("classifier")
int observe(struct __sk_buff *frame) {
  struct state *found = bpf_map_lookup_elem(&state, &(__u32){0});
  if (found) *found = (struct state){frame->mark, frame->tc_index, 1};
  return TC_ACT_SHOT;
}
