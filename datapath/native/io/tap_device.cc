#include "tap_device.h"

#include <fcntl.h>
#include <linux/bpf.h>
#include <linux/if.h>
#include <linux/if_tun.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cstddef>

#include "../bytes.h"
#include "../frames/offload.h"
#include "../process/descriptors.h"

namespace weave {
namespace {

// TUN_F_USO4 and TUN_F_USO6 (UDP segmentation offload), which the headers of Linux 6.1 (Debian 12) lack.
constexpr unsigned tunUso4 = 0x20;
constexpr unsigned tunUso6 = 0x40;

// Opens one queue of the device; -1 with errno on failure.
int attach(const std::string &name) {
  const int fd = open("/dev/net/tun", O_RDWR | O_NONBLOCK | O_CLOEXEC);
  ifreq request = {};
  request.ifr_flags = static_cast<short>(IFF_TAP | IFF_NO_PI | IFF_VNET_HDR | IFF_MULTI_QUEUE);
  memcpy(request.ifr_name, name.data(), name.size());
  if (fd < 0 || ioctl(fd, TUNSETIFF, &request) == 0) return fd;
  const int problem = errno;
  close(fd);
  errno = problem;
  return -1;
}

// Makes the kernel choose a frame's queue by the container's interface; `fd` is any queue of the device. If this
// process may not load the BPF program for that, nearly all flows share one queue.
void steerBySource(int fd) {
  // The BPF program returns the index of the frame's ingress interface. The kernel takes it modulo the number of
  // queues.
  const bpf_insn program[] = {
      {BPF_LDX | BPF_MEM | BPF_W, BPF_REG_0, BPF_REG_1, offsetof(__sk_buff, ingress_ifindex), 0},
      {BPF_JMP | BPF_EXIT, 0, 0, 0, 0},
  };
  bpf_attr load = {};
  load.prog_type = BPF_PROG_TYPE_SOCKET_FILTER;
  load.insns = reinterpret_cast<uint64_t>(program);
  load.insn_cnt = sizeof program / sizeof program[0];
  load.license = reinterpret_cast<uint64_t>("");
  int steering = static_cast<int>(syscall(__NR_bpf, BPF_PROG_LOAD, &load, sizeof load));
  if (steering < 0) return;
  ioctl(fd, TUNSETSTEERINGEBPF, &steering);
  close(steering);
}

// Sleeps after a queue was opened or closed, so that other programs can read the kernel's netlink notification of it.
void pace() { usleep(1_ms); }

}  // namespace

std::string openTap(const std::string &name, unsigned queues, OpenTap *tap) {
  if (name.empty() || name.size() >= IFNAMSIZ) return "the TAP's name must have 1 to 15 characters";
  const int first = attach(name);
  if (first < 0) return failure("attach to the TAP device");
  tap->queues.push_back(first);
  int headerSize = sizeof(VnetHeader);
  if (ioctl(first, TUNSETVNETHDRSZ, &headerSize) < 0) return failure("set the TAP's offload header");
  const unsigned plain = TUN_F_CSUM | TUN_F_TSO4 | TUN_F_TSO6 | TUN_F_TSO_ECN;
  tap->hasUso = ioctl(first, TUNSETOFFLOAD, plain | tunUso4 | tunUso6) == 0;
  if (!tap->hasUso && ioctl(first, TUNSETOFFLOAD, plain) < 0) return failure("set the TAP's offloads");
  if (ioctl(first, TUNSETPERSIST, 1) < 0) return failure("make the TAP persistent");
  steerBySource(first);
  while (tap->queues.size() < queues) {
    pace();
    const int fd = attach(name);
    if (fd < 0) return failure("attach to another queue of the TAP device");
    tap->queues.push_back(fd);
  }
  return "";
}

void closeQueues(const std::vector<int> &queues) {
  for (int fd : queues) {
    close(fd);
    pace();
  }
}

}  // namespace weave
