#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "tls/context.hpp"
#include "tls/examination.hpp"

namespace holdfast::tls {

// Keeps a context up to date with its files, and says what is wrong with its certificate. A new
// certificate is taken unless it has a kind of fault that the one in use does not have.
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
  // Returns a notice if the files differ from those in use.
  std::optional<Notice> reload(WallTime now);
  // Returns why `candidate` must not replace the context in use, if there is a reason.
  std::optional<std::string> objection_to(const Context& candidate, WallTime now) const;

  Context context_;
  Files files_;
  Demand demand_;
  Use use_;
  // Files that were refused are examined at each check, but decoded only once.
  Contents decoded_contents_;
  std::expected<Context, std::string> decoded_;
  std::map<std::string, WallTime> told_at_;  // for each notice that is still true
};

}  // namespace holdfast::tls
