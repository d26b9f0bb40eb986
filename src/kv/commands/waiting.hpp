#pragma once

#include <compare>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "collection/stream_id.hpp"
#include "kv/core/call.hpp"

// Commands that wait, such as BLPOP (flag::kBlocking).
//
// In the log, these commands never wait: if they find nothing, the reply is null. Then the node of
// the client waits until one of the keys has something, and sends the same command again.

namespace holdfast::kv {

class Databases;
enum class Type : std::uint8_t;

// A key and what a client takes from it.
struct Awaited {
  std::string key;
  std::uint32_t database = 0;
  Type type{};                         // kList, kSortedSet or kStream
  std::optional<std::string> group{};  // of a stream: XREADGROUP takes its next entries
  collection::StreamId after{};        // of a stream without a group: XREAD takes all later entries
  auto operator<=>(const Awaited&) const = default;
};

struct Waiting {
  std::uint64_t timeout_ms = 0;  // zero: the client waits forever
  std::vector<Awaited> awaited;  // sorted, without duplicates
  // Until this cluster time, the command would find nothing and need not be executed, as long as
  // the keys stay as they are.
  std::uint64_t futile_until_ms = 0;
};

// Returns how a command waits. nullopt if it does not wait, or if it is malformed: its reply is an
// error then. `words` are those of the call. For XREAD, replaces each
// `$` by the last ID of its stream, so that the command finds all later entries when it is sent
// again.
std::optional<Waiting> waiting_of(const Databases& databases, const Call& call,
                                  std::span<std::string> words);

// Returns how many clients could get something from the key now, or more. The highest number if one
// client takes nothing away from the others.
std::uint64_t available(const Databases& databases, const Awaited& awaited);

// Reads the timeout of a command: seconds, which may have fractions. Returns milliseconds, rounded
// up, or the error that Redis gives.
std::expected<std::uint64_t, Reply> parse_timeout(std::string_view seconds);

}  // namespace holdfast::kv
