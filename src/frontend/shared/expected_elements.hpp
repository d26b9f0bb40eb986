#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

#include "kv/commands/waiting.hpp"

namespace holdfast::frontend {

// The number of elements that in-flight writes will add to a key, guessed from their arguments.
// With this guess, a blocked client's pop can be submitted before the push is applied. A wrong
// guess only costs time, because the order in the log decides which client gets an element.
struct ExpectedElements {
  std::uint64_t likely = 0;    // from commands such as LPUSH
  std::uint64_t possible = 0;  // in addition to `likely`, e.g. from a script that names the key

  bool operator==(const ExpectedElements&) const = default;
  void operator+=(const ExpectedElements& more) {
    likely += more.likely;
    possible += more.possible;
  }
};

struct Addition {
  std::string_view key;
  std::uint32_t database = 0;
  std::optional<kv::Type> type;  // nullopt: the write may add to a key of any type
  ExpectedElements elements;
};

// Whether the command adds as many elements as it names, as LPUSH does.
bool is_push(const kv::Command& row);
// Whether the command may add elements to the key that is its argument number `at`.
bool is_addition(const kv::Command& row, std::size_t at);
// Calls `visit` for each list, sorted set or stream to which the write may add elements.
void for_each_addition(const kv::Call& call, const std::function<void(const Addition&)>& visit);

}  // namespace holdfast::frontend
