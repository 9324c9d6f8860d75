// steering-loader OBJECT TAP VXLAN MAC PEER: attaches steering.bpf.c to the TAP device by tcx (Linux 6.6), with one remote MAC
// behind a peer that is live. The program stays until the device is removed.
#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <net/if.h>
#include <netinet/ether.h>
#include <stdio.h>
#include <stdlib.h>

// BPF_TCX_EGRESS, which the headers of Debian 12 lack.
enum { tcx_egress = 47 };

int main(int count, char **words) {
  if (count != 6) return 2;
  struct bpf_object *object = bpf_object__open(words[1]);
  if (!object || bpf_object__load(object) != 0) return 1;
  const __u32 peer = strtoul(words[5], NULL, 10);
  const __u32 destination[] = {peer, if_nametoindex(words[3])};
  const __u64 liveness[] = {~0ULL, 0, 0};
  const int program = bpf_program__fd(bpf_object__find_program_by_name(object, "steer"));
  if (bpf_map_update_elem(bpf_object__find_map_fd_by_name(object, "macs"), ether_aton(words[4]), destination, BPF_ANY) ||
      bpf_map_update_elem(bpf_object__find_map_fd_by_name(object, "live"), &peer, liveness, BPF_ANY) ||
      bpf_prog_attach(program, if_nametoindex(words[2]), tcx_egress, 0)) {
    perror("cannot attach the eBPF steering");
    return 1;
  }
}
