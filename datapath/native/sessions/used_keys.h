// Remembers the send keys that were used, by a keyed hash. If a router installed a key twice, its counter would restart
// and nonces would repeat. The newest `usedKeysMax` keys are remembered, which covers days of rekeying in a large mesh.
#pragma once
#include <sodium.h>

#include <cstdint>
#include <cstring>
#include <deque>
#include <unordered_set>

namespace weave {

constexpr size_t usedKeysMax = 65536;

class UsedKeys {
 public:
  UsedKeys() { crypto_shorthash_keygen(secret_); }

  // Records `key` as used. Returns false if it was used before.
  bool take(const uint8_t *key, size_t length) {
    uint64_t hash;
    static_assert(sizeof hash == crypto_shorthash_BYTES, "the hash is a number");
    crypto_shorthash(reinterpret_cast<unsigned char *>(&hash), key, length, secret_);
    if (!known_.insert(hash).second) return false;
    order_.push_back(hash);
    if (order_.size() > usedKeysMax) {
      known_.erase(order_.front());
      order_.pop_front();
    }
    return true;
  }

 private:
  unsigned char secret_[crypto_shorthash_KEYBYTES];
  std::unordered_set<uint64_t> known_;
  // The hashes in `known_`, oldest first, for eviction.
  std::deque<uint64_t> order_;
};

}  // namespace weave
