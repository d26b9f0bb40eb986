#include "tls/encodings.hpp"

#include <openssl/pem.h>
#include <openssl/pkcs12.h>

#include <utility>

#include "base/text_file.hpp"

namespace holdfast::tls {

namespace {

constexpr std::string_view kEncryptedKey =
    "the key is encrypted with a pass phrase; decrypt it with `openssl pkey -in FILE -out NEW`";
constexpr const char* kMalformedPem =
    " is damaged or incomplete. In PEM, \"-----BEGIN …\" and \"-----END …\" each need a line of "
    "their own, without indentation or empty lines between them";

// Counts the lines that begin or end a certificate, wherever they stand.
std::size_t count_certificate_marks(std::string_view pem) {
  constexpr std::string_view kMark = " CERTIFICATE-----";
  std::size_t count = 0;
  for (auto at = pem.find(kMark); at != std::string::npos; at = pem.find(kMark, at + 1)) ++count;
  return count;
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
  if (bytes.empty()) return "it is empty";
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
    if (content == wanted) return "its " + wanted + kMalformedPem;
    return "it holds a " + std::string(content) + ", but no " + wanted;
  }
  return "it holds no " + wanted + ", neither in PEM (\"-----BEGIN …\", in UTF-8) nor in DER";
}

}  // namespace

std::expected<std::vector<Certificate>, std::string> decode_certificates(std::string_view bytes) {
  ERR_clear_error();
  const std::string pem = plain_text(bytes).value_or("");
  std::vector<Certificate> certificates;
  const Bio text = reader_of(pem);
  while (X509* next = PEM_read_bio_X509_AUX(text.get(), nullptr, refuse_pass_phrase, nullptr)) {
    certificates.emplace_back(next);
  }
  // OpenSSL silently skips a certificate whose first line it does not recognize.
  if (count_certificate_marks(pem) > 2 * certificates.size())
    return std::unexpected("one of its certificates" + std::string(kMalformedPem));
  if (certificates.empty()) {
    const Bio binary = reader_of(bytes);
    while (X509* next = d2i_X509_bio(binary.get(), nullptr)) certificates.emplace_back(next);
  }
  if (certificates.empty()) return std::unexpected(other_content(bytes, pem, "certificate"));
  ERR_clear_error();
  return certificates;
}

std::expected<PrivateKey, std::string> decode_key(std::string_view bytes, bool may_ask) {
  const std::string pem = plain_text(bytes).value_or("");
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
