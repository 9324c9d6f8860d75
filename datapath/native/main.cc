// The datapath process: `weave-datapath --socket PATH [--tap NAME] [--port N] [--underlay-mtu N] [--fast-path]`. Its
// packet thread forwards packets, and its main thread exchanges the messages of datapath/process-messages.ts with the
// router. The process keeps running, with all its state, while the router is down. It drops all privileges (sandbox.h)
// before it reads its first packet.
#include <sodium.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <charconv>
#include <csignal>

#include "process/commands.h"
#include "process/event_queue.h"
#include "process/log.h"
#include "process/router_socket.h"
#include "process/sandbox.h"
#include "process/socket_holder.h"

namespace weave {
namespace {

// The exit statuses of the process. `tapGone` means that another program deleted the TAP device.
enum class Exit { stopped = 0, failed = 1, alreadyRunning = 3, tapGone = 4 };

EventQueue events;
Datapath *datapath = nullptr;

[[noreturn]] void end(Exit code, const std::string &reason) {
  if (datapath != nullptr) datapath->stop();
  logAlways(reason);
  _exit(static_cast<int>(code));
}

void check(const std::string &problem) {
  if (!problem.empty()) throw std::runtime_error(problem);
}

uint16_t numberOf(const std::string &flag, const std::string &text, size_t min, size_t max) {
  uint16_t value = 0;
  const char *last = text.data() + text.size();
  if (std::from_chars(text.data(), last, value).ptr == last && value >= min && value <= max) return value;
  throw std::invalid_argument(flag + " needs a number from " + std::to_string(min) + " to " + std::to_string(max));
}

DatapathOptions readOptions(const std::vector<std::string> &words) {
  DatapathOptions options;
  for (size_t at = 0; at < words.size(); at++) {
    const std::string &flag = words[at];
    const auto value = [&] { return ++at < words.size() ? words[at] : ""; };
    if (flag == "--socket") {
      options.socket = value();
    } else if (flag == "--tap") {
      options.tap = value();
    } else if (flag == "--port") {
      options.port = numberOf(flag, value(), 1, UINT16_MAX);
    } else if (flag == "--underlay-mtu") {
      options.underlayMtu = numberOf(flag, value(), underlayMtuMin, underlayMtuMax);
    } else if (flag == "--fast-path") {
      options.fastPath = true;
    } else {
      throw std::invalid_argument("unknown option " + flag);
    }
  }
  if (options.socket.empty()) throw std::invalid_argument("--socket PATH is missing");
  return options;
}

// Uses each cipher once as a self-test. OpenSSL loads a cipher at its first use, which the sandbox would not allow
// later.
void loadCiphers() {
  if (sodium_init() < 0) throw std::runtime_error("cannot initialize libsodium");
  const uint8_t zeros[keyBytes] = {};
  for (Suite suite : {Suite::aes256Gcm, Suite::chacha20Poly1305}) {
    uint8_t datagram[headerBytes + tagBytes] = {};
    DatagramKey sealing, opening;
    if (!sealing.set(suite, Direction::sealing, zeros) || !opening.set(suite, Direction::opening, zeros)) {
      throw std::runtime_error(std::string(Aead::library()) + " lacks a cipher");
    }
    sealing.seal(datagram, 0);
    if (!opening.open(datagram, 0)) throw std::runtime_error(std::string(Aead::library()) + " failed its self-test");
  }
}

// Raises the limit of open files to the hard limit, because each queue of each network's TAP device is a descriptor.
void raiseDescriptorLimit() {
  rlimit limit = {};
  if (getrlimit(RLIMIT_NOFILE, &limit) < 0) return;
  limit.rlim_cur = limit.rlim_max;
  setrlimit(RLIMIT_NOFILE, &limit);
}

// Returns a descriptor that SIGTERM makes readable.
int watchSignals() {
  signal(SIGPIPE, SIG_IGN);
  signal(SIGXFSZ, SIG_IGN);
  sigset_t ending;
  sigemptyset(&ending);
  sigaddset(&ending, SIGTERM);
  sigprocmask(SIG_BLOCK, &ending, nullptr);
  return signalfd(-1, &ending, SFD_CLOEXEC);
}

void obey(const std::string &line) {
  if (line == R"({"kind":"stop"})") end(Exit::stopped, "stopped by the router; the TAP device stays");
  datapath->post(parseCommand(line));
}

// Passes datagrams of the TCP fallback, which the router got over its control connection with `peer`, to the packet
// thread. `Receiver` validates them there.
void receiveDatagrams(uint32_t peer, std::vector<uint8_t> datagrams) {
  datapath->post([peer, batch = std::move(datagrams)](Datapath &self) mutable { self.receiver.receiveTcpFallback(peer, batch); });
}

void passEvents(RouterSocket &router) {
  for (const nlohmann::json &event : events.takeAll()) {
    if (event["kind"] == "tap-gone") end(Exit::tapGone, "the TAP device " + datapath->options.tap + " is gone");
    if (event["kind"] == "tcp-fallback") {
      router.sendBatch(event["peer"], event["datagrams"].get_binary());
    } else {
      router.sendLine(event.dump());
    }
  }
}

[[noreturn]] void run(const DatapathOptions &options) {
  if (RouterSocket::isServed(options.socket)) end(Exit::alreadyRunning, "another datapath process serves " + options.socket);
  umask(077);
  raiseDescriptorLimit();
  loadCiphers();
  const int signals = watchSignals();
  if (signals < 0 || events.descriptor() < 0) throw std::runtime_error("no file descriptor is free");
  datapath = new Datapath(options, [](nlohmann::json &&event) { return events.push(std::move(event)); });
  // If two processes start at the same time, the second cannot bind the UDP port and ends here.
  check(datapath->open());
  SocketHolder holder(options.socket + ".held");
  RouterSocket router(options.socket, {obey, receiveDatagrams});
  check(enterSandbox(datapath->ownAddresses.descriptor()));
  check(datapath->start());
  logLine("serves " + options.socket + ", TAP " + options.tap + ", UDP port " + std::to_string(options.port) +
          "; dropped all privileges");
  for (;;) {
    std::vector<pollfd> watched = {{signals, POLLIN, 0}, {events.descriptor(), POLLIN, 0}};
    const timespec *timeout = holder.watch(&watched);
    router.watch(&watched);
    ppoll(watched.data(), watched.size(), timeout, nullptr);
    if (watched[0].revents != 0) end(Exit::stopped, "ended by SIGTERM; the TAP device stays");
    if (watched[1].revents != 0) passEvents(router);
    holder.serve(&watched[2]);
    router.serve(&watched[4]);
  }
}

}  // namespace
}  // namespace weave

int main(int count, char **words) {
  try {
    weave::run(weave::readOptions({words + 1, words + count}));
  } catch (const std::exception &error) {
    weave::end(weave::Exit::failed, std::string("cannot run: ") + error.what());
  }
}
