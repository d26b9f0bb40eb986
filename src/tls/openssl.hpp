#pragma once

// What the files of this folder share. No other folder includes OpenSSL.
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <array>
#include <memory>
#include <optional>
#include <string>

#include "tls/context.hpp"

namespace holdfast::tls {

template <auto kFree>
struct Free {
  template <class T>
  void operator()(T* object) const {
    kFree(object);
  }
};
template <class T, auto kFree>
using Owned = std::unique_ptr<T, Free<kFree>>;

using SslContext = Owned<SSL_CTX, SSL_CTX_free>;
using Certificate = Owned<X509, X509_free>;
using PrivateKey = Owned<EVP_PKEY, EVP_PKEY_free>;
using Bio = Owned<BIO, BIO_free_all>;

struct Context::Shared {
  SslContext ssl;
  Contents contents;                           // from which it was made
  std::array<unsigned char, 32> secret_key{};  // derived from the secret; see from_secret()
  bool has_secret = false;
  std::optional<Context> other;  // has the second secret that is accepted
};

// Returns why the last call of OpenSSL on this thread failed, and forgets all earlier errors.
std::string last_error();
// The common name of the certificate's subject; empty if it has none.
std::string common_name(const X509& certificate);

}  // namespace holdfast::tls
