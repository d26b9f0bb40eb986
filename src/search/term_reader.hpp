#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "search/source.hpp"
#include "search/text.hpp"

namespace holdfast::search {

struct Occurrence {
  std::string term;
  std::uint32_t position;  // the term's position in the field, counted in terms from 1

  auto operator<=>(const Occurrence&) const = default;
};

// Turns the values of a field into terms, a few hundred at a time.
// REQUIRES: every call on one reader passes the same `values`.
class TermReader {
 public:
  bool is_at_start() const { return item_ == 0 && offset_ == 0; }
  bool is_at_end(const FieldValues& values) const { return item_ == values.items.size(); }
  // Returns the next batch of terms, sorted, and adds its cost in nanoseconds to `work`.
  std::vector<Occurrence> take(const FieldValues& values, const Field& field,
                               const Tokenizer& tokenizer, std::uint64_t& work);

 private:
  std::size_t item_ = 0;
  std::size_t offset_ = 0;  // the byte offset in values.items[item_]
  std::uint32_t position_ = 0;
};

}  // namespace holdfast::search
