// Two ends without threads, devices or rights, that talk to each other over loopback: every frame from one end's TAP comes out of
// the other's exactly once, as it was, and in order within its flow. Frames of every size go straight or the long way, at once or
// after waiting, in fragments for any MTU, in every suite, over either family. With every other seed datagrams are lost: then the
// output is still part of the input, and a TCP flow never steps back. The TAPs are socket pairs that keep messages apart, and
// truncate those longer than the buffer, as a TAP does. Built with sanitizers by run.sh; prints the seed that repeats a fault.
// Two networks have the same MACs and addresses, and no frame changes its network.
//
//   pair [SECONDS] [SEED]
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <random>

#include "../datapath.h"
#include "seeds.h"

namespace weave {

using Bytes = std::vector<uint8_t>;

void require(bool holds, const char *what) {
  if (holds) return;
  printf("FAULT: %s\n", what);
  exit(1);
}

constexpr size_t burstBytesMax = 64 << 10;
constexpr size_t floodedBytesMax = 3000;
constexpr unsigned flowsTotal = 12;
constexpr uint16_t networks[] = {defaultNetwork, 0x1234};

enum class Kind { plain, udp, tcp };

// Frames of one source MAC in one network, whose order must hold.
struct Flow {
  uint8_t number;
  unsigned side;  // Index of its network.
  Kind kind;
  unsigned ipVersion;
  bool isFlooded;
  bool mayFragment;
  uint16_t identification;
  uint32_t sequence;
  uint32_t next;               // Where the TCP bytes that came out end.
  std::vector<Bytes> in, out;  // Packets since the last check.
};

class FuzzGround {
 public:
  explicit FuzzGround(uint64_t seed)
      : random_(seed), isLossy_(seed % 2 == 1), one_(DatapathOptions{}, [](nlohmann::json &&) { return true; }),
        two_(DatapathOptions{}, [](nlohmann::json &&) { return true; }) {
    openEnd(one_, farOne_);
    openEnd(two_, farTwo_);
    host_ = oneOf(2) ? "127.0.0.1" : "::1";
    introduce(one_, 1, two_, 2);
    introduce(two_, 2, one_, 1);
    // A relay that never gets a session.
    one_.setPeer({3, "three", parseAddress(host_, 9), {3}, {3}, {}});
    for (uint16_t network : networks) one_.macs.learn(macIn(network, 0x020000000002), 2);
    for (unsigned i = 0; i < flowsTotal; i++) {
      const Kind kind = static_cast<Kind>(below(3));
      const uint32_t sequence = static_cast<uint32_t>(random_());
      flows_.push_back({static_cast<uint8_t>(i),
                        0,
                        kind,
                        oneOf(2) ? 4U : 6U,
                        oneOf(6),
                        oneOf(2),
                        static_cast<uint16_t>(random_()),
                        sequence,
                        sequence,
                        {},
                        {}});
      flows_.push_back(flows_.back());
      flows_.back().side = 1;
    }
    join();
    setMtu();
  }

  ~FuzzGround() {
    for (int fd : {farOne_[0], farOne_[1], farTwo_[0], farTwo_[1]}) close(fd);
    for (const Datapath *end : {&one_, &two_}) {
      for (uint16_t network : networks) close(end->taps.writers_[network]);
      close(end->udp.descriptor());
    }
  }

  void step() {
    if (oneOf(8)) setMtu();
    if (oneOf(8)) join();
    if (!isLossy_ && oneOf(6)) interrupt();
    burst(20);
    sendTcpFallback();
    for (Flow &flow : flows_) check(flow);
  }

 private:
  unsigned below(unsigned bound) { return static_cast<unsigned>(random_() % bound); }
  bool oneOf(unsigned times) { return below(times) == 0; }

  static void openEnd(Datapath &end, int (&far)[2]) {
    for (unsigned side : {0, 1}) far[side] = addTap(end, networks[side]);
    end.taps.uso_ = true;
    if (!end.udp.open(0).empty()) abort();
  }

  // Returns the far end of the TAP.
  static int addTap(Datapath &end, uint16_t network) {
    int fds[2];
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK, 0, fds) < 0) abort();
    // Frames that waited come with those of the next burst, and are read when all are there.
    const int room = 4 << 20;
    for (int fd : fds) {
      if (setsockopt(fd, SOL_SOCKET, SO_SNDBUFFORCE, &room, sizeof room) < 0) abort();
    }
    if (!end.taps.add(network, {fds[0]}).empty()) abort();
    return fds[1];
  }

  static uint16_t portOf(const Datapath &end) {
    sockaddr_in6 name = {};
    socklen_t length = sizeof name;
    if (getsockname(end.udp.descriptor(), reinterpret_cast<sockaddr *>(&name), &length) < 0) abort();
    return ntohs(name.sin6_port);
  }

  void introduce(Datapath &self, uint32_t own, const Datapath &other, uint32_t its) {
    self.peers.setOwnId(own);
    self.sessions.requireSealing(false);
    self.setPeer({its, "peer", parseAddress(host_, portOf(other)), {its, 3}, {static_cast<uint8_t>(its)}, {}});
    self.peers.setFlood(own, {its});
  }

  void join() {
    const Suite suites[] = {Suite::none, Suite::nacl, Suite::aes256Gcm, Suite::chacha20Poly1305};
    const Suite suite = suites[below(4)];
    uint8_t keys[2][keyBytes] = {};
    for (auto &key : keys) store64(key, ++keys_);
    // Install the receiver's session first, or it could not open a frame that is sent at once.
    for (unsigned end : {1U, 0U}) {
      std::unique_ptr<Session> session(new Session);
      session->localIndex = session->remoteIndex = static_cast<uint32_t>(keys_);
      session->peer = 2 - end;
      session->suite = suite;
      session->sending = true;
      if (!session->sendKey.set(suite, Direction::sealing, keys[end])) abort();
      if (!session->receiveKey.set(suite, Direction::opening, keys[1 - end])) abort();
      session->lifetime = 1000_s;
      (end == 0 ? one_ : two_).sessions.set(std::move(session));
    }
  }

  void setMtu() {
    PathMtu &mtu = one_.peers.find(2)->mtu;
    mtu.restart();
    mtu.setCeiling(underlayMtuMin + below(oneOf(3) ? underlayMtuMax - underlayMtuMin + 1 : 1000));
    if (mtu.size() < PathMtu::base) return;
    for (size_t size : mtu.due({one_.now, true, 0, -1})) mtu.echoed(size, one_.now, one_.now);
  }

  // Makes frames wait for a session or a hop. Later frames must not overtake them.
  void interrupt() {
    Peer &peer = *one_.peers.find(2);
    if (oneOf(2)) {
      const std::vector<Session *> sessions = peer.sessions;
      for (const Session *session : sessions) one_.sessions.remove(session->localIndex);
      burst(8);
      join();
      setMtu();
    } else {
      peer.path.state = PathState::dead;
      burst(8);
      peer.path.state = PathState::alive;
    }
  }

  void burst(unsigned framesMost) {
    size_t bytes = 0;
    for (unsigned frames = 1 + below(framesMost); frames > 0 && bytes < burstBytesMax; frames--)
      bytes += hand(flows_[below(2 * flowsTotal)]);
    one_.poller.wait(0, one_.taps.queues());
    while (one_.taps.hasFrames()) one_.drainTap();
  }

  // Gives a frame of the flow to the first end's TAP.
  size_t hand(Flow &flow) {
    VnetHeader vnet;
    Bytes frame = headersOf(flow);
    if (flow.kind == Kind::plain) {
      const size_t most = flow.isFlooded ? floodedBytesMax : frameBytesMax + 20;
      const size_t usual = ethernetBytes + below(oneOf(8) ? static_cast<unsigned>(most - ethernetBytes) : 2000);
      frame.resize(oneOf(20) ? most - below(24) : usual);
      for (size_t at = ethernetBytes; at < frame.size(); at++) frame[at] = static_cast<uint8_t>(random_());
    } else {
      addTransport(flow, frame, &vnet);
    }
    iovec parts[2] = {{&vnet, sizeof vnet}, {frame.data(), frame.size()}};
    if (writev(farOne_[flow.side], parts, 2) < 0) abort();
    frame.resize(std::min(frame.size(), frameBytesMax));
    for (Bytes &packet : packetsOf(vnet, frame)) flow.in.push_back(std::move(packet));
    return frame.size();
  }

  Bytes headersOf(const Flow &flow) {
    Bytes frame(12, flow.isFlooded ? 0xff : 0);
    if (!flow.isFlooded) storeMac(frame.data(), 0x020000000002);
    storeMac(frame.data() + 6, 0x020000000100 + flow.number);
    if (flow.kind == Kind::plain) return frame.insert(frame.end(), {0x90, 0x00}), frame;
    if (flow.ipVersion == 4) return frame.insert(frame.end(), {0x08, 0x00}), frame;
    return frame.insert(frame.end(), {0x86, 0xdd}), frame;
  }

  // A segment, a datagram or a super-frame, with a checksum to be made or, of UDP, made already.
  void addTransport(Flow &flow, Bytes &frame, VnetHeader *vnet) {
    const bool isTcp = flow.kind == Kind::tcp;
    const bool isSuper = !flow.isFlooded && oneOf(2);
    const bool isMade = !isTcp && !isSuper && oneOf(6);
    const size_t segment = 200 + 100 * below(11);
    const size_t payload = isSuper    ? segment * (1 + below(40)) + 1 + below(static_cast<unsigned>(segment))
                           : oneOf(3) ? 1 + below(2000)
                                      : segment;
    const size_t network = frame.size();
    const size_t start = network + (flow.ipVersion == 4 ? 20 : 40);
    const size_t headers = start + (isTcp ? 32 : 8);
    frame.resize(headers + payload);
    uint8_t *ip = &frame[network];
    if (flow.ipVersion == 4) {
      ip[0] = 0x45;
      store16(ip + 2, static_cast<uint16_t>(frame.size() - network));
      store16(ip + 4, flow.identification);
      store16(ip + 6, flow.mayFragment ? 0 : 0x4000);
      ip[8] = 64;
      ip[9] = isTcp ? 6 : 17;
      flow.identification = static_cast<uint16_t>(flow.identification + (payload + segment - 1) / segment);
    } else {
      ip[0] = 0x60;
      store16(ip + 4, static_cast<uint16_t>(frame.size() - start));
      ip[6] = isTcp ? 6 : 17;
      ip[7] = 64;
    }
    uint8_t *transport = &frame[start];
    if (isTcp) {
      store32(transport + 4, flow.sequence);
      transport[12] = 0x80;
      transport[13] = 0x10;
    } else {
      store16(transport + 4, static_cast<uint16_t>(frame.size() - start));
    }
    for (size_t i = 0; i < payload; i++) frame[headers + i] = byteAt(flow, flow.sequence + static_cast<uint32_t>(i));
    flow.sequence += static_cast<uint32_t>(payload);
    Transport found;
    require(findTransport(frame.data(), frame.size(), frame.size(), &found), "the frame is one");
    storeLengths(frame.data(), found, frame.size());
    vnet->flags = 1;
    vnet->checksumStart = static_cast<uint16_t>(start);
    vnet->checksumOffset = isTcp ? 16 : 6;
    if (isSuper) {
      vnet->gsoType = !isTcp ? 5 : flow.ipVersion == 4 ? 1 : 4;
      vnet->gsoSize = static_cast<uint16_t>(segment);
    }
    if (!isMade) return;
    frame = packetsOf(*vnet, frame).front();
    *vnet = VnetHeader{};
  }

  static uint8_t byteAt(const Flow &flow, uint32_t sequence) {
    return static_cast<uint8_t>((sequence * 2654435761U >> 24) + 2 * flow.number + flow.side);
  }

  // Normalizes a frame to the packets that a container would see: UDP checksums computed, TCP checksums and meaningless
  // identifications cleared, UDP super-frames segmented.
  static std::vector<Bytes> packetsOf(const VnetHeader &vnet, const Bytes &frame) {
    if (vnet.flags == 0) return {frame};
    Transport transport;
    require(findTransport(frame.data(), frame.size(), frame.size(), &transport), "a checksum belongs to a transport");
    std::vector<Bytes> packets;
    if (transport.checksumOffset == 16) {
      packets.push_back(frame);
      store16(&packets[0][transport.start + 16], 0);
      packets[0].insert(packets[0].end(),
                        {vnet.gsoType, static_cast<uint8_t>(vnet.gsoSize >> 8), static_cast<uint8_t>(vnet.gsoSize)});
      return packets;
    }
    VnetHeader cut = vnet;
    if (vnet.gsoType == 0) cut.gsoSize = 65535;
    Bytes scratch(frameBytesMax);
    segmentUdp(frame.data(), frame.size(), cut, scratch.data(),
               [&](uint8_t *bytes, size_t length) { packets.emplace_back(bytes, bytes + length); });
    return packets;
  }

  static Bytes withoutIdentification(Bytes packet) {
    Transport transport;
    if (findTransport(packet.data(), packet.size(), packet.size(), &transport) && transport.ipVersion == 4 &&
        (packet[transport.network + 6] & 0x40) != 0) {
      store16(&packet[transport.network + 4], 0);
      store16(&packet[transport.network + 10], 0);
    }
    return packet;
  }

  // From the first end's socket to the second one's TAP.
  void sendTcpFallback() {
    // As the next tick does.
    one_.sender.sendPending(*one_.peers.find(2));
    one_.outbox.flush();
    if (!isLossy_) {
      while (two_.drainUdp()) continue;
    } else {
      lose();
    }
    while (one_.drainUdp()) continue;
    for (unsigned side : {0, 1}) collect(side);
  }

  void collect(unsigned side) {
    uint8_t buffer[bodyBytesMax + sizeof(VnetHeader)];
    for (;;) {
      const ssize_t bytes = recv(farTwo_[side], buffer, sizeof buffer, 0);
      if (bytes < 0) return;
      VnetHeader vnet;
      memcpy(&vnet, buffer, sizeof vnet);
      const Bytes frame(buffer + sizeof vnet, buffer + bytes);
      require(frame.size() >= ethernetBytes && frame[11] < flowsTotal, "a frame is of a flow");
      for (Bytes &packet : packetsOf(vnet, frame)) flows_[2 * frame[11] + side].out.push_back(std::move(packet));
    }
  }

  void lose() {
    bool isDry;
    do {
      isDry = true;
      two_.udp.read();
      two_.now = monotonicMicros();
      two_.udp.forEachDatagram([&](uint8_t *bytes, size_t length, const Address &from) {
        isDry = false;
        if (!oneOf(20)) two_.receiver.receive(bytes, length, from);
      });
      two_.assembler.endBatch();
      two_.outbox.flush();
    } while (!isDry);
    if (!oneOf(4)) return;
    usleep(2000);
    two_.now = monotonicMicros();
    two_.recovery.recoverDue();
  }

  void check(Flow &flow) {
    if (!isLossy_) {
      require(flow.in.size() == flow.out.size(), "as many packets come out as went in");
      for (size_t i = 0; i < flow.in.size(); i++) {
        require(withoutIdentification(flow.in[i]) == withoutIdentification(flow.out[i]),
                "packets come out as they went in, in order");
      }
    } else if (flow.kind == Kind::tcp) {
      for (const Bytes &packet : flow.out) followTcp(flow, packet);
    } else {
      for (const Bytes &packet : flow.in) sent_[flow.side][withoutIdentification(packet)]++;
      for (const Bytes &packet : flow.out)
        require(sent_[flow.side][withoutIdentification(packet)]-- > 0, "nothing comes out that did not go in");
    }
    flow.in.clear();
    flow.out.clear();
  }

  void followTcp(Flow &flow, const Bytes &packet) {
    Transport transport;
    require(findTransport(packet.data(), packet.size(), packet.size(), &transport), "a segment is one");
    const uint32_t sequence = load32(&packet[transport.start + 4]);
    require(static_cast<int32_t>(sequence - flow.next) >= 0, "a TCP flow does not step back");
    for (size_t at = transport.payload; at < transport.end; at++) {
      require(packet[at] == byteAt(flow, sequence + static_cast<uint32_t>(at - transport.payload)), "bytes lie where they lay");
    }
    flow.next = sequence + static_cast<uint32_t>(transport.end - transport.payload);
  }

  std::mt19937_64 random_;
  const bool isLossy_;
  Datapath one_, two_;
  int farOne_[2], farTwo_[2];
  const char *host_;
  std::vector<Flow> flows_;
  std::map<Bytes, int> sent_[2];
  uint64_t keys_ = 0;
};

}  // namespace weave

int main(int count, char **words) {
  unsigned bursts = 0;
  const int status = weave::playSeeds(count, words, [&](uint64_t seed, const auto &) {
    weave::FuzzGround ground(seed);
    for (unsigned i = 0; i < 300; i++, bursts++) ground.step();
  });
  printf("%u bursts of frames came out as they went in\n", bursts);
  return status;
}
