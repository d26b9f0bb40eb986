#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "tls/context.hpp"

namespace holdfast::tls {

using WallTime = std::chrono::sys_seconds;
WallTime wall_time_now();

// How a certificate is used, which decides what the other side of a connection will check.
struct Use {
  bool accepts = true;    // whether it is used as a server certificate
  bool connects = false;  // whether it is used as a client certificate
  // Whether the other side verifies the certificate against the same CAs that this side trusts.
  bool shares_authorities = false;
  std::string common_name = {};  // the required common name; empty if any is accepted
  std::string host = {};         // the host that is advertised to clients; empty if unknown
};

struct Finding {
  enum class Kind : std::uint8_t { kDates, kPurpose, kChain, kName, kEndsSoon, kHost };

  Kind kind;
  std::string text;  // one line that names the file, and says what to do

  // Whether the other side will refuse the certificate. Other findings are only warnings.
  bool is_fault() const { return kind != Kind::kEndsSoon && kind != Kind::kHost; }
};

// A certificate that expires within this time causes a warning.
inline constexpr std::chrono::days kWarningTime{28};

// Checks the context's own certificate and its chain as the other side would at the time `now`.
// REQUIRES: the context has a certificate.
std::vector<Finding> examine(const Context& context, const Use& use, WallTime now);

// Detects a renewal that forgot the intermediate certificate: the chain of `earlier` includes the
// issuer of `renewed`, but the new chain does not. REQUIRES: both contexts have a certificate.
bool has_lost_its_chain(const Context& renewed, const Context& earlier);

// Returns the common name and the expiry time of each certificate in the context's chain, from the
// leaf upwards. REQUIRES: the context has a certificate.
std::vector<std::pair<std::string, WallTime>> chain_ends(const Context& context);

// Returns the expiry time of the context's own certificate, such as "2031-05-17 09:30 UTC".
std::string valid_until(const Context& context);

}  // namespace holdfast::tls
