#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "lincheck/history.hpp"

namespace holdfast::lincheck {

// A list, a set or a sorted set contains names with their scores. Members are sorted by score
// and then by name. In a list and in a set, all scores are zero.
using Elements = std::vector<std::pair<std::int64_t, std::string>>;

enum class CollectionType : std::uint8_t { kList, kSet, kSortedSet };
enum class Answer : std::uint8_t { kNumber, kElement, kElements };

// A command of Redis on lists, sets or sorted sets. A client sends its name, its keys and then its
// arguments.
struct CollectionCommand {
  std::string_view name;  // in lower case
  CollectionType type;
  std::size_t keys;
  std::size_t arguments;
  Answer answer;
  bool is_read;
  // Executes the command on the elements of its first key and of its last one, which may be the
  // same, and returns the answer. Returns `nullopt` and changes nothing if an argument is invalid.
  std::optional<Output> (*execute)(Elements& first, Elements& last,
                                   const std::vector<std::string>& arguments);
};
std::span<const CollectionCommand> collection_commands();
// Returns null if there is no such command.
const CollectionCommand* find_collection_command(std::string_view name);

}  // namespace holdfast::lincheck
