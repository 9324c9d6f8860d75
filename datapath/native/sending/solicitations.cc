#include "solicitations.h"

#include <algorithm>

#include "../tables/mac_table.h"
#include "../wire.h"

namespace weave {
namespace {

constexpr size_t waitingMax = 256, waitingPerSourceMax = 32, bytesMax = 128;
constexpr Micros firstWait = 100_ms, lifetime = 1_s;

}  // namespace

void Solicitations::add(uint16_t network, uint32_t target, const uint8_t *body, size_t length) {
  const uint64_t source = loadMac(body + bodyHeaderBytes + 6);
  const uint16_t etherType = load16(body + bodyHeaderBytes + 12);
  remove(network, etherType, source, target);
  const size_t ofSource =
      std::ranges::count_if(waiting_, [=](const auto &solicitation) { return solicitation.source == source; });
  if (length > bytesMax || waiting_.size() >= waitingMax || ofSource >= waitingPerSourceMax) return;
  waiting_.push_back({network, etherType, source, target, now_, now_ + firstWait, {body, body + length}});
}

void Solicitations::answered(uint16_t network, uint32_t target, const uint8_t *reply) {
  remove(network, load16(reply + 12), loadMac(reply), target);
}

std::vector<const Solicitation *> Solicitations::due(bool hasPathChanged) {
  while (!waiting_.empty() && now_ - waiting_.front().since >= lifetime) waiting_.pop_front();
  std::vector<const Solicitation *> found;
  for (Solicitation &solicitation : waiting_) {
    if (hasPathChanged || now_ >= solicitation.repeatAt) found.push_back(&solicitation);
    if (now_ >= solicitation.repeatAt) solicitation.repeatAt += solicitation.repeatAt - solicitation.since + firstWait;
  }
  return found;
}

void Solicitations::remove(uint16_t network, uint16_t etherType, uint64_t source, uint32_t target) {
  const auto found = std::ranges::find_if(waiting_, [=](const Solicitation &solicitation) {
    return solicitation.target == target && solicitation.source == source && solicitation.network == network &&
           solicitation.etherType == etherType;
  });
  if (found != waiting_.end()) waiting_.erase(found);
}

}  // namespace weave
