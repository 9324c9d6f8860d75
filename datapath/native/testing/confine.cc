// `confine probe` enters the datapath's sandbox and prints what it can still do.
// `confine without-uso PROGRAM...` runs a program as on a kernel without UDP segmentation offload.
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/if_tun.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdint>
#include <cstdio>
#include <iterator>

#include "../process/sandbox.h"

namespace {

const char *outcome(long result) {
  if (result >= 0) return "allowed";
  return errno == EPERM ? "EPERM" : errno == EACCES ? "EACCES" : "other error";
}

// Tries what the sandbox must refuse, and returns each outcome as JSON: {"execve":"EPERM", ...}.
std::string probeSandbox() {
  char *const arguments[] = {const_cast<char *>("/bin/true"), nullptr};
  std::string json = "{";
  const auto tell = [&json](const char *name, long result) {
    json += std::string(json.size() > 1 ? "," : "") + "\"" + name + "\":\"" + outcome(result) + "\"";
  };
  tell("execve", syscall(__NR_execve, arguments[0], arguments, nullptr));
  tell("openRead", syscall(__NR_openat, AT_FDCWD, "/etc/passwd", O_RDONLY));
  tell("openWrite", syscall(__NR_openat, AT_FDCWD, "/tmp/weave-probe", O_WRONLY | O_CREAT, 0600));
  tell("socket", syscall(__NR_socket, AF_INET, SOCK_DGRAM, 0));
  tell("connect", syscall(__NR_connect, 0, nullptr, 0));
  tell("setns", syscall(__NR_setns, 0, CLONE_NEWNET));
  tell("unshare", syscall(__NR_unshare, CLONE_NEWUSER));
  tell("ptrace", syscall(__NR_ptrace, 0, 0, nullptr, nullptr));
  tell("fork", syscall(__NR_clone, SIGCHLD, nullptr, nullptr, nullptr, 0));
  // Signals a process that does not exist, so that EPERM can only come from the filter.
  tell("signalOthers", syscall(__NR_tgkill, 0x3fffffff, 0x3fffffff, 0));
  tell("signalItself", raise(0));
  tell("signalOwner", syscall(__NR_fcntl, 0, F_SETOWN, getppid()));
  tell("setuid", syscall(__NR_setuid, 0));
  tell("executableMemory", syscall(__NR_mmap, nullptr, 4096, PROT_READ | PROT_EXEC, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0));
  tell("ioctl", syscall(__NR_ioctl, 0, TUNSETPERSIST, 0));
  tell("socketFilter", syscall(__NR_setsockopt, 0, SOL_SOCKET, SO_ATTACH_FILTER, nullptr, 0));
  return json + "}";
}

// Makes TUNSETOFFLOAD fail for UDP segmentation offload, as kernels before 6.2 do.
bool refuseUso() {
  constexpr uint32_t uso4 = 0x20;
  sock_filter filter[] = {
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, __NR_ioctl, 0, 5),
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, args[1])),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, TUNSETOFFLOAD, 0, 3),
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, args[2])),
      BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, uso4, 0, 1),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EINVAL),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
  };
  const sock_fprog program = {std::size(filter), filter};
  return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 && prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) == 0;
}

}  // namespace

int main(int count, char **words) {
  const std::string what = count > 1 ? words[1] : "";
  if (what == "probe" && weave::enterSandbox(100).empty()) return puts(probeSandbox().c_str()) < 0;
  if (what == "without-uso" && count > 2 && refuseUso()) execv(words[2], words + 2);
  return 1;
}
