#pragma once

#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "tls/openssl.hpp"

// Decodes certificate and key files in DER or PEM, including PEM that an editor has mangled. An
// error says what the file holds instead, and how to convert it. It never quotes the file.
namespace holdfast::tls {

// Returns at least one certificate.
[[nodiscard]] std::expected<std::vector<Certificate>, std::string> decode_certificates(
    std::string_view bytes);

// If the key is encrypted and `may_ask` is set, asks for the pass phrase on the terminal.
[[nodiscard]] std::expected<PrivateKey, std::string> decode_key(std::string_view bytes,
                                                                bool may_ask);

}  // namespace holdfast::tls
