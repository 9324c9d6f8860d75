// build/testing/thread-bench: the whole packet thread without a thread, devices or rights, for datapath/testing/thread-bench.ts.
//
// It prints the UDP port on 127.0.0.1 that stands for all peers. Then each line of its input is a trial, a JSON list of steps for a
// new `Datapath`, and each line of its output tells what the last step caused. A trial runs in a child process, so that a crash is
// a result too: the line is then `null`.
#include <sched.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <fstream>
#include <iostream>

#include <nlohmann/json.hpp>

#include "../process/commands.h"

namespace weave {
namespace {

using Json = nlohmann::json;
using Bytes = std::vector<uint8_t>;

// The networks that the host has.
constexpr uint16_t networks[] = {defaultNetwork, 1, 2};

Bytes bytesOf(const Json &value) {
  const std::string &hex = value.get_ref<const std::string &>();
  Bytes bytes(hex.size() / 2);
  if (!hex.empty()) sodium_hex2bin(bytes.data(), bytes.size(), hex.data(), hex.size(), nullptr, nullptr, nullptr);
  return bytes;
}

// The kinds of the messages for the router.
Json events = Json::array();

bool noteEvent(Json &&event) {
  events.push_back(event.at("kind"));
  return true;
}

class Trial {
 public:
  Trial(int peersSocket, const Address &peers) : peersSocket_(peersSocket), peers_(peers) {
    for (uint16_t network : networks) {
      int ends[2];
      if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK, 0, ends) < 0) abort();
      if (!datapath_.taps.add(network, {ends[0]}).empty()) abort();
      bridges_[network] = ends[1];
    }
    if (!datapath_.udp.open(0).empty()) abort();
  }

  Json play(const Json &steps) {
    for (size_t at = 0; at + 1 < steps.size(); at++) take(steps[at]);
    collect();
    take(steps.back());
    return collect();
  }

 private:
  void take(const Json &step) {
    const std::string kind = step.at("kind");
    if (kind == "datagrams") {
      const Address from = parseAddress(step.at("host"), step.at("port"));
      std::vector<Bytes> batch;
      for (const Json &datagram : step.at("datagrams")) batch.push_back(bytesOf(datagram));
      for (Bytes &datagram : batch) datapath_.receiver.receive(datagram.data(), datagram.size(), from);
      datapath_.assembler.endBatch();
    } else if (kind == "tcp-fallback") {
      Bytes batch = bytesOf(step.at("batch"));
      datapath_.receiver.receiveTcpFallback(step.at("peer"), batch);
    } else if (kind == "frame") {
      const Bytes frame = bytesOf(step.at("frame"));
      if (write(bridges_.at(step.at("network")), frame.data(), frame.size()) < 0) abort();
      datapath_.poller.wait(0, datapath_.taps.queues());
      datapath_.drainTap();
    } else if (kind == "proc") {
      datapath_.sharedTables.open(step.at("directory"));
    } else if (kind == "file") {
      std::ofstream(step.at("path").get<std::string>()) << step.at("text").get<std::string>();
    } else if (kind == "wait") {
      datapath_.now += step.at("ms").get<Micros>() * 1_ms;
      datapath_.recovery.recoverDue();
    } else {
      parseCommand(step.dump())(datapath_);
    }
    datapath_.outbox.flush();
  }

  // The packets that have left the datapath, and the counters that have grown, since the last call.
  Json collect() {
    Json result = {{"events", std::exchange(events, Json::array())}};
    result["frames"] = result["datagrams"] = result["counters"] = Json::array();
    uint8_t buffer[4096];
    for (const auto &[network, bridge] : bridges_) {
      while (read(bridge, buffer, sizeof buffer) > 0) result["frames"].push_back(network);
    }
    // One processor handles loopback's datagrams in order, so this datagram of one byte comes last.
    const uint8_t last = 0;
    if (!datapath_.udp.send(peers_, &last, 1, 0)) abort();
    for (ssize_t length; (length = read(peersSocket_, buffer, sizeof buffer)) > 1;) {
      result["datagrams"].push_back(hexOf(buffer, length));
    }
    for (size_t index = 0; index < countersTotal; index++) {
      if (datapath_.counters.at(index) > counted_.at(index)) result["counters"].push_back(counterName(index));
    }
    counted_ = datapath_.counters;
    return result;
  }

  const int peersSocket_;
  const Address peers_;
  Datapath datapath_{DatapathOptions{}, noteEvent};
  // The far ends of the socket pairs that stand for TAP devices, by network.
  std::map<uint16_t, int> bridges_;
  Counters counted_;
};

[[noreturn]] void playInChild(const std::string &line, int peersSocket, const Address &peers) {
  // A mutant may crash or loop (docs/design/access-tests.md#packet-thread-mutants).
  const rlimit seconds = {2, 2};
  setrlimit(RLIMIT_CPU, &seconds);
  prctl(PR_SET_DUMPABLE, 0);
  cpu_set_t processors;
  CPU_ZERO(&processors);
  CPU_SET(sched_getcpu(), &processors);
  sched_setaffinity(0, sizeof processors, &processors);
  std::cout << Trial(peersSocket, peers).play(Json::parse(line)) << std::endl;
  _exit(0);
}

}  // namespace
}  // namespace weave

int main() {
  using namespace weave;
  // Children inherit the initialized libraries.
  const uint8_t key[keyBytes] = {};
  if (sodium_init() < 0 || !DatagramKey().set(Suite::aes256Gcm, Direction::sealing, key)) return 1;

  const int peersSocket = socket(AF_INET, SOCK_DGRAM, 0);
  sockaddr_in6 name = {};
  socklen_t length = toSocketAddress(parseAddress("127.0.0.1", 0), &name);
  auto *address = reinterpret_cast<sockaddr *>(&name);
  if (bind(peersSocket, address, length) < 0 || getsockname(peersSocket, address, &length) < 0) abort();
  const Address peers = fromSocketAddress(name);
  std::cout << peers.port << std::endl;

  for (std::string line; std::getline(std::cin, line);) {
    const pid_t child = fork();
    if (child == 0) playInChild(line, peersSocket, peers);
    int status = 0;
    if (child < 0 || waitpid(child, &status, 0) < 0) abort();
    if (status != 0) std::cout << "null" << std::endl;
  }
}
