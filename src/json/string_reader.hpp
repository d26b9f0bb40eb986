#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/stepped_task.hpp"
#include "json/value.hpp"

namespace holdfast::json {

// Reads a string in pieces, so that a huge one needs no copy, and its reader can be paused.
class StringReader {
 public:
  // A piece has about this many bytes before unescaping, and ends between two characters.
  static constexpr std::uint32_t kPieceBytes = 16 << 10;

  // Counts the same work as Value::string(). REQUIRES: string.is_string().
  StringReader(const Value& string, const PausingLimit& limit);

  std::uint32_t size() const { return size_; }  // the bytes of the whole unescaped string

  // Returns the unread bytes of the current piece. They are empty at the end of the string, and
  // after the task was stopped.
  std::string_view piece() const { return std::string_view(piece_).substr(skipped_); }
  // REQUIRES: bytes <= piece().size().
  void skip(std::size_t bytes);
  std::string take_rest();

 private:
  void read_piece();

  PausingLimit limit_;
  Excerpt source_;  // the string's text, with its quotes
  Range unread_;    // the text after the current piece
  std::uint32_t size_ = 0;
  std::string piece_;
  std::size_t skipped_ = 0;
};

// Compares the unread bytes of two strings.
std::strong_ordering compare(StringReader left, StringReader right);

}  // namespace holdfast::json
