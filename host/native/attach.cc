/**
 * build/weave-attach: creates or repairs a container's veth pair, in the host's and in the container's namespace.
 * `host/containers/attach.ts` writes requests to standard input. A request consists of lines with a keyword and a value, and ends
 * with an empty line. The program runs until standard input is closed, because starting a program costs the router more
 * than an attach does. Each request runs in a forked child, which can enter a namespace or fail without affecting
 * others.
 *
 *   id N          the request's id, with which the answer begins
 *   bridge NAME   outside NAME   inside NAME   netns PATH   mac MAC   mtu N   hairpin 0|1
 *   make          the pair does not exist yet
 *   learns        the container may send from other MACs as well
 *   chained       other CNI plugins may configure traffic control on the outer end
 *   shaped        a chained plugin will limit the container's rate with traffic control
 *   withoutIpv6   the MTU is too small for IPv6
 *   waits         another program moves the inner end into the container and configures it: leave it down and unchanged
 *   setting PATH=VALUE             below /proc/sys, in the container's namespace
 *   address 10.32.0.5/12           IPv4 or IPv6; may be repeated
 *   route DESTINATION GATEWAY|- PROTOCOL METRIC MTU       may be repeated; a METRIC or MTU of 0 means the default
 *
 * The order of the steps matters: the container's addresses are announced only once the bridge forwards its frames.
 * The answer is `N done MAC-OF-THE-OUTER-END [LACKS]`, or `N failed STEP: REASON`: the caller undoes the partial
 * attach. LACKS names the programs that the kernel refused: `ungated` for the gate, `unchecked` for the checksum guard,
 * or both. An attach that takes longer than `kSecondsMax` is killed, and gets no answer.
 *
 * To remove an interface: `id N`, `remove`, `outside NAME`. The answer is `N done removed`, or `N done absent` if the
 * interface did not exist.
 *
 * To give an interface the programs of the gate: `id N`, `gate`, `outside NAME`, `ingress PROGRAM`, `egress PROGRAM`,
 * with the names of `Programs` or `none`. The answer is `N done set [LACKS]`.
 *
 * To count the frames that these programs dropped: `id N`, `drops`. The answer is `N done`, and a number for each
 * `DropReason`.
 */
#include <arpa/inet.h>
#include <fcntl.h>
#include <linux/ethtool.h>
#include <linux/if_bridge.h>
#include <linux/if_link.h>
#include <linux/neighbour.h>
#include <linux/sockios.h>
#include <linux/veth.h>
#include <net/if.h>
#include <sched.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <time.h>

#include <climits>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <optional>

#include "bpf_object.h"
#include "classic_gate.h"
#include "drop_counts.h"
#include "netlink.h"
#include "traffic_program.h"

namespace {

using weave::BpfLoading;
using weave::BpfObject;
using weave::Direction;
using weave::Message;
using weave::Netlink;
using weave::TrafficProgram;

constexpr int kForwardingMsMax = 500;
constexpr unsigned kSecondsMax = 9;

using Words = std::multimap<std::string, std::string>;

std::string wordOf(const Words &words, const char *name) {
  auto found = words.find(name);
  return found == words.end() ? "" : found->second;
}

/** The id of the attach that this process performs. */
std::string id;

void answer(const std::string &text) {
  const std::string line = id + " " + text + "\n";
  if (write(STDOUT_FILENO, line.data(), line.size()) < 0) exit(1);
}

/** If `error` is not 0, reports that `step` failed and exits the child process. */
void check(const std::string &step, int error) {
  if (error == 0) return;
  answer("failed " + step + ": " + strerror(error));
  exit(1);
}

struct Mac {
  unsigned char bytes[6] = {};
  explicit Mac(const std::string &text) {
    sscanf(text.c_str(), "%hhx:%hhx:%hhx:%hhx:%hhx:%hhx", bytes, bytes + 1, bytes + 2, bytes + 3, bytes + 4, bytes + 5);
  }
};

/** An address or network with its prefix length. */
struct Network {
  unsigned char family = AF_INET;
  unsigned char length = 0;
  unsigned char bytes[16] = {};

  explicit Network(const std::string &text) {
    const size_t slash = text.find('/');
    const std::string address = text.substr(0, slash);
    family = address.find(':') == std::string::npos ? AF_INET : AF_INET6;
    if (inet_pton(family, address.c_str(), bytes) != 1) check("address " + text, EINVAL);
    length = slash == std::string::npos ? size() * 8 : atoi(text.c_str() + slash + 1);
  }
  size_t size() const { return family == AF_INET ? 4 : 16; }
};

ifinfomsg linkOf(unsigned index, unsigned flags = 0) {
  ifinfomsg link{};
  link.ifi_index = static_cast<int>(index);
  link.ifi_flags = link.ifi_change = flags;
  return link;
}

/** Finds a netlink attribute by type in the `length` bytes that start at `from`. Returns null if there is none. */
const rtattr *attributeIn(const rtattr *from, int length, unsigned short type) {
  for (; RTA_OK(from, length); from = RTA_NEXT(from, length))
    if ((from->rta_type & NLA_TYPE_MASK) == type) return from;
  return nullptr;
}

const rtattr *attributeIn(const rtattr *nest, unsigned short type) {
  return nest == nullptr ? nullptr : attributeIn(static_cast<const rtattr *>(RTA_DATA(nest)), RTA_PAYLOAD(nest), type);
}

/** An interface's attributes, as the kernel reports them. */
class LinkView {
 public:
  LinkView(Netlink &netlink, unsigned index) {
    Message query(RTM_GETLINK, 0, linkOf(index));
    check("look at an interface", netlink.send(query, &answer_));
  }
  const rtattr *attribute(unsigned short type) const {
    auto *header = reinterpret_cast<const nlmsghdr *>(answer_.data());
    const auto *link = static_cast<const ifinfomsg *>(NLMSG_DATA(header));
    return attributeIn(IFLA_RTA(link), static_cast<int>(IFLA_PAYLOAD(header)), type);
  }

 private:
  std::string answer_;
};

/** Returns the bridge's largest GSO super-frame in bytes. All its ports get the same limit. */
uint32_t gsoMaxSizeOf(Netlink &host, unsigned bridge) {
  const LinkView view(host, bridge);
  const rtattr *size = view.attribute(IFLA_GSO_MAX_SIZE);
  return size == nullptr ? 65536 : *static_cast<const uint32_t *>(RTA_DATA(size));
}

void makePair(Netlink &host, const Words &words, int netns) {
  const uint32_t mtu = atoi(wordOf(words, "mtu").c_str());
  const Mac mac(wordOf(words, "mac"));
  Message pair(RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL, linkOf(0));
  pair.add(IFLA_IFNAME, wordOf(words, "outside")).add(IFLA_MTU, mtu);
  pair.nest(IFLA_LINKINFO, [&](Message &info) {
    info.add(IFLA_INFO_KIND, "veth", 4).nest(IFLA_INFO_DATA, [&](Message &data) {
      data.nest(VETH_INFO_PEER, [&](Message &peer) {
        const ifinfomsg inner = linkOf(0);
        peer.append(&inner, sizeof inner);
        peer.add(IFLA_IFNAME, wordOf(words, "inside")).add(IFLA_ADDRESS, mac.bytes, sizeof mac.bytes);
        peer.add(IFLA_MTU, mtu).add(IFLA_NET_NS_FD, static_cast<uint32_t>(netns));
      });
    });
  });
  check("make the pair", host.send(pair));
}

void writeSetting(const std::string &setting) {
  const size_t equals = setting.find('=');
  const std::string path = "/proc/sys/" + setting.substr(0, equals);
  const std::string value = setting.substr(equals + 1);
  const int file = open(path.c_str(), O_WRONLY | O_CLOEXEC);
  const bool isWritten = file >= 0 && write(file, value.c_str(), value.size()) == static_cast<ssize_t>(value.size());
  check(path, isWritten ? 0 : errno);
  close(file);
}

/**
 * Adds the veth's host end to the bridge, with ARP and IPv6 disabled (host/spoofing/spoof.ts blocks the rest of its IP stack).
 * MAC learning is off, and `pinMac` adds a static entry instead, unless the container may use a MAC that can move.
 */
void configureOutside(Netlink &host, const Words &words, unsigned outside, unsigned bridge, uint32_t gso) {
  Message link(RTM_NEWLINK, 0, linkOf(outside));
  link.add(IFLA_GSO_MAX_SIZE, gso);
  link.add(IFLA_MASTER, bridge);
  check("put it on the bridge", host.send(link));
  const std::string settings = "net/ipv6/conf/" + wordOf(words, "outside");
  if (!words.contains("withoutIpv6")) writeSetting(settings + "/disable_ipv6=1");
  if (!words.contains("withoutIpv6")) writeSetting(settings + "/accept_ra=0");
  Message port(RTM_NEWLINK, 0, linkOf(outside, IFF_UP | IFF_NOARP));
  port.nest(IFLA_LINKINFO, [&](Message &info) {
    info.add(IFLA_INFO_SLAVE_KIND, "bridge", 6).nest(IFLA_INFO_SLAVE_DATA, [&](Message &data) {
      data.addByte(IFLA_BRPORT_LEARNING, words.contains("learns")).addByte(IFLA_BRPORT_MODE, wordOf(words, "hairpin") == "1");
    });
  });
  check("configure the port", host.send(port));
}

/** Returns the directory that contains this executable. */
std::string ownDirectory() {
  char path[PATH_MAX] = {};
  const char *slash = readlink("/proc/self/exe", path, sizeof path - 1) < 0 ? nullptr : strrchr(path, '/');
  return slash == nullptr ? "" : std::string(path, slash - path);
}

/** The loaded BPF programs. The parent process loads them, so that all forked children inherit them. */
class Programs {
 public:
  /** Loads what the request needs. Returns false if weave-bpf did not reply. The next request then tries again. */
  bool prepare(bool needsChecksumGuard) {
    if (!gate_.hasReply) gate_ = BpfLoading(directory_, "gate").finish();
    if (!gate_.hasReply) return false;
    // The checksum guard loads slowly, because libbpf reads all of the kernel's BTF. So start to load it at the first
    // request, to have it ready for the first container.
    if (!guard_.hasReply && !guardLoading_) guardLoading_.emplace(directory_, "checksum-guard");
    if (!needsChecksumGuard || guard_.hasReply) return true;
    guard_ = guardLoading_->finish();
    guardLoading_.reset();
    return guard_.hasReply;
  }

  TrafficProgram ingress() const { return {"weave_ingress", gate_, weave::classic::ingress}; }
  TrafficProgram exit() const { return {"weave_exit", gate_}; }
  /**
   * The gate's egress program for a device that carries only weave's frames.
   * Unlike `exit`, it has a classic fallback.
   */
  TrafficProgram ownExit() const { return {"weave_exit", gate_, weave::classic::strictExit}; }
  TrafficProgram containerIngress() const { return {"weave_checksum", guard_}; }
  TrafficProgram containerExit() const { return {"weave_strict_exit", gate_, weave::classic::strictExit}; }

  /** Reads the number of frames that the programs dropped. All counts are zero if the kernel refused the programs. */
  DropCounts dropCounts() const {
    const uint32_t key = 0;
    DropCounts counts{};
    bpf_attr request = weave::emptyBpfRequest();
    request.map_fd = gate_.descriptorOf("drops");
    request.key = reinterpret_cast<uintptr_t>(&key);
    request.value = reinterpret_cast<uintptr_t>(&counts);
    weave::bpf(BPF_MAP_LOOKUP_ELEM, request);
    return counts;
  }

 private:
  const std::string directory_ = ownDirectory();
  BpfObject gate_, guard_;
  std::optional<BpfLoading> guardLoading_;
};

struct Guarded {
  bool hasChecksumGuard, hasGate;
  /** Returns the suffix of the answer that names the missing programs. */
  std::string lacks() const { return std::string(hasGate ? "" : " ungated") + (hasChecksumGuard ? "" : " unchecked"); }
};

/**
 * Attaches the checksum guard and the gate to a container's port, and returns which of them are in place. A program is
 * left out if the kernel cannot run it, or if it would occupy the ingress qdisc that the CNI plugin `bandwidth` needs.
 */
Guarded guardContainer(Netlink &host, const Words &words, unsigned outside, const Programs &programs) {
  const auto add = [&](const TrafficProgram &program, Direction direction) {
    if (words.contains("shaped")) return program.attachByTcx(outside, direction);
    return (words.contains("chained") && program.attachByTcx(outside, direction)) ||
           program.attachByFilter(host, outside, direction);
  };
  const bool hasChecksumGuard = add(programs.containerIngress(), Direction::ingress);
  const bool hasIngress = hasChecksumGuard || add(programs.ingress(), Direction::ingress);
  return {hasChecksumGuard, add(programs.containerExit(), Direction::egress) && hasIngress};
}

void gate(const Words &words, const Programs &programs) {
  Netlink host;
  const std::string device = wordOf(words, "outside");
  const unsigned index = if_nametoindex(device.c_str());
  bool hasChecksumGuard = true;
  const auto put = [&](const std::string &name, Direction direction) {
    const auto add = [&](const TrafficProgram &program) { return program.attachByFilter(host, index, direction); };
    if (name == "containerIngress") {
      hasChecksumGuard = add(programs.containerIngress());
      return hasChecksumGuard || add(programs.ingress());
    }
    if (name == "containerExit") return add(programs.containerExit());
    if (name == "ownExit") return add(programs.ownExit());
    if (name != "none") return add(name == "exit" ? programs.exit() : programs.ingress());
    TrafficProgram::removeFilter(host, index, direction);
    return true;
  };
  const bool hasIngress = put(wordOf(words, "ingress"), Direction::ingress);
  const bool hasEgress = put(wordOf(words, "egress"), Direction::egress);
  const bool isGone = if_nametoindex(device.c_str()) == 0;
  answer("done set" + (isGone ? "" : Guarded{hasChecksumGuard, hasIngress && hasEgress}.lacks()));
}

void answerDrops(const Programs &programs) {
  const DropCounts counts = programs.dropCounts();
  std::string text = "done";
  for (uint64_t count : counts.frames) text += " " + std::to_string(count);
  answer(text);
}

/**
 * Disables TX checksum offload on the container's end, for a port without the checksum guard. The checksum is then
 * written before the host's rules read the frame, which is slower.
 */
void endChecksumOffload(const std::string &inside) {
  ethtool_value setting{ETHTOOL_STXCSUM, 0};
  ifreq request{};
  inside.copy(request.ifr_name, IFNAMSIZ - 1);
  request.ifr_data = reinterpret_cast<char *>(&setting);
  const int any = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  check("switch checksum offload off", ioctl(any, SIOCETHTOOL, &request) == 0 ? 0 : errno);
  close(any);
}

void pinMac(Netlink &host, const Words &words, unsigned outside) {
  const Mac mac(wordOf(words, "mac"));
  ndmsg entry{};
  entry.ndm_family = AF_BRIDGE;
  entry.ndm_ifindex = static_cast<int>(outside);
  entry.ndm_state = NUD_NOARP | NUD_REACHABLE;
  entry.ndm_flags = NTF_MASTER | NTF_STICKY;
  Message pinned(RTM_NEWNEIGH, NLM_F_CREATE | NLM_F_REPLACE, entry);
  check("pin the MAC", host.send(pinned.add(NDA_LLADDR, mac.bytes, sizeof mac.bytes)));
}

void addAddress(Netlink &container, const std::string &text, unsigned inside) {
  const Network address(text);
  ifaddrmsg body{};
  body.ifa_family = address.family;
  body.ifa_prefixlen = address.length;
  body.ifa_flags = address.family == AF_INET6 ? IFA_F_NODAD : 0;
  body.ifa_index = inside;
  Message message(RTM_NEWADDR, NLM_F_CREATE | NLM_F_REPLACE, body);
  message.add(IFA_LOCAL, address.bytes, address.size()).add(IFA_ADDRESS, address.bytes, address.size());
  if (address.family == AF_INET && address.length <= 30) {
    in_addr broadcast;
    memcpy(&broadcast, address.bytes, sizeof broadcast);
    broadcast.s_addr |= htonl(0xffffffffu >> address.length);
    message.add(IFA_BROADCAST, &broadcast, sizeof broadcast);
  }
  check("address " + text, container.send(message));
}

void addRoute(Netlink &container, const std::string &text, unsigned inside, uint16_t flags) {
  char destination[64], gateway[64];
  unsigned protocol = 0, metric = 0, mtu = 0;
  if (sscanf(text.c_str(), "%63s %63s %u %u %u", destination, gateway, &protocol, &metric, &mtu) != 5)
    check("route " + text, EINVAL);
  const Network to(destination);
  const bool isDirect = strcmp(gateway, "-") == 0;
  rtmsg body{};
  body.rtm_family = to.family;
  body.rtm_dst_len = to.length;
  body.rtm_table = RT_TABLE_MAIN;
  body.rtm_protocol = protocol;
  body.rtm_scope = isDirect && to.family == AF_INET ? RT_SCOPE_LINK : RT_SCOPE_UNIVERSE;
  body.rtm_type = RTN_UNICAST;
  Message message(RTM_NEWROUTE, NLM_F_CREATE | flags, body);
  if (to.length > 0) message.add(RTA_DST, to.bytes, to.size());
  if (!isDirect) {
    const Network via(gateway);
    message.add(RTA_GATEWAY, via.bytes, via.size());
  }
  message.add(RTA_OIF, inside);
  if (metric > 0) message.add(RTA_PRIORITY, metric);
  if (mtu > 0) message.nest(RTA_METRICS, [&](Message &metrics) { metrics.add(RTAX_MTU, mtu); });
  const int error = container.send(message);
  check("route to " + text, error == EEXIST ? 0 : error);
}

/** Waits until the bridge port is in the forwarding state, which it reaches shortly after both veth ends are up. */
void awaitForwarding(Netlink &host, unsigned outside) {
  for (int waited = 0; waited <= kForwardingMsMax; waited++) {
    const LinkView port(host, outside);
    const rtattr *data = attributeIn(port.attribute(IFLA_LINKINFO), IFLA_INFO_SLAVE_DATA);
    const rtattr *state = attributeIn(data, IFLA_BRPORT_STATE);
    if (state != nullptr && *static_cast<const uint8_t *>(RTA_DATA(state)) == BR_STATE_FORWARDING) return;
    const timespec pause{0, 1'000'000};
    nanosleep(&pause, nullptr);
  }
}

void answerDone(Netlink &host, unsigned outside, const Guarded &guarded) {
  const LinkView port(host, outside);
  const rtattr *address = port.attribute(IFLA_ADDRESS);
  const unsigned char none[6] = {};
  const auto *byte = address == nullptr ? none : static_cast<const unsigned char *>(RTA_DATA(address));
  char text[32];
  snprintf(text, sizeof text, "%02x:%02x:%02x:%02x:%02x:%02x", byte[0], byte[1], byte[2], byte[3], byte[4], byte[5]);
  answer("done " + std::string(text) + guarded.lacks());
}

void remove(const Words &words) {
  Netlink host;
  Message link(RTM_DELLINK, 0, linkOf(0));
  const int error = host.send(link.add(IFLA_IFNAME, wordOf(words, "outside")));
  check("remove the pair", error == ENODEV ? 0 : error);
  answer(error == 0 ? "done removed" : "done absent");
}

void attach(const Words &words, const Programs &programs) {
  Netlink host;
  const int netns = open(wordOf(words, "netns").c_str(), O_RDONLY | O_CLOEXEC);
  check("open " + wordOf(words, "netns"), netns < 0 ? errno : 0);
  const unsigned bridge = if_nametoindex(wordOf(words, "bridge").c_str());
  check("find the bridge", bridge == 0 ? ENODEV : 0);
  const uint32_t gso = gsoMaxSizeOf(host, bridge);
  const bool isNew = words.contains("make");
  if (isNew) makePair(host, words, netns);
  const unsigned outside = if_nametoindex(wordOf(words, "outside").c_str());
  const Guarded guarded = isNew ? guardContainer(host, words, outside, programs) : Guarded{true, true};
  if (isNew) configureOutside(host, words, outside, bridge, gso);
  pinMac(host, words, outside);
  if (words.contains("waits")) {
    if (!guarded.hasChecksumGuard) endChecksumOffload(wordOf(words, "inside"));
    Message waiting(RTM_NEWLINK, 0, linkOf(if_nametoindex(wordOf(words, "inside").c_str())));
    check("set the largest super-frame", host.send(waiting.add(IFLA_GSO_MAX_SIZE, gso)));
    return answerDone(host, outside, guarded);
  }

  // The rest runs in the container's namespace. The netlink socket `host` stays in the host's namespace.
  check("enter " + wordOf(words, "netns"), setns(netns, CLONE_NEWNET) == 0 ? 0 : errno);
  Netlink container;
  const unsigned inside = if_nametoindex(wordOf(words, "inside").c_str());
  if (!guarded.hasChecksumGuard) endChecksumOffload(wordOf(words, "inside"));
  const auto forEachValue = [&](const char *name, auto work) {
    const auto [from, to] = words.equal_range(name);
    for (auto word = from; word != to; ++word) work(word->second);
  };
  forEachValue("setting", writeSetting);
  forEachValue("address", [&](const std::string &text) { addAddress(container, text, inside); });
  Message up(RTM_NEWLINK, 0, linkOf(inside, IFF_UP));
  check("bring it up", container.send(up.add(IFLA_GSO_MAX_SIZE, gso)));
  forEachValue("route", [&](const std::string &text) { addRoute(container, text, inside, NLM_F_APPEND); });

  awaitForwarding(host, outside);
  // Setting the MAC, even to its current value, makes the kernel announce all addresses of an interface that is up
  // (gratuitous ARP, unsolicited neighbour advertisements).
  const Mac mac(wordOf(words, "mac"));
  Message same(RTM_NEWLINK, 0, linkOf(inside));
  check("announce", container.send(same.add(IFLA_ADDRESS, mac.bytes, sizeof mac.bytes)));
  // The multicast route comes last, so that a program that waits for it finds everything else in place. Without
  // NLM_F_APPEND it precedes another interface's multicast route, which applies again when this interface is gone.
  addRoute(container, "224.0.0.0/4 - 3 0 0", inside, 0);
  answerDone(host, outside, guarded);
}

}  // namespace

int main() {
  signal(SIGCHLD, SIG_IGN);
  Programs programs;
  std::string input;
  Words words;
  char chunk[65536];
  for (ssize_t got; (got = read(STDIN_FILENO, chunk, sizeof chunk)) > 0;) {
    input.append(chunk, got);
    size_t from = 0;
    for (size_t end; (end = input.find('\n', from)) != std::string::npos; from = end + 1) {
      const std::string line = input.substr(from, end - from);
      const size_t blank = line.find(' ');
      if (!line.empty()) {
        words.emplace(line.substr(0, blank), blank == std::string::npos ? "" : line.substr(blank + 1));
        continue;
      }
      id = wordOf(words, "id");
      const bool needsChecksumGuard = words.contains("make") || wordOf(words, "ingress") == "containerIngress";
      if (!words.contains("remove") && !programs.prepare(needsChecksumGuard)) {
        answer("failed load the BPF programs: weave-bpf ended without a reply. Install weave again");
        words.clear();
        continue;
      }
      const pid_t child = fork();
      if (child == 0) {
        alarm(kSecondsMax);
        if (words.contains("remove"))
          remove(words);
        else if (words.contains("gate"))
          gate(words, programs);
        else if (words.contains("drops"))
          answerDrops(programs);
        else
          attach(words, programs);
        return 0;
      }
      if (child < 0) answer("failed fork: " + std::string(strerror(errno)));
      words.clear();
    }
    input.erase(0, from);
  }
}
