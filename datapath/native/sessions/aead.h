// Authenticated encryption in place, with the tag behind the content. The Makefile links one of two implementations:
// aead_boringssl.cc if BoringSSL is installed, as in every package, and otherwise aead_openssl.cc. Both libraries choose their
// code at run time by the processor's features.
#pragma once
#include <cstddef>
#include <cstdint>

namespace weave {

enum class Direction { sealing, opening };

// An AEAD key, which is used either to encrypt (seal) or to decrypt (open).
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

  // Sets the key, which has `keyBytes` bytes. Call this only once; `seal` and `open` require that it returned true.
  bool set(Cipher cipher, Direction direction, const uint8_t *key);

  // Encrypts the `length` bytes of `content` in place and appends the tag, for which `content` must have room. On
  // failure it wipes content and tag, and returns false.
  bool seal(const uint8_t *nonce, const uint8_t *associated, size_t associatedBytes, uint8_t *content, size_t length);

  // Verifies and decrypts the `length` bytes of `content` in place; the tag follows them. On failure it wipes the
  // content and returns false.
  bool open(const uint8_t *nonce, const uint8_t *associated, size_t associatedBytes, uint8_t *content, size_t length);

 private:
  // The crypto library's context. It is untyped so that this header includes neither BoringSSL nor OpenSSL, whose names
  // collide.
  void *context_ = nullptr;
};

}  // namespace weave
