#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "kv/core/batch.hpp"
#include "kv/store/expiry.hpp"
#include "kv/store/keyspace.hpp"

namespace holdfast::kv {

// The options of SET. DELEX, GETEX and MSETEX have some of them.
struct SetOptions {
  enum Option : unsigned {
    kNx = 1 << 0,
    kXx = 1 << 1,
    kIfEq = 1 << 2,
    kGet = 1 << 3,
    kKeepTtl = 1 << 4,
    kPersist = 1 << 5,
    kEx = 1 << 6,
    kPx = 1 << 7,
    kExAt = 1 << 8,
    kPxAt = 1 << 9,
    kIfNe = 1 << 10,
    kIfDigestEq = 1 << 11,
    kIfDigestNe = 1 << 12,
  };
  static constexpr unsigned kOfDigests = kIfDigestEq | kIfDigestNe;
  static constexpr unsigned kComparisons = kIfEq | kIfNe | kOfDigests;
  static constexpr unsigned kConditions = kNx | kXx | kComparisons;
  static constexpr unsigned kExpiries = kEx | kPx | kExAt | kPxAt;
  static constexpr unsigned kForSet = kConditions | kGet | kKeepTtl | kExpiries;
  static constexpr unsigned kForGetex = kPersist | kExpiries;
  static constexpr unsigned kForMsetex = kNx | kXx | kKeepTtl | kExpiries;

  unsigned given = 0;         // the options that the command has
  std::string_view compared;  // argument of one of kComparisons
  std::string_view expiry;    // argument of EX, PX, EXAT or PXAT

  bool has(unsigned options) const { return (given & options) != 0; }
  // REQUIRES: one of kExpiries is given.
  ExpiryForm expiry_form(const Keyspace& keyspace) const {
    if (has(kEx | kPx)) return {.in_seconds = has(kEx), .from_ms = keyspace.now_ms()};
    return {.in_seconds = has(kExAt), .shift = keyspace.from_unix()};
  }
};

// Returns nullopt if an option is unknown, not in `allowed`, lacks its argument or contradicts
// another one.
std::optional<SetOptions> parse_set_options(Args words, unsigned allowed);

}  // namespace holdfast::kv
