// Authenticated encryption in place, with the tag behind the content. The Makefile links one of two implementations:
// aead_boringssl.cc if BoringSSL is installed, as in every package, and otherwise aead_openssl.cc. Both libraries choose their
// code at run time by the processor's features.
#pragma once
#include <cstddef>
#include <cstdint>

namespace weave {

enum class Direction { sealing, opening };

// One key for one direction.
class Aead {
 public:
  enum class Cipher { aes256Gcm, chacha20Poly1305 };
  static constexpr size_t keyBytes = 32;
  static constexpr size_t nonceBytes = 12;
  static constexpr size_t tagBytes = 16;

  // The name of the library, for `weave status datapath`.
  static const char *library();

  Aead() = default;
  Aead(const Aead &) = delete;
  Aead &operator=(const Aead &) = delete;
  // Wipes the key.
  ~Aead();

  // Call it once. `seal` and `open` require that it returned true.
  bool set(Cipher cipher, Direction direction, const uint8_t *key);

  // `content` has `length` bytes and room for the tag. On failure both are wiped.
  bool seal(const uint8_t *nonce, const uint8_t *associated, size_t associatedBytes, uint8_t *content, size_t length);

  // `content` has `length` bytes and then the tag. On failure the content is wiped.
  bool open(const uint8_t *nonce, const uint8_t *associated, size_t associatedBytes, uint8_t *content, size_t length);

 private:
  // The library's own type. Its headers stay out of this file, because both libraries use the same names.
  void *context_ = nullptr;
};

}  // namespace weave
