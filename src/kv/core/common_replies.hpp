#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "kv/core/reply.hpp"
#include "kv/core/reply_limit.hpp"

// Replies that several commands share, with the texts of Redis 7.

namespace holdfast::kv {

// The limit for all replies of a transaction before feature::kUndo; see RequestLimits.
inline constexpr std::size_t kTransactionReplyBytesMax = 64 << 20;

inline Reply syntax_error() {
  return Reply::error("ERR syntax error");
}
Reply wrong_type();
inline Reply not_an_integer() {
  return Reply::error("ERR value is not an integer or out of range");
}
inline Reply must_be_positive() {
  return Reply::error("ERR value is out of range, must be positive");
}
// For numbers whose sign has a meaning. The lowest integer has no positive counterpart.
inline Reply cannot_be_negated() {
  return Reply::error(
      "ERR value is out of range, value must between -9223372036854775807 and "
      "9223372036854775807");
}
Reply not_a_bit_offset();
Reply no_such_database();
Reply string_too_long(std::uint64_t bytes_max);
inline Reply no_such_key() {
  return Reply::error("ERR no such key");
}
inline constexpr std::string_view kOutOfMemoryCause =
    "command not allowed when used memory > 'maxmemory'.";
Reply out_of_memory();
// With data tiering, these are the texts of an OOM error if the disk is the limit.
inline constexpr std::string_view kOutOfDiskCause =
    "command not allowed when the data fills the disk of a node.";
inline constexpr std::string_view kOutOfDiskRemedy =
    "Delete keys, or enlarge the smallest disk; see tiered_data_bytes_max in INFO";
Reply unreadable_value();
// The reply to EXEC if nothing was executed because of this error; see resp::QuotedError.
Reply discarded_because_of(const std::string& error, std::optional<std::size_t> command = {});
Reply reply_too_long();
inline Reply transaction_replies_too_long() {
  return Reply::error("ERR the replies of the transaction would exceed " +
                      std::to_string(kTransactionReplyBytesMax) +
                      " bytes; this command of it was not executed");
}

inline Reply size_reply(std::size_t n) {
  return Reply::integer(static_cast<std::int64_t>(n));
}
inline Reply flag_reply(bool value) {
  return Reply::integer(value ? 1 : 0);
}

}  // namespace holdfast::kv
