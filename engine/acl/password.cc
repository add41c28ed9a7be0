#include "engine/acl/password.h"

#include <openssl/evp.h>

#include <algorithm>
#include <array>
#include <cstdint>

#include "engine/support/printable.h"
#include "holdfast/check.h"

namespace holdfast::acl {
namespace {
constexpr size_t kHashDigits = 64;
}

std::string HashPassword(std::string_view password) {
  std::array<uint8_t, kHashDigits / 2> digest;
  unsigned size = 0;
  HF_CHECK(EVP_Digest(password.data(), password.size(), digest.data(), &size, EVP_sha256(),
                      nullptr) == 1);
  HF_CHECK(size == digest.size());
  return BytesInHex(digest);
}

bool IsPasswordHash(std::string_view text) {
  return text.size() == kHashDigits && std::ranges::all_of(text, [](char c) {
           return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f');
         });
}

bool SameHash(std::string_view one, std::string_view other) {
  HF_CHECK(one.size() == kHashDigits && other.size() == kHashDigits);
  int difference = 0;
  for (size_t i = 0; i < kHashDigits; ++i) difference |= one[i] ^ other[i];
  return difference == 0;
}

}  // namespace holdfast::acl
