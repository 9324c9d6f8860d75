#include "sandbox.h"

#include <grp.h>
#include <linux/audit.h>
#include <linux/capability.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <netinet/in.h>
#include <sched.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cstddef>
#include <cstdio>
#include <vector>

#include "descriptors.h"

namespace weave {
namespace {

// The user id and group id of this process. No other process should have it, because a process of the same user could
// kill this one. systemd and Debian assign no id from 65520 to 65533 (systemd's UIDS-GIDS), and the id still exists in
// a user namespace of 65,536 ids.
constexpr uid_t ownId = 65527;

#if defined(__x86_64__)
constexpr unsigned ownArchitecture = AUDIT_ARCH_X86_64;
#elif defined(__aarch64__)
constexpr unsigned ownArchitecture = AUDIT_ARCH_AARCH64;
#else
#error "the system call filter knows x86_64 and aarch64"
#endif

// clang-format off
const unsigned allowed[] = {
    // I/O on descriptors that are open already.
    __NR_read, __NR_write, __NR_readv, __NR_writev, __NR_sendto, __NR_recvfrom, __NR_sendmsg, __NR_recvmsg, __NR_recvmmsg,
    __NR_pread64, __NR_accept4, __NR_close, __NR_ppoll, __NR_epoll_ctl,
#if defined(__x86_64__)
    __NR_epoll_wait,
#else
    __NR_epoll_pwait,
#endif
    // Memory.
    __NR_brk, __NR_munmap, __NR_madvise,
    // Threads.
    __NR_futex, __NR_rseq, __NR_rt_sigprocmask, __NR_sched_yield, __NR_restart_syscall, __NR_exit, __NR_exit_group,
    // Time, random numbers, and the ids of this process and thread.
    __NR_clock_gettime, __NR_clock_nanosleep, __NR_getrandom, __NR_getpid, __NR_gettid,
#ifdef __SANITIZE_ADDRESS__
    __NR_sched_getaffinity, __NR_sigaltstack,
#endif
};
// clang-format on

constexpr sock_filter load(unsigned offset) { return {BPF_LD | BPF_W | BPF_ABS, 0, 0, offset}; }
constexpr sock_filter answer(unsigned action) { return {BPF_RET | BPF_K, 0, 0, action}; }
constexpr unsigned deny = SECCOMP_RET_ERRNO | EPERM;

// Returns the offset of the low 32 bits of a system call's argument, on a little-endian machine. The filter checks only
// arguments that have 32 bits.
constexpr unsigned argument(unsigned index) { return static_cast<unsigned>(offsetof(seccomp_data, args) + 8 * index); }

// Appends a rule to the seccomp filter: the system call `number` is allowed if its argument `index`, masked with
// `mask`, equals any of the `wanted` values, and is denied otherwise.
void allowWhen(std::vector<sock_filter> *program, unsigned number, unsigned index, unsigned mask,
               const std::vector<unsigned> &wanted) {
  const auto skip = static_cast<unsigned char>(3 + 2 * wanted.size());
  program->push_back({BPF_JMP | BPF_JEQ | BPF_K, 0, skip, number});
  program->push_back(load(argument(index)));
  program->push_back({BPF_ALU | BPF_AND | BPF_K, 0, 0, mask});
  for (unsigned value : wanted) {
    program->push_back({BPF_JMP | BPF_JEQ | BPF_K, 0, 1, value});
    program->push_back(answer(SECCOMP_RET_ALLOW));
  }
  program->push_back(answer(deny));
}

std::vector<sock_filter> filter(int routeSocket) {
  std::vector<sock_filter> program;
  program.push_back(load(offsetof(seccomp_data, arch)));
  program.push_back({BPF_JMP | BPF_JEQ | BPF_K, 1, 0, ownArchitecture});
  program.push_back(answer(SECCOMP_RET_KILL_PROCESS));
  program.push_back(load(offsetof(seccomp_data, nr)));
  for (unsigned number : allowed) {
    program.push_back({BPF_JMP | BPF_JEQ | BPF_K, 0, 1, number});
    program.push_back(answer(SECCOMP_RET_ALLOW));
  }
  // Memory may never become executable.
  allowWhen(&program, __NR_mmap, 2, PROT_EXEC, {0});
  allowWhen(&program, __NR_mprotect, 2, PROT_EXEC, {0});
  // The process may create threads, but not processes. The flags of clone3 are in memory, where seccomp cannot read
  // them, so clone3 fails with ENOSYS and libc falls back to clone.
  allowWhen(&program, __NR_clone, 0, CLONE_THREAD | CLONE_NEWUSER | CLONE_NEWNET, {CLONE_THREAD});
  program.push_back({BPF_JMP | BPF_JEQ | BPF_K, 0, 1, __NR_clone3});
  program.push_back(answer(SECCOMP_RET_ERRNO | ENOSYS));
  allowWhen(&program, __NR_setsockopt, 2, ~0U, {IP_MTU_DISCOVER, IPV6_MTU_DISCOVER, IPV6_MTU});
  allowWhen(&program, __NR_getsockopt, 2, ~0U, {SO_DOMAIN});
  for (unsigned number : {__NR_connect, __NR_getsockname})
    allowWhen(&program, number, 0, ~0U, {static_cast<unsigned>(routeSocket)});
  // abort() needs tgkill, to send a signal to this process.
  allowWhen(&program, __NR_tgkill, 0, ~0U, {static_cast<unsigned>(getpid())});
  allowWhen(&program, __NR_prctl, 0, ~0U, {PR_SET_NAME});
  program.push_back(answer(deny));
  return program;
}

std::string install(const std::vector<sock_filter> &instructions) {
  const sock_fprog program = {static_cast<unsigned short>(instructions.size()), const_cast<sock_filter *>(instructions.data())};
  return prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) < 0 ? failure("install the system call filter") : "";
}

bool hasCapabilities() {
  __user_cap_header_struct header = {_LINUX_CAPABILITY_VERSION_3, 0};
  __user_cap_data_struct sets[2] = {};
  if (syscall(__NR_capget, &header, sets) < 0) return true;
  return (sets[0].permitted | sets[0].effective | sets[1].permitted | sets[1].effective) != 0;
}

bool dropCapabilities() {
  __user_cap_header_struct header = {_LINUX_CAPABILITY_VERSION_3, 0};
  const __user_cap_data_struct none[2] = {};
  return syscall(__NR_capset, &header, none) == 0;
}

// Whether root is the only user of this user namespace, as in a lab that an ordinary user has started. Each line of
// uid_map has the first id inside, the first id outside, and the number of ids (user_namespaces(7)).
bool isOnlyUser() {
  FILE *map = fopen("/proc/self/uid_map", "re");
  if (map == nullptr) return false;
  unsigned first = 0;
  unsigned second = 0;
  const int ranges = fscanf(map, "%*u %*u %u %*u %*u %u", &first, &second);
  fclose(map);
  return ranges == 1 && first == 1;
}

}  // namespace

std::string enterSandbox(int routeSocket) {
  if (geteuid() == 0 && isOnlyUser()) {
    // There is no other user to change to. The filter still denies every call that could make use of the user id.
    if (!dropCapabilities()) return failure("drop all capabilities");
  } else if (geteuid() == 0) {
    // When root changes to another user, the kernel clears all capabilities.
    if (setgroups(0, nullptr) < 0) return failure("leave all groups");
    if (setresgid(ownId, ownId, ownId) < 0) return failure("change the group");
    if (setresuid(ownId, ownId, ownId) < 0) return failure("change the user");
  }
  // Capabilities remain if the process was not started as root but was given capabilities.
  if (hasCapabilities()) return "the process still has capabilities after dropping its privileges; start it as root";
  if (prctl(PR_SET_DUMPABLE, 0) < 0) return failure("forbid core dumps");
  if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0) return failure("refuse new privileges");
  return install(filter(routeSocket));
}

}  // namespace weave
