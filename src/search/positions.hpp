#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace holdfast::search {

// Reads the positions of a word in a document's field, in ascending order. Positions start at 1.
//
// The first byte is the number of positions, capped at 255. The deltas between the positions follow
// as varints.
class Positions {
 public:
  explicit Positions(std::string_view bytes) : rest_(bytes.substr(1)) {}

  // Adds `position` to the encoded list `bytes`.
  // REQUIRES: `last` is the highest position in `bytes`, and position > last.
  static void append(std::string& bytes, std::uint32_t last, std::uint32_t position);
  static std::uint8_t count_in(std::string_view bytes) {
    return static_cast<std::uint8_t>(bytes[0]);
  }

  std::uint32_t current() const { return current_; }
  // Advances to the first position >= `wanted`. Returns false if there is none.
  bool skip_to(std::uint32_t wanted) {
    for (unsigned shift = 0; shift > 0 || current_ < wanted; rest_.remove_prefix(1)) {
      if (rest_.empty()) return false;
      const auto byte = static_cast<std::uint8_t>(rest_[0]);
      current_ += (byte & 0x7fU) << shift;
      shift = byte >= 0x80 ? shift + 7 : 0;
    }
    return true;
  }

 private:
  std::string_view rest_;
  std::uint32_t current_ = 0;
};

// Whether the words occur at consecutive positions, in the given order.
bool form_phrase(std::span<Positions> words);

}  // namespace holdfast::search
