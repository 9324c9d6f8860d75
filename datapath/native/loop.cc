// The thread and its event loop. It drains TAP and UDP in turns, so that neither direction starves the other, and runs the
// router's commands between polls.
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "datapath.h"

namespace weave {
namespace {

// As many as fit in one send, and few enough that the other direction does not wait long.
constexpr unsigned framesPerRound = 64;
constexpr size_t bytesPerRound = 512 << 10;
constexpr unsigned roundsBetweenLooks = 16;

}  // namespace

Datapath::Datapath(DatapathOptions options, Emit emit)
    : options_(std::move(options)),
      emit_(std::move(emit)),
      udp_(counters_, [this](auto... what) { return sendTcpFallback(what...); }),
      outbox_(udp_, counters_),
      coalescer_([this](Coalescer::SuperFrame &super) {
        noteWritten(taps_.write(super.network, super.vnet, super.parts, super.count), super.frames, super.bytes);
      }),
      underlayMtu_(options_.underlayMtu),
      body_(new uint8_t[bodyBytesMax]),
      fastFrame_(new uint8_t[fastFrameBytesMax]),
      scratch_(new uint8_t[bodyBytesMax]) {
  nextFrame_ = randombytes_random();
  floodEpoch_ = randombytes_random();
}

std::string Datapath::start() {
  std::string problem = taps_.open(options_.tap, options_.allowUso);
  if (problem.empty()) problem = udp_.open(options_.port);
  // After the port, which a second process does not get.
  if (problem.empty()) problem = tapInbox_.open(options_.tapSocket);
  if (!problem.empty()) return problem;
  if (options_.fastPath) packets_.open();
  wakeup_ = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  if (wakeup_ < 0) return std::string("eventfd: ") + strerror(errno);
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
  started_ = false;
}

void Datapath::post(std::function<void(Datapath &)> command) {
  {
    std::lock_guard<std::mutex> hold(commandsLock_);
    commands_.push_back(std::move(command));
    commandsWaiting_ = true;
  }
  const uint64_t one = 1;
  if (write(wakeup_, &one, sizeof one) < 0) return;  // Full means that a wake-up is already under way.
}

void Datapath::runCommands() {
  if (!commandsWaiting_) return;
  uint64_t count;
  if (read(wakeup_, &count, sizeof count) < 0) return;
  std::vector<std::function<void(Datapath &)>> commands;
  {
    std::lock_guard<std::mutex> hold(commandsLock_);
    commands.swap(commands_);
    commandsWaiting_ = false;
  }
  for (auto &command : commands) command(*this);
  outbox_.flush();
}

void Datapath::run() {
  prctl(PR_SET_NAME, "weave-packets");
  now_ = lastTick_ = lastSecond_ = monotonicMicros();
  bool tapReady = true, udpReady = true;
  while (!stopping_) {
    runCommands();
    if (now_ - lastTick_ >= tickPause_) tick();
    recoverDue();
    for (unsigned round = 0; (tapReady || udpReady) && round < roundsBetweenLooks; round++) {
      now_ = monotonicMicros();
      if (tapReady) tapReady = drainTap();
      if (udpReady) udpReady = drainUdp();
    }
    // While busy it only checks for new events.
    const bool busy = tapReady || udpReady;
    const Micros sleptFrom = monotonicMicros();
    const Micros sinceTick = sleptFrom - lastTick_;
    const int patience =
        busy || sinceTick >= tickPause_ ? 0 : static_cast<int>((tickPause_ - sinceTick) / 1000) + 1;
    // Unfinished frames are due soon.
    const int patienceMs = recovering_.empty() ? patience : std::min(patience, 1);
    // A negative descriptor is skipped.
    pollfd ready[4] = {{wakeup_, POLLIN, 0},
                       {udp_.descriptor(), POLLIN, 0},
                       {packets_.descriptor(), POLLIN, 0},
                       {taps_.descriptor(), POLLIN, 0}};
    const int found = poll(ready, tapGone_ ? 3 : 4, patienceMs);
    now_ = monotonicMicros();
    slept_ += now_ - sleptFrom;
    if (found <= 0) continue;
    if (ready[0].revents != 0) commandsWaiting_ = true;
    udpReady = udpReady || ready[1].revents != 0;
    tapReady = !tapGone_ && (tapReady || ready[3].revents != 0);
    // There may be work from now on.
    if (tapReady || commandsWaiting_) tickPause_ = tickInterval;
    if (ready[2].revents != 0) drainFast();
  }
}

bool Datapath::drainTap() {
  if (tapGone_) return false;
  uint16_t network = defaultNetwork;
  VnetHeader vnet;
  unsigned frames = 0;
  size_t bytes = 0;
  bool isDry = false;
  while (frames < framesPerRound && bytes < bytesPerRound) {
    prepareSlots();
    const ssize_t length = taps_.read(&network, &vnet, slots_.parts(), slots_.partsTotal());
    if (length < 0 && network != defaultNetwork) {
      removeNetwork(network);
      continue;
    }
    if (length < 0) {
      tapGone_ = true;
      emitTapGone();
      return false;
    }
    if (length == 0) {
      isDry = true;
      break;
    }
    frames++;
    bytes += static_cast<size_t>(length);
    counters_.add(Counter::framesFromTap);
    counters_.add(Counter::bytesFromTap, static_cast<uint64_t>(length));
    takeFrame(network, vnet, static_cast<size_t>(length));
    // Sends while the bytes are in the processor's cache; the next frame reuses the memory.
    if (outbox_.isClosed()) outbox_.flush();
  }
  outbox_.flush();
  return !isDry;
}

// Sends the frame in the slots.
void Datapath::takeFrame(uint16_t network, VnetHeader &vnet, size_t length) {
  if (length >= ethernetBytes && sendZeroCopy(network, vnet, length)) return;
  uint8_t *body = body_.get();
  uint8_t *frame = body + bodyHeaderBytes;
  slots_.gather(body, length);
  Offload offload;
  if (length < ethernetBytes || !describeOffload(vnet, frame, length, length, &offload)) return drop(Counter::dropOffload);
  storeOffload(offload, body);
  sendFrame(network, body, bodyHeaderBytes + length);
}

bool Datapath::drainUdp() {
  const bool mayHoldMore = udp_.read();
  now_ = monotonicMicros();
  udp_.forEachRecord([this](uint8_t *bytes, size_t length, const Address &from) { receiveRecord(bytes, length, from); });
  endBatch();
  outbox_.flush();
  return mayHoldMore;
}

}  // namespace weave
