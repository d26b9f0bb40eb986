#pragma once

#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "tls/openssl.hpp"

// Decodes certificate and key files in DER or PEM. If a
// file has the wrong kind of content, the error names that kind, and says how to convert it. Errors
// never quote the file, which may be secret.
namespace holdfast::tls {

// Decodes all certificates in a file. It is an error if there is none.
[[nodiscard]] std::expected<std::vector<Certificate>, std::string> decode_certificates(
    std::string_view bytes);

// If the key is encrypted and `may_ask` is set, asks for the pass phrase on the terminal.
[[nodiscard]] std::expected<PrivateKey, std::string> decode_key(std::string_view bytes,
                                                                bool may_ask);

}  // namespace holdfast::tls
