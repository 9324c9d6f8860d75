/** Counts the frames that the gate's programs drop, by reason, in one BPF map for each network namespace. */
#pragma once

#include <linux/pkt_cls.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <cstdio>
#include <cstring>

#include "bpf_assembler.h"

namespace weave {

enum class Drop { localOnly, rulesMissing, checksumOffload, end };
using DropCounts = std::array<uint64_t, static_cast<size_t>(Drop::end)>;

inline int bpf(int command, bpf_attr &request) { return syscall(SYS_bpf, command, &request, sizeof request); }

/** Containers keep the programs of an earlier router, and those keep their map. So it is found by a name that has the namespace's inode. */
inline int openDropMap() {
  struct stat netns {};
  stat("/proc/self/ns/net", &netns);
  bpf_attr creation{};
  snprintf(creation.map_name, sizeof creation.map_name, "weave_%x", static_cast<unsigned>(netns.st_ino));
  for (bpf_attr next{}; bpf(BPF_MAP_GET_NEXT_ID, next) == 0; next.start_id = next.next_id) {
    bpf_attr byId{}, question{};
    bpf_map_info about{};
    byId.map_id = next.next_id;
    const int map = bpf(BPF_MAP_GET_FD_BY_ID, byId);
    question.info = {static_cast<uint32_t>(map), sizeof about, reinterpret_cast<uintptr_t>(&about)};
    bpf(BPF_OBJ_GET_INFO_BY_FD, question);
    if (strcmp(about.name, creation.map_name) == 0 && about.value_size == sizeof(DropCounts)) return map;
    close(map);
  }
  creation.map_type = BPF_MAP_TYPE_ARRAY;
  creation.key_size = sizeof(uint32_t);
  creation.value_size = sizeof(DropCounts);
  creation.max_entries = 1;
  return bpf(BPF_MAP_CREATE, creation);
}

inline int dropMap() {
  static const int map = openDropMap();
  return map;
}

inline DropCounts readDropCounts() {
  const uint32_t key = 0;
  DropCounts counts{};
  bpf_attr request{};
  request.map_fd = dropMap();
  request.key = reinterpret_cast<uintptr_t>(&key);
  request.value = reinterpret_cast<uintptr_t>(counts.data());
  bpf(BPF_MAP_LOOKUP_ELEM, request);
  return counts;
}

/** Ends the program: counts the frame, and drops it. */
inline void addDrop(BpfAssembler &to, Drop reason) {
  // One instruction in two parts, which loads the address of the counter.
  to.put(BPF_LD | BPF_DW | BPF_IMM, BPF_REG_1, BPF_PSEUDO_MAP_VALUE, 0, dropMap());
  to.put(0, 0, 0, 0, static_cast<int32_t>(reason) * sizeof(uint64_t));
  to.withValue(BPF_MOV, BPF_REG_2, 1);
  to.put(BPF_STX | BPF_XADD | BPF_DW, BPF_REG_1, BPF_REG_2, 0, BPF_ADD);
  to.exit(TC_ACT_SHOT);
}

}  // namespace weave
