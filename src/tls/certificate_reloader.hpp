#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "tls/context.hpp"
#include "tls/examination.hpp"

namespace holdfast::tls {

// Reloads a TLS context when its files change, and reports problems with its certificate. A new
// certificate is rejected only if it adds a new kind of fault. For example, an expired certificate
// may replace an expired one, but not a valid one.
class CertificateReloader {
 public:
  struct Notice {
    enum class Level : std::uint8_t { kInfo, kWarning, kError };

    Level level;
    std::string text;
  };

  // REQUIRES: `context` was made from `files` and `demand`, and has a certificate.
  CertificateReloader(Context context, Files files, Demand demand, Use use);

  // Reads the files again, and returns what the operator must be told. A notice that stays true is
  // repeated once a day.
  std::vector<Notice> check(WallTime now);
  const Context& context() const { return context_; }

 private:
  // Replaces the context if the files have changed and are acceptable. Returns a notice of the
  // success or failure, or nullopt if the files are unchanged.
  std::optional<Notice> reload(WallTime now);
  // Returns why `candidate` must not replace the context in use, if there is a reason.
  std::optional<std::string> objection_to(const Context& candidate, WallTime now) const;

  Context context_;
  Files files_;
  Demand demand_;
  Use use_;
  // The contents of the files that were last decoded, and the result. This cache saves check() from
  // decoding the same rejected files again at every call.
  Contents decoded_contents_;
  std::expected<Context, std::string> decoded_;
  std::map<std::string, WallTime> told_at_;  // when each current notice was last reported
};

}  // namespace holdfast::tls
