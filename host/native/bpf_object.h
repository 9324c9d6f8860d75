/**
 * The programs and maps of a compiled `NAME.bpf.c`. The program weave-bpf (bpf_loader.cc) loads them, and sends their
 * descriptors.
 */
#pragma once

#include <fcntl.h>
#include <linux/bpf.h>
#include <spawn.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <cstring>
#include <map>
#include <string>

namespace weave {

/** bpf(2). Returns a negative errno if it fails. */
inline int bpf(int command, bpf_attr &request) {
  const int result = syscall(SYS_bpf, command, &request, sizeof request);
  return result < 0 ? -errno : result;
}

/**
 * Returns a zeroed bpf_attr.
 * The kernel requires all unused bytes to be zero, which `{}` does not ensure for a union.
 */
inline bpf_attr emptyBpfRequest() {
  bpf_attr request;
  memset(&request, 0, sizeof request);
  return request;
}

/** Returns the kernel's description of a BPF map. All fields are zero if `map` is not the descriptor of a map. */
inline bpf_map_info describeMap(int map) {
  bpf_map_info description{};
  bpf_attr request = emptyBpfRequest();
  request.info = {static_cast<uint32_t>(map), sizeof description, reinterpret_cast<uintptr_t>(&description)};
  bpf(BPF_OBJ_GET_INFO_BY_FD, request);
  return description;
}

/** The only message that weave-bpf sends. It carries one descriptor (SCM_RIGHTS) for each name, in the same order. */
struct LoaderReply {
  static constexpr size_t descriptorsMax = 16;
  /** 0, or the errno with which libbpf or the kernel refused the object. */
  int error;
  char names[descriptorsMax][64];
};

struct BpfObject {
  /** False if weave-bpf could not start, or exited without a reply. The kernel may still support the object. */
  bool hasReply = false;
  /** 0, or the errno with which libbpf or the kernel refused the object. */
  int error = 0;
  /** The descriptors of the programs and maps, by their names in the source. The caller must close them. */
  std::map<std::string, int> descriptors;

  /** Returns the descriptor of a program or map, or -1 if the object was not loaded. */
  int descriptorOf(const std::string &name) const {
    const auto found = descriptors.find(name);
    return found == descriptors.end() ? -1 : found->second;
  }
};

/** A run of weave-bpf. The caller can do other work until it calls `finish`, which it must do once. */
class BpfLoading {
 public:
  /** Starts weave-bpf to load `NAME.bpf.o`. Both files must be in `directory`. */
  BpfLoading(const std::string &directory, const std::string &name) {
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) return;
    std::string program = directory + "/weave-bpf";
    std::string object = directory + "/" + name + ".bpf.o";
    char *const arguments[] = {program.data(), object.data(), nullptr};
    char *const environment[] = {nullptr};
    posix_spawn_file_actions_t actions;
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, ends[1], STDOUT_FILENO);
    // Discard standard error, because the messages of libbpf would end up in the router's log.
    posix_spawn_file_actions_addopen(&actions, STDERR_FILENO, "/dev/null", O_WRONLY, 0);
    if (posix_spawn(&loader_, program.c_str(), &actions, nullptr, arguments, environment) != 0) loader_ = 0;
    posix_spawn_file_actions_destroy(&actions);
    close(ends[1]);
    socket_ = ends[0];
  }

  /** Waits until weave-bpf has exited, and returns what it loaded. */
  BpfObject finish() {
    LoaderReply reply{};
    iovec content{&reply, sizeof reply};
    alignas(cmsghdr) char control[CMSG_SPACE(sizeof(int) * LoaderReply::descriptorsMax)];
    msghdr message{};
    message.msg_iov = &content;
    message.msg_iovlen = 1;
    message.msg_control = control;
    message.msg_controllen = sizeof control;
    const ssize_t length = TEMP_FAILURE_RETRY(recvmsg(socket_, &message, MSG_CMSG_CLOEXEC));
    close(socket_);
    if (loader_ != 0) TEMP_FAILURE_RETRY(waitpid(loader_, nullptr, 0));
    if (length != sizeof reply) return {};

    BpfObject object{true, reply.error, {}};
    const cmsghdr *rights = CMSG_FIRSTHDR(&message);
    const size_t count = rights == nullptr ? 0 : (rights->cmsg_len - CMSG_LEN(0)) / sizeof(int);
    for (size_t at = 0; at < count; at++)
      memcpy(&object.descriptors[reply.names[at]], CMSG_DATA(rights) + at * sizeof(int), sizeof(int));
    // The kernel omits descriptors (MSG_CTRUNC) if this process is at its limit of open files. That counts as no reply.
    if ((message.msg_flags & MSG_CTRUNC) == 0) return object;
    for (const auto &named : object.descriptors) close(named.second);
    return {};
  }

 private:
  int socket_ = -1;
  pid_t loader_ = 0;
};

}  // namespace weave
