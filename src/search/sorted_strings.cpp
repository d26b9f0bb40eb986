#include "search/sorted_strings.hpp"

#include <algorithm>
#include <cstdint>
#include <iterator>

#include "base/codec.hpp"

namespace holdfast::search {
namespace {

// A length takes one byte. If it is too large for that, this byte is followed by the real length.
constexpr std::uint8_t kLongLength = 255;

void put_length(std::size_t length, Writer& out) {
  out.put(static_cast<std::uint8_t>(std::min<std::size_t>(length, kLongLength)));
  if (length >= kLongLength) out.put(static_cast<std::uint32_t>(length));
}

std::size_t get_length(Reader& in) {
  const std::uint8_t length = in.u8();
  return length == kLongLength ? in.u32() : length;
}

// Replaces `text` by the string that follows it.
void advance_string(Reader& in, std::string& text) {
  text.resize(get_length(in));
  text += in.raw(get_length(in));
}

}  // namespace

SortedStrings::SortedStrings(std::span<const std::string_view> sorted) {
  // These limits bound the time of at(), which decodes a block from its start.
  constexpr std::size_t kBlockStringsMax = 32, kBlockBytesMax = 4096;
  Writer out(coded_);
  std::string_view before;
  for (const std::string_view text : sorted) {
    if (blocks_.empty() || size_ - blocks_.back().first >= kBlockStringsMax ||
        coded_.size() - blocks_.back().offset >= kBlockBytesMax) {
      blocks_.push_back({size_, coded_.size()});
      before = {};
    }
    const auto shared =
        static_cast<std::size_t>(std::ranges::mismatch(text, before).in1 - text.begin());
    put_length(shared, out);
    put_length(text.size() - shared, out);
    out.put_raw(text.substr(shared));
    before = text;
    ++size_;
  }
  coded_.shrink_to_fit();
  blocks_.shrink_to_fit();
}

std::size_t SortedStrings::bytes() const {
  return sizeof(*this) + coded_.size() + blocks_.size() * sizeof(Block);
}

std::string SortedStrings::at(std::size_t position) const {
  const Block& block = *std::prev(std::ranges::upper_bound(blocks_, position, {}, &Block::first));
  Reader in(std::string_view(coded_).substr(block.offset));
  std::string text;
  for (std::size_t next = block.first; next <= position; ++next) advance_string(in, text);
  return text;
}

void SortedStrings::for_each(
    const std::function<void(std::size_t, std::string_view)>& visit) const {
  Reader in(coded_);
  std::string text;
  for (std::size_t position = 0; position < size_; ++position) {
    advance_string(in, text);
    visit(position, text);
  }
}

}  // namespace holdfast::search
