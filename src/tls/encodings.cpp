#include "tls/encodings.hpp"

#include <openssl/pem.h>
#include <openssl/pkcs12.h>

#include <algorithm>
#include <utility>

#include "base/text_file.hpp"

namespace holdfast::tls {

namespace {

constexpr std::string_view kEncryptedKey =
    "the key is encrypted with a pass phrase; decrypt it with `openssl pkey -in FILE -out NEW`";

void replace_all(std::string& text, std::string_view old, std::string_view fresh) {
  for (auto at = text.find(old); at != std::string::npos; at = text.find(old, at + fresh.size())) {
    text.replace(at, old.size(), fresh);
  }
}

// Repairs PEM text that was mangled by saving it on Windows, pasting it, or joining files with
// `cat`.
std::string tidy_pem(std::string_view bytes) {
  std::string text = plain_text(bytes);
  replace_all(text, kByteOrderMark, "");
  replace_all(text, "\xC2\xA0", " ");
  replace_all(text, "\\n", "\n");
  replace_all(text, "-----BEGIN ", "\n-----BEGIN ");
  std::string tidy;
  for (std::size_t begin = 0; begin < text.size();) {
    const std::size_t end = std::min(text.find('\n', begin), text.size());
    const auto line = without_edge_blanks(std::string_view(text).substr(begin, end - begin));
    if (!line.empty()) tidy.append(line).append("\n");
    // Empty lines were dropped above, but PEM requires one after the header of an encrypted key.
    if (line.starts_with("DEK-Info:")) tidy += "\n";
    begin = end + 1;
  }
  return tidy;
}

Bio reader_of(std::string_view bytes) {
  return Bio(BIO_new_mem_buf(bytes.empty() ? "" : bytes.data(), static_cast<int>(bytes.size())));
}

int refuse_pass_phrase(char*, int, int, void*) {
  return -1;
}

// Returns the error text for a file that lacks the `wanted` object, such as "it holds a private
// key, but no certificate".
std::string other_content(std::string_view bytes, const std::string& pem,
                          const std::string& wanted) {
  if (pem.empty()) return "it is empty";
  if (Owned<PKCS12, PKCS12_free>(d2i_PKCS12_bio(reader_of(bytes).get(), nullptr))) {
    return "it is a PKCS#12 archive; convert it to PEM with `openssl pkcs12 -in FILE -noenc`";
  }
  if (pem.contains("BEGIN PKCS7") ||
      Owned<PKCS7, PKCS7_free>(d2i_PKCS7_bio(reader_of(bytes).get(), nullptr))) {
    return "it is a PKCS#7 bundle; convert it to PEM with `openssl pkcs7 -print_certs -in FILE`";
  }
  for (const auto& [label, content] : {std::pair{"REQUEST-----", "request for a certificate"},
                                       {"OPENSSH PRIVATE KEY-----", "key for SSH"},
                                       {"PRIVATE KEY-----", "private key"},
                                       {"PUBLIC KEY-----", "public key"},
                                       {"CERTIFICATE-----", "certificate"}}) {
    if (!pem.contains(label)) continue;
    if (content == wanted) return "its " + wanted + " is damaged or incomplete";
    return "it holds a " + std::string(content) + ", but no " + wanted;
  }
  return "it holds no " + wanted + ", neither in PEM (\"-----BEGIN …\") nor in DER";
}

}  // namespace

std::expected<std::vector<Certificate>, std::string> decode_certificates(std::string_view bytes) {
  ERR_clear_error();
  const std::string pem = tidy_pem(bytes);
  std::vector<Certificate> certificates;
  const Bio text = reader_of(pem);
  while (X509* next = PEM_read_bio_X509_AUX(text.get(), nullptr, refuse_pass_phrase, nullptr)) {
    certificates.emplace_back(next);
  }
  const bool is_at_end = ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
  if (!certificates.empty() && !is_at_end) {
    return std::unexpected("it is damaged or incomplete after certificate " +
                           std::to_string(certificates.size()));
  }
  if (certificates.empty()) {
    const Bio binary = reader_of(bytes);
    while (X509* next = d2i_X509_bio(binary.get(), nullptr)) certificates.emplace_back(next);
  }
  if (certificates.empty()) return std::unexpected(other_content(bytes, pem, "certificate"));
  ERR_clear_error();
  return certificates;
}

std::expected<PrivateKey, std::string> decode_key(std::string_view bytes, bool may_ask) {
  const std::string pem = tidy_pem(bytes);
  PrivateKey key(PEM_read_bio_PrivateKey(reader_of(pem).get(), nullptr,
                                         may_ask ? nullptr : refuse_pass_phrase, nullptr));
  if (!key) key.reset(d2i_PrivateKey_bio(reader_of(bytes).get(), nullptr));
  ERR_clear_error();
  if (key) return key;
  if (pem.contains("ENCRYPTED") ||
      Owned<X509_SIG, X509_SIG_free>(d2i_PKCS8_bio(reader_of(bytes).get(), nullptr))) {
    return std::unexpected(std::string(kEncryptedKey));
  }
  return std::unexpected(other_content(bytes, pem, "private key"));
}

}  // namespace holdfast::tls
