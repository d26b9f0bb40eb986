#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "search/source.hpp"
#include "search/text.hpp"

namespace holdfast::search {

struct Occurrence {
  std::string term;
  // The term's position in the field, from 1. Each part of a split word has a position. The unsplit
  // word is stored too, at its position among the whole words.
  std::uint32_t position;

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
  // The number of terms so far, in which a word with marks counts as its parts.
  std::int64_t words() const { return words_; }

 private:
  // A word or a tag that is being read. It can have megabytes, so it is read in pieces.
  struct Token {
    std::string text;
    std::size_t converted = 0;  // the bytes of `text` that `term` covers
    std::string term = {};
    std::size_t searched = 0;    // the bytes of `term` that were searched for marks
    std::size_t part_begin = 0;  // the offset in `term` after the last mark
  };
  struct Batch {
    std::vector<Occurrence> terms;
    std::size_t bytes = 0;  // how much text was read for them
  };

  void begin_token(std::string_view item, const Field& field, Batch& batch);
  // These two functions read one more piece of the token, and return true if it was the last.
  bool read_token(const Field& field, const Tokenizer& tokenizer, Batch& batch);
  bool split_word(const Tokenizer& tokenizer, Batch& batch);
  void add(std::string term, Batch& batch);

  std::size_t item_ = 0;
  std::size_t offset_ = 0;  // the byte offset in values.items[item_] after the token's separator
  std::optional<Token> token_;
  std::uint32_t position_ = 0;
  std::uint32_t whole_position_ = 0;
  std::int64_t words_ = 0;
};

}  // namespace holdfast::search
