// The packet thread and its event loop. Each round waits once, and then does a bounded piece of work for each source of
// input, so that neither sending nor receiving starves the other.
#include <poll.h>
#include <sched.h>
#include <sys/eventfd.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "datapath.h"
#include "io/time_slice.h"

namespace weave {
namespace {

// The most frames and bytes that one round of the loop reads from the TAP devices: as many as fit in one send, and few
// enough that incoming datagrams do not wait long.
constexpr unsigned framesPerRound = 64;
constexpr size_t bytesPerRound = 128 << 10;
// After writing this many frames in one round the thread yields the CPU, because they may fill a container's socket
// buffer before the reading program runs.
constexpr uint64_t burstFrames = 16;

}  // namespace

std::string Datapath::open() {
  std::string problem = taps.open(options.tap);
  if (problem.empty()) problem = udp.open(options.port);
  if (problem.empty()) problem = ownAddresses.open();
  // The Unix socket for TAP devices is opened after the UDP port. So a second datapath process fails to bind the port
  // before it can replace the socket file of the first.
  if (problem.empty()) problem = networks.open(options.socket + ".taps");
  if (!problem.empty()) return problem;
  if (options.fastPath) fastPaths.open();
  sharedTables.open("/proc");
  wakeup_ = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  if (wakeup_ < 0) return std::string("eventfd: ") + strerror(errno);
  const bool isWatching = poller.add(wakeup_, Poller::Kind::commands) && poller.add(udp.descriptor(), Poller::Kind::udp) &&
                          (fastPaths.descriptor() < 0 || poller.add(fastPaths.descriptor(), Poller::Kind::packets));
  if (!isWatching) return std::string("watch the sockets: ") + strerror(errno);
  // The short time slice is requested before the packet thread starts, because the sandbox forbids that system call.
  requestShortSlice();
  return "";
}

std::string Datapath::start() {
  const auto enter = [](void *self) -> void * {
    static_cast<Datapath *>(self)->run();
    return nullptr;
  };
  const int failed = pthread_create(&thread_, nullptr, enter, this);
  if (failed != 0) return std::string("start the packet thread: ") + strerror(failed);
  started_ = true;
  return "";
}

void Datapath::stop() {
  if (!started_) return;
  post([](Datapath &self) { self.stopping_ = true; });
  pthread_join(thread_, nullptr);
  taps.closeAll();
  started_ = false;
}

void Datapath::post(std::function<void(Datapath &)> command) {
  {
    std::lock_guard<std::mutex> hold(commandsLock_);
    commands_.push_back(std::move(command));
  }
  const uint64_t increment = 1;
  // The write fails only if the eventfd's counter is full, and then a wake-up is pending already.
  if (write(wakeup_, &increment, sizeof increment) < 0) return;
}

void Datapath::runCommands() {
  uint64_t count;
  if (read(wakeup_, &count, sizeof count) < 0) return;
  std::vector<std::function<void(Datapath &)>> commands;
  {
    std::lock_guard<std::mutex> hold(commandsLock_);
    commands.swap(commands_);
  }
  for (auto &command : commands) command(*this);
  outbox.flush();
}

void Datapath::run() {
  prctl(PR_SET_NAME, "weave-packets");
  now = lastTick_ = lastSecond_ = monotonicMicros();
  while (!stopping_) {
    const Poller::Ready ready = wait();
    if (ready.packets) fastPaths.drain();
    if (ready.commands) runCommands();
    // A command or a frame may create work for the timers, so the loop returns to the short tick interval.
    if (ready.commands || taps.hasFrames()) tickPause_ = tickInterval;
    if (now - lastTick_ >= tickPause_) tick();
    if (taps.hasFrames()) drainTap();
    if (ready.udp) drainUdp();
    tcpFallback.flushDue();
    // Loss recovery runs last, because the missing fragments may have arrived while the thread was not running.
    recovery.recoverDue();
  }
}

// Waits until there is input or a timer is due.
Poller::Ready Datapath::wait() {
  const Micros from = monotonicMicros();
  const Micros sinceTick = from - lastTick_;
  int timeoutMs = taps.hasFrames() || sinceTick >= tickPause_ ? 0 : static_cast<int>((tickPause_ - sinceTick) / 1000) + 1;
  // Wakes up within a millisecond if incomplete frames or batches of the TCP fallback are waiting.
  if (recovery.isWaiting() || tcpFallback.isWaiting()) timeoutMs = std::min(timeoutMs, 1);
  if (moderation_.takePause() && timeoutMs > 0) {
    // Pauses so that more frames collect in the TAP queues (moderation.h). An incoming datagram ends the pause.
    pollfd input = {udp.descriptor(), POLLIN, 0};
    constexpr timespec pause = {0, Moderation::pause * 1000};
    ppoll(&input, 1, &pause, nullptr);
  }
  const Poller::Ready ready = poller.wait(timeoutMs, taps.queues());
  now = monotonicMicros();
  slept += now - from;
  return ready;
}

void Datapath::drainTap() {
  const bool wasQuiet = moderation_.isQuiet(now);
  uint16_t network = defaultNetwork;
  VnetHeader vnet;
  unsigned frames = 0;
  size_t bytes = 0;
  while (frames < framesPerRound && bytes < bytesPerRound) {
    sender.prepareSlots();
    const ssize_t length = taps.read(&network, &vnet, sender.slots().parts(), sender.slots().partsTotal());
    if (length == 0) break;
    if (length < 0 && network != defaultNetwork) {
      networks.remove(network);
      continue;
    }
    if (length < 0) {
      taps.remove(defaultNetwork);
      events.tapGone();
      break;
    }
    frames++;
    bytes += static_cast<size_t>(length);
    counters.add(Counter::framesFromTap);
    counters.add(Counter::bytesFromTap, static_cast<uint64_t>(length));
    forwarder.forwardSlots(network, vnet, static_cast<size_t>(length));
    // A full batch is sent while its bytes are still in the CPU cache. A lone frame is sent without waiting for the
    // next read.
    if (outbox.isClosed() || (frames == 1 && wasQuiet)) outbox.flush();
  }
  outbox.flush();
  moderation_.noteRead(frames, monotonicMicros());
}

bool Datapath::drainUdp() {
  const auto written = [this] { return counters.at(static_cast<size_t>(Counter::framesToTap)); };
  const uint64_t before = written();
  const bool mayHoldMore = udp.read();
  now = monotonicMicros();
  udp.forEachDatagram([this](uint8_t *bytes, size_t length, const Address &from) { receiver.receive(bytes, length, from); });
  assembler.endBatch();
  outbox.flush();
  moderation_.noteWritten(written() - before);
  if (written() - before >= burstFrames) sched_yield();
  return mayHoldMore;
}

}  // namespace weave
