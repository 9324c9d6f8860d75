// Asks the scheduler for short time slices. Since Linux 6.12 a thread with a shorter slice preempts others when it wakes up,
// and its share of the processor stays the same. Older kernels ignore the request.
#pragma once
#include <sched.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cstdint>

namespace weave {

// Requests a short time slice for the calling thread and the threads that it starts afterwards. It keeps the nice
// value, and does nothing if the scheduling policy is not the default.
inline void requestShortSlice() {
  // The kernel's `sched_attr`, which the C library declares only since 2.41.
  struct {
    uint32_t size, policy;
    uint64_t flags;
    int32_t nice;
    uint32_t priority;
    uint64_t runtimeNs, deadlineNs, periodNs;
  } attributes = {};
  if (syscall(SYS_sched_getattr, 0, &attributes, sizeof attributes, 0) < 0 || attributes.policy != SCHED_OTHER) return;
  // 100 microseconds are the shortest slice that the kernel grants.
  attributes.runtimeNs = 100'000;
  syscall(SYS_sched_setattr, 0, &attributes, 0);
}

}  // namespace weave
