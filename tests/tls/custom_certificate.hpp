#pragma once

#include <gtest/gtest.h>
#include <openssl/pem.h>

#include <string>

#include "tls/openssl.hpp"

namespace holdfast::tls {

// A test certificate with arbitrary dates and purposes, which tls::Authority can't issue.
class CustomCertificate {
 public:
  struct Traits {
    std::string name = "node-1";
    long first_day = -1;  // start of the validity, in days from now
    long last_day = 100;
    std::string purposes = "serverAuth,clientAuth";
    bool is_authority = false;
  };

  // Without an issuer, the certificate is self-signed.
  explicit CustomCertificate(const Traits& traits, const CustomCertificate* issuer = nullptr) {
    if (issuer == nullptr) issuer = this;
    X509* own = certificate_.get();
    X509_set_version(own, X509_VERSION_3);
    X509_time_adj_ex(X509_getm_notBefore(own), static_cast<int>(traits.first_day), 0, nullptr);
    X509_time_adj_ex(X509_getm_notAfter(own), static_cast<int>(traits.last_day), 0, nullptr);
    X509_set_pubkey(own, key_.get());
    X509_NAME_add_entry_by_NID(X509_get_subject_name(own), NID_commonName, MBSTRING_UTF8,
                               reinterpret_cast<const unsigned char*>(traits.name.c_str()), -1, -1,
                               0);
    X509_set_issuer_name(own, X509_get_subject_name(issuer->certificate_.get()));
    add(NID_basic_constraints, traits.is_authority ? "CA:TRUE" : "CA:FALSE");
    add(NID_ext_key_usage, traits.purposes);
    EXPECT_GT(X509_sign(own, issuer->key_.get(), EVP_sha256()), 0);
  }

  std::string pem() const {
    return written([&](BIO* to) { PEM_write_bio_X509(to, certificate_.get()); });
  }
  std::string der() const {
    return written([&](BIO* to) { i2d_X509_bio(to, certificate_.get()); });
  }
  std::string key_der() const {
    return written([&](BIO* to) { i2d_PrivateKey_bio(to, key_.get()); });
  }
  std::string key(const std::string& pass_phrase = "") const {
    return written([&](BIO* to) {
      PEM_write_bio_PKCS8PrivateKey(
          to, key_.get(), pass_phrase.empty() ? nullptr : EVP_aes_128_cbc(), pass_phrase.data(),
          static_cast<int>(pass_phrase.size()), nullptr, nullptr);
    });
  }

 private:
  template <class Write>
  static std::string written(Write write) {
    const Bio memory(BIO_new(BIO_s_mem()));
    write(memory.get());
    char* bytes = nullptr;
    const long size = BIO_get_mem_data(memory.get(), &bytes);
    return {bytes, static_cast<std::size_t>(size)};
  }

  void add(int name, const std::string& value) {
    const Owned<X509_EXTENSION, X509_EXTENSION_free> extension(
        X509V3_EXT_conf_nid(nullptr, nullptr, name, value.c_str()));
    X509_add_ext(certificate_.get(), extension.get(), -1);
  }

  PrivateKey key_{EVP_EC_gen("P-256")};
  Certificate certificate_{X509_new()};
};

}  // namespace holdfast::tls
