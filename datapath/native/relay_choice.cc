#include "relay_choice.h"

// Not in the header, which nearly every part includes: it is slow to compile.
#include <random>

namespace weave {

Micros RelayChoice::drawBetterFor() {
  std::minstd_rand random(seed_);
  const Micros drawn = std::uniform_int_distribution<Micros>(betterForMin, betterForMax)(random);
  seed_ = static_cast<uint32_t>(random());
  return drawn;
}

}  // namespace weave
