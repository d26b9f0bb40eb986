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

// The other side of a connection makes these demands on a certificate.
struct Use {
  bool accepts = true;    // it is shown by the side that accepts connections
  bool connects = false;  // it is shown by the side that connects
  // Whether the other side checks it by the same authorities that its owner trusts.
  bool shares_authorities = false;
  std::string common_name = {};  // empty: any
  std::string host = {};         // at which clients are told to connect; empty: unknown
};

struct Finding {
  enum class Kind : std::uint8_t { kDates, kPurpose, kChain, kName, kEndsSoon, kHost };

  Kind kind;
  std::string text;  // one line that names the file, and says what to do

  // Whether the other side will refuse the certificate. Other findings are only warnings.
  bool is_fault() const { return kind != Kind::kEndsSoon && kind != Kind::kHost; }
};

// A certificate that ends within this time is reported.
inline constexpr std::chrono::days kWarningTime{28};

// Checks the context's own certificate and its chain as the other side would at the time `now`.
// REQUIRES: the context has a certificate.
std::vector<Finding> examine(const Context& context, const Use& use, WallTime now);

// Whether `renewed` has the issuer of `earlier`, but lacks the issuer's certificate, which
// `earlier` sent along. REQUIRES: both contexts have a certificate.
bool has_lost_its_chain(const Context& renewed, const Context& earlier);

// The common names and the ends of the context's own certificate and of its authorities, from the
// own one upwards. REQUIRES: the context has a certificate.
std::vector<std::pair<std::string, WallTime>> chain_ends(const Context& context);

// The end of the context's own certificate: "2031-05-17 09:30 UTC".
std::string valid_until(const Context& context);

}  // namespace holdfast::tls
