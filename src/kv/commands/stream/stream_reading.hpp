#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string_view>

#include "collection/stream.hpp"
#include "kv/core/batch.hpp"
#include "kv/core/reply.hpp"

namespace holdfast::kv {

// The arguments of XREAD and XREADGROUP. They point into the command.
struct StreamReading {
  Args keys;
  Args ids;                               // one for each key: an id, or "$", "+" or ">"
  std::uint64_t count = UINT64_MAX;       // the most entries from each stream
  std::optional<std::uint64_t> block_ms;  // zero: no limit; nullopt: the client does not wait
  // Only for XREADGROUP:
  std::optional<std::string_view> group;
  std::string_view consumer;
  bool no_ack = false;  // delivered entries count as acknowledged
};

// `args` is the whole command. Does not check the ids. The error is the reply to the command.
std::expected<StreamReading, Reply> parse_stream_reading(Args args);

// Returns the id after which XREAD begins: an id, "$" for new entries only, or "+" for the newest
// one that is there. `stream` is null if there is no such key. Returns nullopt if the text is not
// an id.
std::optional<collection::StreamId> parse_read_start(const collection::Stream* stream,
                                                     std::string_view text);

}  // namespace holdfast::kv
