// build/testing/path-histories: whole packet threads on a simulated network in virtual time, for datapath/testing/path-histories.ts,
// which describes the JSON. Each line of the input is a history, and each line of the output its result.
//
// The linker diverts the threads' system calls for the clock, for sending and for route look-ups to this file. The results come
// from the datagrams on the network, and not from what the threads report.
#include <deque>
#include <iostream>
#include <random>

#include <nlohmann/json.hpp>

#include "../process/commands.h"

namespace weave {
namespace {

using Json = nlohmann::json;

constexpr uint16_t port = 6783;
// Longer than any heartbeat but those that search the MTU, which the simulation tells apart by their type.
constexpr size_t frameBytesMin = 200;

std::mt19937 generator;

double draw() { return std::uniform_real_distribution<double>()(generator); }

Address addressOf(unsigned host, bool isPrivate) {
  return parseAddress((isPrivate ? "10.0.0." : "198.51.100.") + std::to_string(host), port);
}

Micros microsOf(const Json &from, const char *name) { return static_cast<Micros>(from.value(name, 0.0) * 1000); }

// One direction between two hosts: a queue in front of a line of limited rate.
struct Link {
  Micros delay = 0, jitter = 0, queue = 0;
  double loss = 1, kbits = 0;
  bool dropsFrames = false;
  Micros busyUntil = 0;

  // When a datagram that enters now arrives; 0: it is lost.
  Micros arrival(size_t bytes, Micros now) {
    if (draw() < loss) return 0;
    const Micros begin = std::max(now, busyUntil);
    if (begin - now > queue) return 0;
    busyUntil = begin + (kbits == 0 ? 0 : static_cast<Micros>(bytes * 8000 / kbits));
    return busyUntil + delay + static_cast<Micros>(draw() * jitter);
  }
};

// Frames from one host to another: at a fixed rate, or as fast as TCP Reno sends.
struct Flow {
  unsigned from, to;
  double perSecond;
  size_t bytes;
  Micros endsAt;
  double window = 10, threshold = 1e9;
  unsigned underWay = 0;
  Micros roundTrip = 100_ms, reducedAt = 0;
  Json moves = Json::array();
  unsigned sent = 0, delivered = 0;
};

// A frame on its way. `visited` has a bit for each host that it has passed.
struct Passage {
  Flow *flow = nullptr;
  Micros sentAt = 0;
  unsigned visited = 0;
};

struct Host {
  std::unique_ptr<Datapath> datapath;
  bool hasPrivate = false;
  // Each host has a clock of its own.
  Micros clockOffset = 0;
  double clockRate = 1;
};

class History;
History *playing = nullptr;

class History {
 public:
  explicit History(const Json &plan) : plan_(plan), hosts_(plan.at("hosts").get<size_t>() + 1) {
    playing = this;
    generator.seed(plan.at("seed").get<uint32_t>());
    for (const Json &host : plan.value("privateHosts", Json::array())) hosts_.at(host).hasPrivate = true;
    for (const Json &change : plan.at("links")) at(microsOf(change, "atMs"), [this, &change] { changeLinks(change); });
    for (unsigned host = 1; host < hosts_.size(); host++) at(0, [this, host] { launch(host); });
    for (const Json &flow : plan.at("flows")) {
      const Micros endsAt = flow.contains("untilMs") ? microsOf(flow, "untilMs") : UINT64_MAX;
      flows_.push_back({flow.at("from"), flow.at("to"), flow.value("perSecond", 0.0), flow.value("bytes", 1000U), endsAt});
      at(microsOf(flow, "atMs"), [this, &started = flows_.back()] { pump(started); });
    }
  }

  Json play() {
    const Micros end = microsOf(plan_, "durationMs");
    while (!agenda_.empty() && agenda_.begin()->first <= end) {
      auto next = agenda_.extract(agenda_.begin());
      now_ = next.key();
      next.mapped()();
    }
    Json flows = Json::array();
    for (const Flow &flow : flows_) flows.push_back({{"moves", flow.moves}, {"sent", flow.sent}, {"delivered", flow.delivered}});
    return {{"flows", flows}, {"loops", loops_}, {"strayProbes", strayProbes_}, {"heartbeatBytes", heartbeatBytes_}};
  }

  Micros clock() const { return hosts_[running_].clockOffset + static_cast<Micros>(now_ * hosts_[running_].clockRate); }

  Address sourceFor(const Address &to) const { return addressOf(running_, isPrivate(to) && hosts_[running_].hasPrivate); }

  void send(const Address &to, const uint8_t *bytes, size_t length) {
    const Address source = sourceFor(to);
    if (isPrivate(to) && !isPrivate(source)) return void(strayProbes_++);
    const unsigned receiver = to.ip[15];
    const bool isFrame = bytes[1] == datagramData && length >= frameBytesMin && passage_.flow != nullptr;
    const Passage passage = isFrame ? std::exchange(passage_, {}) : Passage{};
    if (!isFrame) heartbeatBytes_ += length + 28;
    if (isFrame && passage.flow->from == running_) noteFirstHop(*passage.flow, receiver, isPrivate(to));
    Link &link = links_[{running_, receiver, isPrivate(to)}];
    const Micros arrival = isFrame && link.dropsFrames ? 0 : link.arrival(length + 28, now_);
    if (arrival == 0) return lose(passage);
    Address from = source;
    // The last byte of an address names the host.
    if (isPrivate(to) && plan_.value("isPrivateTranslated", false)) from.ip[14] = 99;
    memcpy(from.local.data(), to.ip, from.local.size());
    at(arrival, [=, this, datagram = std::vector<uint8_t>(bytes, bytes + length)]() mutable {
      arrive(receiver, passage, [&](Datapath &datapath) { datapath.receiver.receive(datagram.data(), datagram.size(), from); });
    });
  }

 private:
  void at(Micros time, std::function<void()> action) { agenda_.emplace(time, std::move(action)); }

  template <typename Action>
  void run(unsigned host, Action action) {
    running_ = host;
    Datapath &datapath = *hosts_[host].datapath;
    datapath.now = clock();
    action(datapath);
    datapath.outbox.flush();
  }

  void changeLinks(const Json &change) {
    const unsigned from = change.at("from"), to = change.at("to");
    const auto apply = [&](Link &link) {
      link = {microsOf(change, "delayMs"), microsOf(change, "jitterMs"), microsOf(change, "queueMs"),
              change.value("loss", 0.0),   change.value("kbits", 0.0),   change.value("dropsFrames", false)};
    };
    apply(links_[{from, to, change.value("isPrivate", false)}]);
    if (!change.value("isOneWay", false)) apply(links_[{to, from, change.value("isPrivate", false)}]);
  }

  // Each host has a control connection and a session with each other one, and every other host is a relay.
  void launch(unsigned self) {
    Host &host = hosts_[self];
    host.clockOffset = 1000_s + static_cast<Micros>(draw() * 1e11);
    host.clockRate = 1 + (draw() - 0.5) * 100e-6;
    running_ = self;
    host.datapath = std::make_unique<Datapath>(DatapathOptions{}, [](Json &&) { return true; });
    const auto tell = [&](const Json &command) { run(self, parseCommand(command.dump())); };
    const auto keyOf = [](unsigned number) { return std::string(60, 'a') + std::to_string(1000 + number); };
    const Json none = Json::array();
    std::vector<unsigned> others;
    for (unsigned other = 1; other < hosts_.size(); other++) {
      if (other != self) others.push_back(other);
    }
    Json addresses = Json::array({{{"address", formatHost(addressOf(self, false))}, {"isTunnel", false}}});
    const Json tunnelHosts = plan_.value("tunnelHosts", none);
    const bool isTunnel = std::count(tunnelHosts.begin(), tunnelHosts.end(), self) > 0;
    if (host.hasPrivate) addresses.push_back({{"address", formatHost(addressOf(self, true))}, {"isTunnel", isTunnel}});
    const bool isEncrypted = plan_.value("isEncrypted", true);
    tell({{"kind", "configure"}, {"shortId", self}, {"requireSealed", isEncrypted}});
    tell({{"kind", "underlay"}, {"mtu", 1500}, {"addresses", addresses}});
    tell({{"kind", "floods"}, {"set", Json::array({{{"source", self}, {"hops", others}}})}, {"remove", none}});
    for (unsigned other : others) {
      std::vector<unsigned> hops = others;
      std::stable_partition(hops.begin(), hops.end(), [other](unsigned hop) { return hop == other; });
      const bool isPrivate = plan_.value("isConfiguredPrivate", false) && host.hasPrivate && hosts_[other].hasPrivate;
      const Json peer = {{"shortId", other},
                         {"name", ""},
                         {"key", keyOf(other)},
                         {"hops", hops},
                         {"endpoint", toJson(addressOf(other, isPrivate))}};
      tell({{"kind", "peers"}, {"set", Json::array({peer})}, {"remove", none}});
      const Json session = {{"localIndex", other},
                            {"remoteIndex", self},
                            {"peer", other},
                            {"suite", isEncrypted ? "aes-256-gcm" : "none"},
                            {"sendKey", keyOf(10 * self + other)},
                            {"receiveKey", keyOf(10 * other + self)},
                            {"sending", true},
                            {"relays", true},
                            {"lifetimeMs", 86'400'000}};
      tell({{"kind", "sessions"}, {"set", Json::array({session})}, {"remove", none}});
    }
    at(static_cast<Micros>(draw() * tickInterval), [this, self] { tick(self); });
  }

  void tick(unsigned host) {
    run(host, [](Datapath &datapath) {
      datapath.slept += tickInterval;
      datapath.tick();
    });
    at(now_ + tickInterval + static_cast<Micros>(draw() * 1_ms), [this, host] { tick(host); });
  }

  void pump(Flow &flow) {
    if (now_ >= flow.endsAt) return;
    if (flow.perSecond > 0) {
      sendFrame(flow);
      return at(now_ + static_cast<Micros>((0.5 + draw()) * 1_s / flow.perSecond), [this, &flow] { pump(flow); });
    }
    while (flow.underWay < flow.window) sendFrame(flow);
  }

  void sendFrame(Flow &flow) {
    flow.sent++;
    flow.underWay++;
    const std::vector<uint8_t> body(flow.bytes);
    arrive(flow.from, {&flow, now_, 0}, [&](Datapath &datapath) {
      datapath.sender.send(*datapath.peers.find(flow.to), defaultNetwork, body.data(), body.size());
    });
  }

  // Runs a host with a frame or a heartbeat. A frame that the host neither takes nor sends on is lost.
  template <typename Action>
  void arrive(unsigned host, Passage passage, Action action) {
    if ((passage.visited >> host & 1) != 0) loops_++;
    passage.visited |= 1U << host;
    const bool isDelivered = passage.flow != nullptr && passage.flow->to == host;
    passage_ = isDelivered ? Passage{} : passage;
    run(host, action);
    lose(std::exchange(passage_, {}));
    if (isDelivered) deliver(passage);
  }

  void deliver(const Passage &passage) {
    Flow &flow = *passage.flow;
    flow.delivered++;
    if (flow.perSecond > 0) return;
    at(now_ + links_[{flow.to, flow.from, false}].delay, [this, &flow, sentAt = passage.sentAt] {
      flow.roundTrip = now_ - sentAt;
      flow.window = std::min(1000.0, flow.window + (flow.window < flow.threshold ? 1 : 1 / flow.window));
      flow.underWay--;
      pump(flow);
    });
  }

  void lose(const Passage &passage) {
    if (passage.flow == nullptr || passage.flow->perSecond > 0) return;
    at(now_ + passage.flow->roundTrip, [this, &flow = *passage.flow, sentAt = passage.sentAt] {
      if (sentAt > flow.reducedAt) {
        flow.threshold = flow.window = std::max(2.0, flow.window / 2);
        flow.reducedAt = now_;
      }
      flow.underWay--;
      pump(flow);
    });
  }

  void noteFirstHop(Flow &flow, unsigned hop, bool isPrivate) const {
    const std::string path = hop != flow.to ? "relay " + std::to_string(hop) : isPrivate ? "private" : "public";
    if (flow.moves.empty() || flow.moves.back().at("path") != path) flow.moves.push_back({{"atMs", now_ / 1_ms}, {"path", path}});
  }

  const Json &plan_;
  // Host 0 does not exist.
  std::vector<Host> hosts_;
  std::map<std::tuple<unsigned, unsigned, bool>, Link> links_;
  std::deque<Flow> flows_;
  std::multimap<Micros, std::function<void()>> agenda_;
  Micros now_ = 0;
  unsigned running_ = 0;
  // The frame that the running host holds.
  Passage passage_;
  unsigned loops_ = 0, strayProbes_ = 0;
  uint64_t heartbeatBytes_ = 0;
};

// The destination of the last route look-up.
Address lookedUp;

void fillRandom(void *buffer, size_t size) {
  for (size_t at = 0; at < size; at++) static_cast<uint8_t *>(buffer)[at] = static_cast<uint8_t>(generator());
}

randombytes_implementation seededRandom = {
    [] { return "seeded"; }, [] { return static_cast<uint32_t>(generator()); }, nullptr, nullptr, fillRandom, nullptr};

}  // namespace

// Replaces the function in reports.cc. Nothing reads the reports here, and building them would take half of the time.
void Reports::reportCounters() { events_.clearPathNews(); }

}  // namespace weave

using namespace weave;

extern "C" {

int __wrap_clock_gettime(clockid_t, timespec *time) {
  const Micros now = playing == nullptr ? 0 : playing->clock();
  *time = {static_cast<time_t>(now / 1_s), static_cast<long>(now % 1_s * 1000)};
  return 0;
}

ssize_t __wrap_sendmsg(int, msghdr *message, int) {
  const iovec &part = *message->msg_iov;
  uint16_t segment = static_cast<uint16_t>(part.iov_len);
  for (cmsghdr *header = CMSG_FIRSTHDR(message); header != nullptr; header = CMSG_NXTHDR(message, header)) {
    if (header->cmsg_level == IPPROTO_UDP) memcpy(&segment, CMSG_DATA(header), sizeof segment);
  }
  const Address to = fromSocketAddress(*static_cast<const sockaddr_in6 *>(message->msg_name));
  for (size_t at = 0; at < part.iov_len; at += segment) {
    playing->send(to, static_cast<const uint8_t *>(part.iov_base) + at, std::min<size_t>(segment, part.iov_len - at));
  }
  return static_cast<ssize_t>(part.iov_len);
}

int __wrap_connect(int, const sockaddr_in6 *name, socklen_t) {
  if (name->sin6_family != AF_UNSPEC) lookedUp = fromSocketAddress(*name);
  return 0;
}

int __wrap_getsockname(int, sockaddr_in6 *name, socklen_t *length) {
  *length = toSocketAddress(playing->sourceFor(lookedUp), name);
  return 0;
}
}

int main() {
  randombytes_set_implementation(&seededRandom);
  if (sodium_init() < 0) return 1;
  for (std::string line; std::getline(std::cin, line);) {
    const Json plan = Json::parse(line);
    std::cout << History(plan).play().dump() << std::endl;
  }
}
