// Implements `Aead` with the host's OpenSSL.
#include <openssl/evp.h>

#include <cstring>

#include "aead.h"

namespace weave {
namespace {

// Encrypts or decrypts `content` in place; the caller handles the tag. Only the nonce is set anew, so OpenSSL keeps the
// key schedule and allocates nothing.
bool transform(EVP_CIPHER_CTX *context, const uint8_t *nonce, const uint8_t *associated, size_t associatedBytes, uint8_t *content,
               size_t length) {
  const auto update = [context](uint8_t *to, const uint8_t *from, size_t bytes) {
    int written = 0;
    return bytes == 0 || EVP_CipherUpdate(context, to, &written, from, static_cast<int>(bytes)) == 1;
  };
  return EVP_CipherInit_ex(context, nullptr, nullptr, nullptr, nonce, -1) == 1 && update(nullptr, associated, associatedBytes) &&
         update(content, content, length);
}

}  // namespace

const char *Aead::library() { return "OpenSSL"; }

Aead::~Aead() { EVP_CIPHER_CTX_free(static_cast<EVP_CIPHER_CTX *>(context_)); }

bool Aead::set(Cipher cipher, Direction direction, const uint8_t *key) {
  const EVP_CIPHER *aead = cipher == Cipher::aes256Gcm ? EVP_aes_256_gcm() : EVP_chacha20_poly1305();
  EVP_CIPHER_CTX *context = EVP_CIPHER_CTX_new();
  context_ = context;
  return context != nullptr && EVP_CipherInit_ex(context, aead, nullptr, key, nullptr, direction == Direction::sealing) == 1;
}

bool Aead::seal(const uint8_t *nonce, const uint8_t *associated, size_t associatedBytes, uint8_t *content, size_t length) {
  auto *context = static_cast<EVP_CIPHER_CTX *>(context_);
  int written = 0;
  const bool isSealed = transform(context, nonce, associated, associatedBytes, content, length) &&
                        EVP_CipherFinal_ex(context, content + length, &written) == 1 &&
                        EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_GET_TAG, tagBytes, content + length) == 1;
  if (!isSealed) memset(content, 0, length + tagBytes);
  return isSealed;
}

bool Aead::open(const uint8_t *nonce, const uint8_t *associated, size_t associatedBytes, uint8_t *content, size_t length) {
  auto *context = static_cast<EVP_CIPHER_CTX *>(context_);
  int written = 0;
  const bool isAuthentic = transform(context, nonce, associated, associatedBytes, content, length) &&
                           EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_SET_TAG, tagBytes, content + length) == 1 &&
                           EVP_CipherFinal_ex(context, content + length, &written) == 1;
  if (!isAuthentic) memset(content, 0, length);
  return isAuthentic;
}

}  // namespace weave
