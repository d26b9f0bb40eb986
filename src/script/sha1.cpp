#include "script/sha1.hpp"

#include <fmt/compile.h>
#include <openssl/evp.h>

#include "base/check.hpp"

namespace holdfast::script {

// This is safe to call from a script: OpenSSL allocates from the process's heap and not from the
// script's arena, so it does not affect the script's counted memory or work.
Sha1Hex::Sha1Hex(std::string_view bytes) {
  // Looking up the algorithm takes longer than hashing a short script, so it is done once.
  static const EVP_MD* const kAlgorithm = EVP_MD_fetch(nullptr, "SHA1", nullptr);
  std::array<unsigned char, 20> hash{};
  CHECK(EVP_Digest(bytes.data(), bytes.size(), hash.data(), nullptr, kAlgorithm, nullptr) == 1);
  char* out = text_.data();
  for (const unsigned char byte : hash) out = fmt::format_to(out, FMT_COMPILE("{:02x}"), byte);
}

}  // namespace holdfast::script
