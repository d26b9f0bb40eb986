#include "tls/context.hpp"

#include <unistd.h>

#include <algorithm>
#include <span>
#include <system_error>
#include <utility>

#include "base/check.hpp"
#include "base/text_file.hpp"
#include "tls/encodings.hpp"
#include "tls/openssl.hpp"

namespace holdfast::tls {

namespace {

// The name under which the secret is offered. OpenSSL also wants a label of the connections for
// which it is valid, and there is only one kind.
constexpr std::array<unsigned char, 8> kSecretName{'h', 'o', 'l', 'd', 'f', 'a', 's', 't'};
constexpr std::array<unsigned char, 2> kSecretCipher{0x13, 0x01};  // TLS_AES_128_GCM_SHA256

SslContext make_context(int version_min) {
  SslContext context(SSL_CTX_new(TLS_method()));
  CHECK(context != nullptr);
  SSL_CTX_set_min_proto_version(context.get(), version_min);
  // Every connection proves itself anew, so a certificate that is no longer accepted can't be used
  // through an earlier session.
  SSL_CTX_set_session_cache_mode(context.get(), SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(context.get(), 0);
  SSL_CTX_set_options(context.get(), SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION |
                                         SSL_OP_NO_COMPRESSION | SSL_OP_CIPHER_SERVER_PREFERENCE);
  // Idle connections keep no buffers.
  SSL_CTX_set_mode(context.get(), SSL_MODE_RELEASE_BUFFERS);
  return context;
}

std::unexpected<std::string> unusable(const std::string& path, const std::string& reason) {
  ERR_clear_error();
  return std::unexpected(path + " can't be used: " + reason);
}

// The certificates may have any order in their file. The one that belongs to the key is sent first,
// and each is followed by its issuer.
std::expected<void, std::string> use_certificate(SSL_CTX* context, const Contents& contents,
                                                 bool may_ask) {
  const Files& paths = contents.paths;
  auto chain = decode_certificates(contents.certificate);
  if (!chain) return unusable(paths.certificate, chain.error());
  if (paths.key.empty()) return unusable(paths.certificate, "no file with its key is given");
  const auto key = decode_key(contents.key, may_ask);
  if (!key) return unusable(paths.key, key.error());
  const auto own = std::ranges::find_if(*chain, [&](const Certificate& certificate) {
    return X509_check_private_key(certificate.get(), key->get()) == 1;
  });
  if (own == chain->end()) {
    return unusable(paths.key, "this key does not match the certificate " + paths.certificate);
  }
  std::rotate(chain->begin(), own, own + 1);
  for (auto link = chain->begin(); link != chain->end(); ++link) {
    const auto issuer = std::find_if(link + 1, chain->end(), [&](const Certificate& other) {
      return X509_check_issued(other.get(), link->get()) == X509_V_OK;
    });
    if (issuer != chain->end()) std::rotate(link + 1, issuer, issuer + 1);
  }
  ERR_clear_error();
  bool is_used = SSL_CTX_use_certificate(context, chain->front().get()) == 1 &&
                 SSL_CTX_use_PrivateKey(context, key->get()) == 1;
  for (const Certificate& link : std::span(*chain).subspan(1)) {
    is_used = is_used && SSL_CTX_add1_chain_cert(context, link.get()) == 1;
  }
  if (!is_used) return unusable(paths.certificate, last_error());
  return {};
}

std::expected<void, std::string> trust_authorities(SSL_CTX* context, const Contents& contents) {
  const auto authorities = decode_certificates(contents.authorities);
  if (!authorities) return unusable(contents.paths.authorities, authorities.error());
  for (const Certificate& authority : *authorities) {
    // The second call tells clients which of their certificates they may use.
    if (X509_STORE_add_cert(SSL_CTX_get_cert_store(context), authority.get()) != 1 ||
        SSL_CTX_add_client_CA(context, authority.get()) != 1) {
      return unusable(contents.paths.authorities, last_error());
    }
  }
  return {};
}

// The session that stands for the secret in a handshake. OpenSSL changes it, so each handshake
// gets one of its own.
SSL_SESSION* make_secret_session(SSL* connection) {
  const auto* shared =
      static_cast<const Context::Shared*>(SSL_CTX_get_app_data(SSL_get_SSL_CTX(connection)));
  const SSL_CIPHER* cipher = SSL_CIPHER_find(connection, kSecretCipher.data());
  SSL_SESSION* session = SSL_SESSION_new();
  const auto& key = shared->secret_key;
  CHECK(cipher != nullptr && session != nullptr &&
        SSL_SESSION_set1_master_key(session, key.data(), key.size()) == 1 &&
        SSL_SESSION_set1_id_context(session, kSecretName.data(), kSecretName.size()) == 1 &&
        SSL_SESSION_set_cipher(session, cipher) == 1 &&
        SSL_SESSION_set_protocol_version(session, TLS1_3_VERSION) == 1);
  return session;
}

// Called for the side that connects. `digest` is set if the server has already chosen another one.
int offer_secret(SSL* connection, const EVP_MD* digest, const unsigned char** identity,
                 std::size_t* identity_size, SSL_SESSION** session) {
  *session = nullptr;
  if (digest != nullptr && EVP_MD_get_type(digest) != NID_sha256) return 1;
  *identity = kSecretName.data();
  *identity_size = kSecretName.size();
  *session = make_secret_session(connection);
  return 1;
}

// Called for the side that accepts.
int find_secret(SSL* connection, const unsigned char* identity, std::size_t identity_size,
                SSL_SESSION** session) {
  const bool is_known = std::ranges::equal(std::span(identity, identity_size), kSecretName);
  *session = is_known ? make_secret_session(connection) : nullptr;
  return 1;
}

}  // namespace

std::string last_error() {
  const unsigned long code = ERR_peek_error();  // the first one is the cause of the others
  ERR_clear_error();
  if (code == 0) return "the connection was closed";
  if (ERR_SYSTEM_ERROR(code)) return std::generic_category().message(ERR_GET_REASON(code));
  const char* reason = ERR_reason_error_string(code);
  return reason != nullptr ? reason : "error " + std::to_string(code);
}

std::string common_name(const X509& certificate) {
  std::array<char, 256> name{};
  const int size = X509_NAME_get_text_by_NID(X509_get_subject_name(&certificate), NID_commonName,
                                             name.data(), name.size());
  return size > 0 ? std::string(name.data(), static_cast<std::size_t>(size)) : std::string();
}

std::expected<Contents, std::string> Contents::read(const Files& files) {
  Contents contents{.paths = files};
  for (const auto& [path, bytes] : {std::pair{&files.certificate, &contents.certificate},
                                    {&files.key, &contents.key},
                                    {&files.authorities, &contents.authorities}}) {
    if (path->empty() || (path == &files.key && files.certificate.empty())) continue;
    auto read = read_small_file(*path);
    if (!read) return unusable(*path, read.error());
    *bytes = std::move(*read);
  }
  return contents;
}

std::expected<Context, std::string> Context::from_files(const Files& files, Demand demand) {
  const auto contents = Contents::read(files);
  if (!contents) return std::unexpected(contents.error());
  return from_contents(*contents, demand, ::isatty(STDIN_FILENO) == 1);
}

std::expected<Context, std::string> Context::from_contents(const Contents& contents, Demand demand,
                                                           bool may_ask) {
  ERR_clear_error();
  auto shared = std::make_shared<Shared>();
  shared->ssl = make_context(TLS1_2_VERSION);
  shared->contents = contents;
  SSL_CTX* context = shared->ssl.get();
  if (!contents.paths.certificate.empty()) {
    const auto used = use_certificate(context, contents, may_ask);
    if (!used) return std::unexpected(used.error());
  }
  if (contents.paths.authorities.empty()) {
    SSL_CTX_set_default_verify_paths(context);
  } else if (const auto trusted = trust_authorities(context, contents); !trusted) {
    return std::unexpected(trusted.error());
  }
  int mode = SSL_VERIFY_NONE;
  if (demand != Demand::kNone) mode = SSL_VERIFY_PEER;
  if (demand == Demand::kRequired) mode |= SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
  SSL_CTX_set_verify(context, mode, nullptr);
  ERR_clear_error();
  return Context(std::move(shared));
}

Context Context::from_secret(std::string_view secret, std::string_view other) {
  constexpr std::string_view kSalt = "holdfast peers";
  constexpr std::uint64_t kCost = 1 << 14;  // scrypt then needs 16 MiB
  constexpr std::uint64_t kBlock = 8;
  constexpr std::uint64_t kMemoryMax = 32 << 20;
  auto shared = std::make_shared<Shared>();
  shared->has_secret = true;
  if (!other.empty()) shared->other = from_secret(other);
  shared->ssl = make_context(TLS1_3_VERSION);
  CHECK(EVP_PBE_scrypt(secret.data(), secret.size(),
                       reinterpret_cast<const unsigned char*>(kSalt.data()), kSalt.size(), kCost,
                       kBlock, 1, kMemoryMax, shared->secret_key.data(),
                       shared->secret_key.size()) == 1);
  SSL_CTX* context = shared->ssl.get();
  // Neither side has a certificate. One that does not know the secret would have to show one, and
  // no authority is trusted.
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  CHECK(SSL_CTX_set_ciphersuites(context, "TLS_AES_128_GCM_SHA256") == 1);
  SSL_CTX_set_session_id_context(context, kSecretName.data(), kSecretName.size());
  SSL_CTX_set_app_data(context, shared.get());
  SSL_CTX_set_psk_use_session_callback(context, offer_secret);
  SSL_CTX_set_psk_find_session_callback(context, find_secret);
  return Context(std::move(shared));
}

}  // namespace holdfast::tls
