// Implements `Aead` with BoringSSL, which itself wipes the key, and the content of failed calls. boringssl.sh lists the
// functions that this file uses.
#include <openssl/aead.h>

#include "aead.h"

namespace weave {

const char *Aead::library() { return "BoringSSL"; }

Aead::~Aead() { EVP_AEAD_CTX_free(static_cast<EVP_AEAD_CTX *>(context_)); }

bool Aead::set(Cipher cipher, Direction, const uint8_t *key) {
  const EVP_AEAD *aead = cipher == Cipher::aes256Gcm ? EVP_aead_aes_256_gcm() : EVP_aead_chacha20_poly1305();
  context_ = EVP_AEAD_CTX_new(aead, key, keyBytes, tagBytes);
  return context_ != nullptr;
}

bool Aead::seal(const uint8_t *nonce, const uint8_t *associated, size_t associatedBytes, uint8_t *content, size_t length) {
  size_t written = 0;
  return EVP_AEAD_CTX_seal_scatter(static_cast<EVP_AEAD_CTX *>(context_), content, content + length, &written, tagBytes, nonce,
                                   nonceBytes, content, length, nullptr, 0, associated, associatedBytes) == 1;
}

bool Aead::open(const uint8_t *nonce, const uint8_t *associated, size_t associatedBytes, uint8_t *content, size_t length) {
  return EVP_AEAD_CTX_open_gather(static_cast<EVP_AEAD_CTX *>(context_), content, nonce, nonceBytes, content, length,
                                  content + length, tagBytes, associated, associatedBytes) == 1;
}

}  // namespace weave
