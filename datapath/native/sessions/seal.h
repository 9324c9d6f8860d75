// Seals (encrypts and authenticates) and opens datagrams in place. In every cipher suite the tag follows the content.
//
//   nacl                XSalsa20-Poly1305 (NaCl's secretbox); the nonce is the datagram's header followed by zeros, so
//                       header and content are bound together although secretbox has no associated data
//   aes-256-gcm         SP 800-38D; the header is the associated data, the nonce four zeros and then the counter
//   chacha20-poly1305   RFC 8439; likewise
//
// The counter in the header never repeats under one key, so no nonce repeats either. A session of the suite `none`
// sends data in plaintext, but seals its heartbeats as `nacl` does.
#pragma once
#include <sodium.h>

#include <array>
#include <cstring>
#include <string>

#include "../wire.h"
#include "aead.h"

namespace weave {

constexpr size_t keyBytes = crypto_secretbox_KEYBYTES;
static_assert(crypto_secretbox_MACBYTES == tagBytes, "the tag's size is part of the wire format");
static_assert(Aead::keyBytes == keyBytes && Aead::tagBytes == tagBytes, "all suites have the same sizes");

enum class Suite : uint8_t { none, nacl, aes256Gcm, chacha20Poly1305 };

// Sets `suite` to the cipher suite with this name. Returns false if the name is unknown.
inline bool suiteNamed(const std::string &name, Suite *suite) {
  if (name == "none") return *suite = Suite::none, true;
  if (name == "nacl") return *suite = Suite::nacl, true;
  if (name == "aes-256-gcm") return *suite = Suite::aes256Gcm, true;
  if (name == "chacha20-poly1305") return *suite = Suite::chacha20Poly1305, true;
  return false;
}

// The key for one direction of a session. Until `set` has succeeded, `seal` wipes the content and `open` fails.
class DatagramKey {
 public:
  ~DatagramKey() { sodium_memzero(key_, sizeof key_); }

  // Sets the key, which has `keyBytes` bytes. Call this only once. Returns false if the crypto library fails.
  bool set(Suite suite, Direction direction, const uint8_t *key) {
    memcpy(key_, key, keyBytes);
    isAead_ = suite == Suite::aes256Gcm || suite == Suite::chacha20Poly1305;
    const auto cipher = suite == Suite::aes256Gcm ? Aead::Cipher::aes256Gcm : Aead::Cipher::chacha20Poly1305;
    return ready_ = !isAead_ || aead_.set(cipher, direction, key);
  }

  const uint8_t *bytes() const { return key_; }

  // Encrypts a datagram in place and appends the tag. `datagram` has a complete header, `length` bytes of content, and
  // room for the tag. If encryption fails the content is wiped, so that no plaintext leaves and the receiver drops the
  // datagram.
  void seal(uint8_t *datagram, size_t length) {
    uint8_t *content = datagram + headerBytes;
    if (!ready_) {
      memset(content, 0, length + tagBytes);
    } else if (isAead_) {
      aead_.seal(aeadNonce(datagram).data(), datagram, headerBytes, content, length);
    } else {
      crypto_secretbox_detached(content, content + length, content, length, naclNonce(datagram).data(), key_);
    }
  }

  // Verifies and decrypts a datagram in place. `datagram` has the header, `length` bytes of encrypted content, and the
  // tag. Returns false if it was not sealed with this key; the datagram then holds no plaintext.
  bool open(uint8_t *datagram, size_t length) {
    uint8_t *content = datagram + headerBytes;
    if (!ready_) return false;
    if (isAead_) return aead_.open(aeadNonce(datagram).data(), datagram, headerBytes, content, length);
    return crypto_secretbox_open_detached(content, content, content + length, length, naclNonce(datagram).data(), key_) == 0;
  }

 private:
  static std::array<uint8_t, Aead::nonceBytes> aeadNonce(const uint8_t *header) {
    std::array<uint8_t, Aead::nonceBytes> nonce = {};
    memcpy(nonce.data() + 4, header + 8, 8);
    return nonce;
  }

  static std::array<uint8_t, crypto_secretbox_NONCEBYTES> naclNonce(const uint8_t *header) {
    std::array<uint8_t, crypto_secretbox_NONCEBYTES> nonce = {};
    memcpy(nonce.data(), header, headerBytes);
    return nonce;
  }

  Aead aead_;
  bool isAead_ = false;
  bool ready_ = false;
  uint8_t key_[keyBytes] = {};
};

}  // namespace weave
