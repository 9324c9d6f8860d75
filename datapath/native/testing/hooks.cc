// build/testing/hooks.node: functions for unit tests of parts of the packet thread, without a running thread: replay windows,
// sealed datagrams, path MTU discovery, the MAC table, the querier, rate limits, pending frames, candidates and relay selection.
#include <map>
#include <memory>

#include "../addon/addon_values.h"
#include "../frames/frame_addresses.h"
#include "../io/moderation.h"
#include "../liveness/path_mtu.h"
#include "../multicast/flood_rate_limit.h"
#include "../multicast/querier.h"
#include "../nat/candidates.h"
#include "../paths/path_choice.h"
#include "../paths/relay_rate_limit.h"
#include "../sending/pending_frames.h"
#include "../sessions/seal.h"
#include "../sessions/window.h"
#include "../tables/mac_table.h"
#include "../tables/ownership.h"

namespace weave {
namespace {

bool truthOf(napi_env env, napi_value value) {
  bool truth = false;
  check(napi_get_value_bool(env, value, &truth));
  return truth;
}

Suite suiteOf(napi_env env, napi_value value) {
  Suite suite;
  if (!suiteNamed(textOf(env, value), &suite)) throw std::invalid_argument("unknown suite");
  return suite;
}

std::vector<uint8_t> datagramOf(napi_env env, napi_value value, size_t bytesMin) {
  const std::string hex = textOf(env, value);
  std::vector<uint8_t> datagram(hex.size() / 2);
  size_t length = 0;
  sodium_hex2bin(datagram.data(), datagram.size(), hex.data(), hex.size(), nullptr, &length, nullptr);
  if (length < bytesMin || length * 2 != hex.size()) throw std::invalid_argument("not hexadecimal, or too short");
  return datagram;
}

void setKey(napi_env env, napi_value value, Suite suite, Direction direction, DatagramKey *key) {
  if (!key->set(suite, direction, datagramOf(env, value, keyBytes).data())) throw std::invalid_argument("not a valid key");
}

napi_value toHex(napi_env env, const std::vector<uint8_t> &bytes) {
  std::string text(bytes.size() * 2 + 1, '\0');
  sodium_bin2hex(&text[0], text.size(), bytes.data(), bytes.size());
  text.pop_back();
  return toText(env, text);
}

// acceptAll(counters, isFlood): which of them a fresh window takes; for floods the high half is the epoch.
napi_value acceptAll(napi_env env, const Values &values) {
  uint32_t length = 0;
  check(napi_get_array_length(env, values.at(0), &length));
  const bool isFlood = truthOf(env, values.at(1));
  Window window;
  FloodWindow floods;
  napi_value results;
  check(napi_create_array_with_length(env, length, &results));
  for (uint32_t i = 0; i < length; i++) {
    napi_value item, result;
    uint64_t counter = 0;
    bool lossless = false;
    check(napi_get_element(env, values.at(0), i, &item));
    check(napi_get_value_bigint_uint64(env, item, &counter, &lossless));
    check(napi_get_boolean(env, isFlood ? floods.accept(counter) : window.accept(counter), &result));
    check(napi_set_element(env, results, i, result));
  }
  return results;
}

// sealDatagram(header and content in hex, key, suite): the whole datagram in hex.
napi_value sealDatagram(napi_env env, const Values &values) {
  std::vector<uint8_t> datagram = datagramOf(env, values.at(0), headerBytes);
  DatagramKey key;
  setKey(env, values.at(1), suiteOf(env, values.at(2)), Direction::sealing, &key);
  const size_t content = datagram.size() - headerBytes;
  datagram.resize(datagram.size() + tagBytes);
  key.seal(datagram.data(), content);
  return toHex(env, datagram);
}

// openDatagram(whole datagram in hex, key, suite): header and content in hex; nothing when it does not open.
napi_value openDatagram(napi_env env, const Values &values) {
  std::vector<uint8_t> datagram = datagramOf(env, values.at(0), headerBytes + tagBytes);
  DatagramKey key;
  setKey(env, values.at(1), suiteOf(env, values.at(2)), Direction::opening, &key);
  const size_t content = datagram.size() - headerBytes - tagBytes;
  if (!key.open(datagram.data(), content)) return nullptr;
  datagram.resize(headerBytes + content);
  return toHex(env, datagram);
}

// Keys that last for many calls, as those of a session do.
std::unique_ptr<Aead> sealingAead, openingAead;

// setAead(key in hex, suite): the name of the library.
napi_value setAead(napi_env env, const Values &values) {
  const std::vector<uint8_t> key = datagramOf(env, values.at(0), keyBytes);
  const auto cipher = suiteOf(env, values.at(1)) == Suite::aes256Gcm ? Aead::Cipher::aes256Gcm : Aead::Cipher::chacha20Poly1305;
  sealingAead = std::make_unique<Aead>();
  openingAead = std::make_unique<Aead>();
  if (!sealingAead->set(cipher, Direction::sealing, key.data()) || !openingAead->set(cipher, Direction::opening, key.data())) {
    throw std::invalid_argument("not a valid key");
  }
  return toText(env, Aead::library());
}

std::pair<uint8_t *, size_t> bufferOf(napi_env env, napi_value value, size_t bytesMin) {
  void *bytes = nullptr;
  size_t length = 0;
  check(napi_get_buffer_info(env, value, &bytes, &length));
  if (length < bytesMin) throw std::invalid_argument("too short");
  return {static_cast<uint8_t *>(bytes), length};
}

// sealInPlace and openInPlace(nonce, associated data, content and tag): whether it succeeded. The arguments are Buffers.
template <Direction direction>
napi_value cryptInPlace(napi_env env, const Values &values) {
  if (openingAead == nullptr) throw std::invalid_argument("call setAead first");
  const uint8_t *nonce = bufferOf(env, values.at(0), Aead::nonceBytes).first;
  const auto [associated, associatedBytes] = bufferOf(env, values.at(1), 0);
  const auto [content, bytes] = bufferOf(env, values.at(2), tagBytes);
  const bool succeeded = direction == Direction::sealing
                             ? sealingAead->seal(nonce, associated, associatedBytes, content, bytes - tagBytes)
                             : openingAead->open(nonce, associated, associatedBytes, content, bytes - tagBytes);
  napi_value result;
  check(napi_get_boolean(env, succeeded, &result));
  return result;
}

// A search of its own, in the caller's time (milliseconds).
PathMtu searched;

// searchMtu(ceiling, isNew): begins a search, or changes the ceiling of the one under way.
napi_value searchMtu(napi_env env, const Values &values) {
  if (truthOf(env, values.at(1))) searched = PathMtu();
  searched.setCeiling(numberOf(env, values.at(0)));
  return nullptr;
}

// mtuDue(now, busy, lastEcho, round trip in microseconds): the sizes to probe.
napi_value mtuDue(napi_env env, const Values &values) {
  PathSigns signs;
  signs.now = numberOf(env, values.at(0)) * 1000ULL;
  signs.busy = truthOf(env, values.at(1));
  signs.lastEcho = numberOf(env, values.at(2)) * 1000ULL;
  signs.roundTrip = numberOf(env, values.at(3));
  return toNumbers(env, searched.due(signs));
}

napi_value mtuEchoed(napi_env env, const Values &values) {
  searched.echoed(numberOf(env, values.at(0)), numberOf(env, values.at(1)) * 1000ULL, numberOf(env, values.at(2)) * 1000ULL);
  return nullptr;
}

// Another address, or a path that was dead.
napi_value mtuRestart(napi_env, const Values &) {
  searched.restart();
  return nullptr;
}

napi_value mtuRefused(napi_env env, const Values &values) {
  searched.refused(numberOf(env, values.at(0)));
  return nullptr;
}

// [size in use, 1 when the search is complete, black holes]
napi_value mtuFound(napi_env env, const Values &) {
  const bool isComplete = searched.state() == MtuState::complete;
  return toNumbers(env, {searched.size(), isComplete ? 1UL : 0UL, searched.blackHoles()});
}

// readFrame(frame in hex): its `FrameAddresses` in 10.32.0.0/12, with the prefixes fd01:203:405::/96 and 02:57, as [kind, source
// MAC, destination MAC, source, advertised, destination, 1 if it needs its sender].
napi_value readFrame(napi_env env, const Values &values) {
  const AddressRange range{0x0a200000, 1 << 20, {0xfd, 1, 2, 3, 4, 5}, 0x0257};
  const std::vector<uint8_t> frame = datagramOf(env, values.at(0), ethernetBytes);
  const FrameAddresses found = readAddresses(range, frame.data(), frame.size());
  return toNumbers(env, {static_cast<size_t>(found.kind), found.sourceMac, found.destinationMac, found.source, found.advertised,
                         found.destination, found.needsSender() ? 1UL : 0UL});
}

// checkFrame([list, first, last, host] ..., [host, kind, source, advertised, source MAC, destination, outside source, outside
// destination]): [its forged address or 0, 1 if it uses a closed route]. Lists count in the order of their fields in `Ownership`.
napi_value checkFrame(napi_env env, const Values &values) {
  const std::vector<uint32_t> rows = numbersOf(env, values.at(0));
  const std::vector<uint32_t> fields = numbersOf(env, values.at(1));
  Ownership table;
  table.hosts = {HostKey{1}, HostKey{2}};
  const std::array lists = {&table.blocks, &table.routed, &table.behindRoutes, &table.permitted, &table.clients};
  for (size_t at = 0; at + 3 < rows.size(); at += 4) lists.at(rows[at])->push_back({rows[at + 1], rows[at + 2], {rows[at + 3]}});
  FrameAddresses frame;
  frame.kind = static_cast<FrameKind>(fields.at(1));
  frame.source = fields.at(2);
  frame.advertised = fields.at(3);
  frame.sourceMac = fields.at(4);
  frame.destination = fields.at(5);
  frame.outsideSource = fields.at(6);
  frame.outsideDestination = fields.at(7);
  const HostKey &host = table.hosts.at(fields.at(0));
  return toNumbers(env, {table.forgedIn(frame, host), table.usesClosedRoute(frame, host, 0) ? 1UL : 0UL});
}

// learnMacs([mac, owner, milliseconds] ...): feeds a fresh table. Returns each `Learned`, plus 10 if the MAC began to flap.
napi_value learnMacs(napi_env env, const Values &values) {
  const std::vector<uint32_t> numbers = numbersOf(env, values.at(0));
  MacTable table;
  std::vector<size_t> results;
  for (size_t at = 0; at + 2 < numbers.size(); at += 3) {
    const Lesson lesson = table.learn(numbers[at], numbers[at + 1], numbers[at + 2] * 1000ULL);
    results.push_back(static_cast<size_t>(lesson.what) + (lesson.flaps ? 10 : 0));
  }
  return toNumbers(env, results);
}

// followGroup([milliseconds, isLeave] ...): the milliseconds at which a querier forgets a group with these reports, or nothing if
// it still has the group after 20 s.
napi_value followGroup(napi_env env, const Values &values) {
  const std::vector<uint32_t> numbers = numbersOf(env, values.at(0));
  const Group group = {0xff, 5};
  Querier querier;
  querier.joined(group, 0);
  size_t at = 0;
  for (Micros now = 0; now < 20_s; now += 100_ms) {
    for (; at + 1 < numbers.size() && numbers[at] * 1_ms <= now; at += 2) {
      numbers[at + 1] != 0 ? querier.mayHaveLeft(group) : querier.joined(group, now);
    }
    querier.tick(now, [](const Group &, Micros) {});
    if (querier.size() == 0) return toNumbers(env, {static_cast<size_t>(now / 1_ms)});
  }
  return toNumbers(env, {});
}

// admitFloods(mac, bytes, copies, from, until (milliseconds), count, isNew): how many of `count` floods, evenly spread, are
// admitted.
napi_value admitFloods(napi_env env, const Values &values) {
  static std::unique_ptr<FloodRateLimit> limit;
  if (truthOf(env, values.at(6))) limit.reset(new FloodRateLimit(ownFloodRates, 12345));
  const Micros from = numberOf(env, values.at(3)) * 1000ULL;
  const Micros until = numberOf(env, values.at(4)) * 1000ULL;
  const uint32_t count = numberOf(env, values.at(5));
  uint32_t admitted = 0;
  for (uint32_t i = 0; i < count; i++) {
    const Micros now = from + (until - from) * i / count;
    admitted += limit->admits(numberOf(env, values.at(0)), numberOf(env, values.at(1)), numberOf(env, values.at(2)), true, now);
  }
  napi_value number;
  check(napi_create_uint32(env, admitted, &number));
  return number;
}

// queueFrames([peer, bytes] ...): of each step, whether the frame was taken; then for each peer how many bytes of its wait.
napi_value queueFrames(napi_env env, const Values &values) {
  const std::vector<uint32_t> numbers = numbersOf(env, values.at(0));
  size_t total = 0;
  std::map<uint32_t, PendingFrames> peers;
  std::vector<size_t> results;
  for (size_t at = 0; at + 1 < numbers.size(); at += 2) {
    PendingFrame frame;
    frame.bytes.resize(numbers[at + 1]);
    results.push_back(peers.try_emplace(numbers[at], total).first->second.add(std::move(frame)));
  }
  for (const auto &entry : peers) results.push_back(entry.second.bytes());
  return toNumbers(env, results);
}

// probeCandidates([peer, requests, echoes, milliseconds] ...): of fresh budgets, each step with a candidate of its own that is
// sent so many requests and then answers so often: how many were allowed.
napi_value probeCandidates(napi_env env, const Values &values) {
  const std::vector<uint32_t> numbers = numbersOf(env, values.at(0));
  TokenBucket ofAll;
  std::map<uint32_t, TokenBucket> peers;
  std::vector<size_t> results;
  for (size_t at = 0; at + 3 < numbers.size(); at += 4) {
    TokenBucket &ofPeer = peers[numbers[at]];
    Candidate candidate;
    size_t allowed = 0;
    for (uint32_t i = 0; i < numbers[at + 1]; i++) allowed += takeProbe(candidate, ofPeer, ofAll, numbers[at + 3] * 1000ULL);
    for (uint32_t i = 0; i < numbers[at + 2]; i++) returnProbes(candidate, ofPeer, ofAll);
    results.push_back(allowed);
  }
  return toNumbers(env, results);
}

// countPauses(frames read, frames written, microseconds): the pauses in 1,000 such rounds, as a list of one.
napi_value countPauses(napi_env env, const Values &values) {
  Moderation moderation;
  size_t pauses = 0;
  for (Micros round = 1; round <= 1000; round++) {
    moderation.noteWritten(numberOf(env, values.at(1)));
    moderation.noteRead(numberOf(env, values.at(0)), round * numberOf(env, values.at(2)));
    pauses += moderation.takePause();
  }
  return toNumbers(env, {pauses});
}

// A separate `PathChoice` without a direct path, on the caller's clock (milliseconds), and the state of its relays.
PathChoice relays{0};
std::map<uint32_t, RelaySigns> relaySigns;
// The peer's side, and the requests by their relay and time.
ArrivedRequests arrivedRequests;
std::map<std::pair<uint32_t, Micros>, uint32_t> sequences;

RelaySigns signsOfRelay(uint32_t hop) { return relaySigns[hop]; }

// setRelays(short ids in the order of the routes, isNew, seed)
napi_value setRelays(napi_env env, const Values &values) {
  if (truthOf(env, values.at(1))) {
    relays = PathChoice(numberOf(env, values.at(2)));
    relaySigns.clear();
    arrivedRequests = {};
    sequences.clear();
  }
  relays.setRelays(numbersOf(env, values.at(0)), 0);
  return nullptr;
}

// relayIs(short id, is usable, load)
napi_value relayIs(napi_env env, const Values &values) {
  relaySigns[numberOf(env, values.at(0))] = {truthOf(env, values.at(1)), numberOf(env, values.at(2))};
  return nullptr;
}

// relaysDue(now): those through which to ask.
napi_value relaysDue(napi_env env, const Values &values) {
  const Micros now = numberOf(env, values.at(0)) * 1000ULL;
  relays.update(now, {nullptr, true}, signsOfRelay);
  std::vector<uint32_t> asked;
  for (const auto &[path, sequence] : relays.due(now)) {
    asked.push_back(path->relay);
    sequences[{path->relay, now}] = sequence;
  }
  relays.improve(now);
  return toNumbers(env, {asked.begin(), asked.end()});
}

// relayAnswered(short id, when it was asked, now)
napi_value relayAnswered(napi_env env, const Values &values) {
  const uint32_t relay = numberOf(env, values.at(0));
  const Micros sent = numberOf(env, values.at(1)) * 1000ULL, now = numberOf(env, values.at(2)) * 1000ULL;
  const auto asked = sequences.find({relay, sent});
  const uint32_t sequence = asked == sequences.end() ? measurementSequenceMask : asked->second;
  for (const Path &path : relays.paths()) {
    if (path.relay != relay) continue;
    const auto peerClock = static_cast<uint32_t>((sent + now) / 2);
    relays.receiveEcho({path.id, sequence, arrivedRequests.add(path.id, sequence), peerClock, PathMtu::base}, true, now);
  }
  return nullptr;
}

// chooseRelay(): a list of one.
napi_value chooseRelay(napi_env env, const Values &) { return toNumbers(env, {relays.chooseRelay(signsOfRelay)}); }

// limitRelayed(kilobits a second, [source, bytes, milliseconds] ...): of a fresh limit, which datagrams may go on. Those
// as long as heartbeats look like some.
napi_value limitRelayed(napi_env env, const Values &values) {
  const std::vector<uint32_t> numbers = numbersOf(env, values.at(1));
  RelayRateLimit limit;
  limit.set(numberOf(env, values.at(0)) * 125ULL);
  std::map<uint32_t, RelayShare> shares;
  std::vector<size_t> results;
  for (size_t at = 0; at + 2 < numbers.size(); at += 3) {
    RelayShare &share = shares[numbers[at]];
    const Micros now = numbers[at + 2] * 1000ULL;
    const bool isHeartbeat = numbers[at + 1] == relayedHeartbeatBytes;
    results.push_back((isHeartbeat && share.takeHeartbeat(now)) || limit.admits(share, numbers[at + 1], now));
  }
  return toNumbers(env, results);
}

}  // namespace
}  // namespace weave

NAPI_MODULE_INIT() {
  using namespace weave;
  define<acceptAll, 2>(env, exports, "acceptAll");
  define<sealDatagram, 3>(env, exports, "sealDatagram");
  define<openDatagram, 3>(env, exports, "openDatagram");
  define<setAead, 2>(env, exports, "setAead");
  define<cryptInPlace<Direction::sealing>, 3>(env, exports, "sealInPlace");
  define<cryptInPlace<Direction::opening>, 3>(env, exports, "openInPlace");
  define<searchMtu, 2>(env, exports, "searchMtu");
  define<mtuDue, 4>(env, exports, "mtuDue");
  define<mtuEchoed, 3>(env, exports, "mtuEchoed");
  define<mtuRestart, 0>(env, exports, "mtuRestart");
  define<mtuRefused, 1>(env, exports, "mtuRefused");
  define<mtuFound, 0>(env, exports, "mtuFound");
  define<readFrame, 1>(env, exports, "readFrame");
  define<checkFrame, 2>(env, exports, "checkFrame");
  define<learnMacs, 1>(env, exports, "learnMacs");
  define<followGroup, 1>(env, exports, "followGroup");
  define<queueFrames, 1>(env, exports, "queueFrames");
  define<probeCandidates, 1>(env, exports, "probeCandidates");
  define<countPauses, 3>(env, exports, "countPauses");
  define<admitFloods, 7>(env, exports, "admitFloods");
  define<setRelays, 3>(env, exports, "setRelays");
  define<relayIs, 3>(env, exports, "relayIs");
  define<relaysDue, 1>(env, exports, "relaysDue");
  define<relayAnswered, 3>(env, exports, "relayAnswered");
  define<chooseRelay, 0>(env, exports, "chooseRelay");
  define<limitRelayed, 2>(env, exports, "limitRelayed");
  return exports;
}
