#include "tls/authority.hpp"

#include <openssl/pem.h>
#include <openssl/rand.h>
#include <unistd.h>

#include <utility>

#include "base/check.hpp"
#include "tls/encodings.hpp"
#include "tls/openssl.hpp"

namespace holdfast::tls {

struct Authority::Parts {
  Certificate certificate;
  PrivateKey key;
};

namespace {

constexpr long kDay = 24 * 60 * 60;
constexpr long kValidity = 3650 * kDay;

using Extension = Owned<X509_EXTENSION, X509_EXTENSION_free>;
using Number = Owned<BIGNUM, BN_free>;

std::string text_of(const Bio& memory) {
  char* text = nullptr;
  const long size = BIO_get_mem_data(memory.get(), &text);
  return {text, static_cast<std::size_t>(size)};
}

Credential as_pem(X509& certificate, const EVP_PKEY& key) {
  const Bio certificate_text(BIO_new(BIO_s_mem()));
  const Bio key_text(BIO_new(BIO_s_secmem()));
  CHECK(PEM_write_bio_X509(certificate_text.get(), &certificate) == 1 &&
        PEM_write_bio_PrivateKey(key_text.get(), &key, nullptr, nullptr, 0, nullptr, nullptr) == 1);
  return {text_of(certificate_text), text_of(key_text)};
}

// Returns false if the value is malformed.
bool add_extension(X509& certificate, X509& issuer, int name, const std::string& value) {
  X509V3_CTX context;
  X509V3_set_ctx_nodb(&context);
  X509V3_set_ctx(&context, &issuer, &certificate, nullptr, nullptr, 0);
  const Extension extension(X509V3_EXT_conf_nid(nullptr, &context, name, value.c_str()));
  return extension && X509_add_ext(&certificate, extension.get(), -1) == 1;
}

// A certificate without extensions and signature. Returns null if the common name is too long.
Certificate make_certificate(const std::string& common_name, EVP_PKEY& key) {
  constexpr int kSerialBits = 120;
  constexpr long kVersion3 = 2;
  Certificate certificate(X509_new());
  const Number serial(BN_new());
  CHECK(certificate && serial &&
        BN_rand(serial.get(), kSerialBits, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) == 1);
  X509_set_version(certificate.get(), kVersion3);
  BN_to_ASN1_INTEGER(serial.get(), X509_get_serialNumber(certificate.get()));
  // The clocks of other machines may be behind this one.
  X509_gmtime_adj(X509_getm_notBefore(certificate.get()), -kDay);
  X509_gmtime_adj(X509_getm_notAfter(certificate.get()), kValidity);
  X509_set_pubkey(certificate.get(), &key);
  const auto* name = reinterpret_cast<const unsigned char*>(common_name.data());
  const bool is_named = X509_NAME_add_entry_by_NID(
                            X509_get_subject_name(certificate.get()), NID_commonName, MBSTRING_UTF8,
                            name, static_cast<int>(common_name.size()), -1, 0) == 1;
  return is_named ? std::move(certificate) : nullptr;
}

PrivateKey make_key() {
  PrivateKey key(EVP_EC_gen("P-256"));
  CHECK(key != nullptr);
  return key;
}

// For the extension subjectAltName: "IP:127.0.0.1,DNS:localhost".
std::string alternative_names(const std::vector<std::string>& hosts) {
  std::string names;
  for (const std::string& host : hosts) {
    const Owned<ASN1_OCTET_STRING, ASN1_OCTET_STRING_free> ip(a2i_IPADDRESS(host.c_str()));
    names += (names.empty() ? "" : ",") + std::string(ip ? "IP:" : "DNS:") + host;
  }
  return names;
}

}  // namespace

Authority Authority::create(const std::string& name) {
  PrivateKey key = make_key();
  Certificate certificate = make_certificate(name, *key);
  CHECK(certificate != nullptr);
  X509& self = *certificate;
  X509_set_issuer_name(&self, X509_get_subject_name(&self));
  CHECK(add_extension(self, self, NID_basic_constraints, "critical,CA:TRUE") &&
        add_extension(self, self, NID_key_usage, "critical,keyCertSign,cRLSign") &&
        add_extension(self, self, NID_subject_key_identifier, "hash") &&
        X509_sign(&self, key.get(), EVP_sha256()) > 0);
  return Authority(std::make_shared<const Parts>(std::move(certificate), std::move(key)));
}

std::expected<Authority, std::string> Authority::open(const Credential& credential) {
  auto certificates = decode_certificates(credential.certificate);
  if (!certificates) return std::unexpected(certificates.error());
  auto decoded_key = decode_key(credential.key, ::isatty(STDIN_FILENO) == 1);
  if (!decoded_key) return std::unexpected("the file of its key: " + decoded_key.error());
  Certificate certificate = std::move(certificates->front());
  PrivateKey key = std::move(*decoded_key);
  if (X509_check_private_key(certificate.get(), key.get()) != 1) {
    return std::unexpected(last_error());
  }
  if (X509_check_ca(certificate.get()) == 0) {
    return std::unexpected("it is not the certificate of an authority");
  }
  return Authority(std::make_shared<const Parts>(std::move(certificate), std::move(key)));
}

Credential Authority::credential() const {
  return as_pem(*parts_->certificate, *parts_->key);
}

std::expected<Credential, std::string> Authority::issue(
    const std::string& common_name, const std::vector<std::string>& hosts) const {
  ERR_clear_error();
  const PrivateKey key = make_key();
  const Certificate certificate = make_certificate(common_name, *key);
  if (!certificate) return std::unexpected("the name '" + common_name + "' is too long");
  X509& authority = *parts_->certificate;
  X509_set_issuer_name(certificate.get(), X509_get_subject_name(&authority));
  const auto add = [&](int name, const std::string& value) {
    return add_extension(*certificate, authority, name, value);
  };
  CHECK(add(NID_basic_constraints, "critical,CA:FALSE") &&
        add(NID_key_usage, "critical,digitalSignature") &&
        add(NID_ext_key_usage, "serverAuth,clientAuth") &&
        add(NID_authority_key_identifier, "keyid"));
  if (!hosts.empty() && !add(NID_subject_alt_name, alternative_names(hosts))) {
    return std::unexpected("the hosts " + alternative_names(hosts) + " are malformed");
  }
  CHECK(X509_sign(certificate.get(), parts_->key.get(), EVP_sha256()) > 0);
  return as_pem(*certificate, *key);
}

}  // namespace holdfast::tls
