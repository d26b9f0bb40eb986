#include "base/integer.hpp"
#include "frontend/commands/handlers.hpp"

namespace holdfast::frontend {

namespace {

// Limits how long one turn of the event loop takes, and how much memory an unread reply holds.
constexpr std::int64_t kFetchBytesMax = 1 << 20;

// A snapshot's number may use all 64 bits, so parse_integer() cannot parse it.
std::optional<std::uint64_t> parse_snapshot_number(std::string_view text) {
  const auto number = parse_unsigned<std::uint64_t>(text);
  return number.value_or(0) != 0 ? number : std::nullopt;
}

}  // namespace

// RAFT FETCH offset size [number]
std::optional<kv::Reply> submit_raft_fetch(LocalCall& call, std::uint64_t request) {
  if (call.args.size() > 5) return syntax_error();
  const auto offset = parse_integer(call.args[2]);
  const auto size = parse_integer(call.args[3]);
  if (!offset || !size || *offset < 0 || *size < 0 || *size > kFetchBytesMax) {
    return kv::Reply::error("ERR offset and size must be numbers of 0 or more, and size at most " +
                            std::to_string(kFetchBytesMax));
  }
  replica::FetchRequest wanted{.offset = static_cast<std::uint64_t>(*offset),
                               .size = static_cast<std::size_t>(*size)};
  if (call.args.size() == 5) {
    const auto number = parse_snapshot_number(call.args[4]);
    if (!number) return kv::Reply::error("ERR the snapshot number is invalid");
    wanted.number = *number;
  }
  call.services.submit({call.client.id, request}, wanted);
  return std::nullopt;
}

}  // namespace holdfast::frontend
