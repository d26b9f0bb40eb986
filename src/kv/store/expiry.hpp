#pragma once

#include <cstdint>
#include <expected>
#include <string_view>

#include "base/time_shift.hpp"
#include "kv/core/reply.hpp"

namespace holdfast::kv {

// How a client gives an expiry. `from_ms` is added to the client's number: it is the current time
// for a time to live, and zero for a Unix time. `shift` translates a Unix time into cluster time.
struct ExpiryForm {
  bool in_seconds = false;
  std::uint64_t from_ms = 0;
  TimeShift shift = {};
};

// Returns the expiry in milliseconds of cluster time, negative if it is before 1970. Returns the
// error reply of `command` if `text` is not an integer or is too large.
std::expected<std::int64_t, Reply> parse_expiry(std::string_view text, ExpiryForm form,
                                                std::string_view command);
// Like parse_expiry(), for commands that refuse numbers of zero or less.
std::expected<std::uint64_t, Reply> parse_lifetime(std::string_view text, ExpiryForm form,
                                                   std::string_view command);

}  // namespace holdfast::kv
