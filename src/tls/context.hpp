#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <string>
#include <string_view>

namespace holdfast::tls {

// Paths of files in PEM or DER. Empty: there is none.
struct Files {
  std::string certificate = {};  // with the intermediate certificates after it, if there are any
  std::string key = {};          // of the certificate
  std::string authorities =
      {};  // the CA certificates by which the other side's certificate is checked

  bool operator==(const Files&) const = default;
};

// The bytes of those files at one moment.
struct Contents {
  Files paths;
  std::string certificate = {};
  std::string key = {};
  std::string authorities = {};

  // The error is one line that names the file.
  [[nodiscard]] static std::expected<Contents, std::string> read(const Files& files);
  bool operator==(const Contents&) const = default;
};

// Whether the other side must have a certificate. One that it shows must always be valid.
enum class Demand : std::uint8_t { kNone, kOptional, kRequired };

// What one side of a connection uses to prove who it is, and to check the other side. Copies share
// their content, which never changes, so several threads may use them.
class Context {
 public:
  struct Shared;

  // With certificates. Without `files.authorities`, the other side is checked by the authorities
  // that the operating system trusts. The error is one line that names the file.
  [[nodiscard]] static std::expected<Context, std::string> from_files(const Files& files,
                                                                      Demand demand);
  // The same for files that were read. `may_ask`: the pass phrase of an encrypted key may be asked
  // for on the terminal, as from_files() does if there is one.
  [[nodiscard]] static std::expected<Context, std::string> from_contents(const Contents& contents,
                                                                         Demand demand,
                                                                         bool may_ask);
  // With a secret that both sides have. It is never sent: each side proves to the other that it
  // knows the secret (an external pre-shared key of TLS 1.3, RFC 8446, 2.2). The key is derived
  // slowly, in about 50 ms, so that somebody who records a proof can hardly guess a short secret.
  // Unless `other` is empty, the side that accepts also admits those who know that secret.
  [[nodiscard]] static Context from_secret(std::string_view secret, std::string_view other = {});

  // Returns a copy that verifies a server's certificate for this name or IP address, instead of the
  // host to which it connects.
  [[nodiscard]] Context for_server_name(std::string name) const {
    Context copy(shared_);
    copy.server_name_ = std::move(name);
    return copy;
  }
  const std::string& server_name() const { return server_name_; }  // empty: the host counts

  const std::shared_ptr<const Shared>& shared() const { return shared_; }

 private:
  explicit Context(std::shared_ptr<const Shared> shared) : shared_(std::move(shared)) {}

  std::shared_ptr<const Shared> shared_;
  std::string server_name_;
};

}  // namespace holdfast::tls
