#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "search/definition.hpp"
#include "tools/import/destination.hpp"
#include "tools/import/input.hpp"

namespace holdfast::tools::importing {

// The record that RediSearch puts before the keys of a snapshot. Its format keeps changing, so it
// is used only for details that FT.INFO does not show.
class StoredIndexes {
 public:
  StoredIndexes() = default;
  explicit StoredIndexes(const File& snapshot);

  // Returns all strings in the record, as candidates for alias names. Redis can't list its aliases,
  // but every version of the format has them among these strings.
  Words strings() const;
  // Looks up a field's options in the record, because FT.INFO omits some options before RediSearch
  // 2.8.10. For a snapshot of a later version, the result is meaningless.
  std::optional<search::Field> find_field(const std::string& index, const std::string& name) const;

 private:
  struct Item {
    std::string text;                         // up to its first zero byte
    std::vector<std::uint64_t> numbers = {};  // the numbers between `text` and the next string
  };

  std::vector<Item> items_;
};

}  // namespace holdfast::tools::importing
