#include "json/string_reader.hpp"

#include <algorithm>
#include <utility>

namespace holdfast::json {
namespace {

// Returns the first offset from kPieceBytes on that is inside neither an escape nor a character.
std::size_t end_of_piece(std::string_view text) {
  std::size_t end = StringReader::kPieceBytes;
  for (std::size_t at = text.find('\\'); at < StringReader::kPieceBytes; at = text.find('\\', at)) {
    at += text.substr(at).starts_with("\\u") ? 6U : 2U;
    end = std::max(end, at);
  }
  while (end < text.size() && (text[end] & 0xc0) == 0x80) ++end;
  return std::min(end, text.size());
}

}  // namespace

StringReader::StringReader(const Value& string, const PausingLimit& limit)
    : limit_(limit), source_(string.excerpt()) {
  count_work(Effort::kCopy, std::uint64_t{4} * source_.size);
  if (source_.size <= 2) return;
  const Range inner{string.begin() + 1, string.begin() + source_.size - 1};
  if (inner.size() < source_.begin.rest().size()) {
    piece_ = unescape(std::string(source_.begin.rest().substr(1, inner.size())));
    size_ = static_cast<std::uint32_t>(piece_.size());
    return;
  }
  const Block& root = *source_.begin.root();
  const std::uint32_t escape_bytes =
      read_prefix(root, inner.end).escape_bytes - read_prefix(root, inner.begin).escape_bytes;
  if (escape_bytes > 0) count_work(Effort::kJsonParsing, inner.size());
  size_ = inner.size() - escape_bytes;
  unread_ = inner;
  read_piece();
}

void StringReader::skip(std::size_t bytes) {
  constexpr std::uint64_t kPieceWork = 2 * kPieceBytes;
  skipped_ += bytes;
  if (skipped_ == piece_.size() && !unread_.empty() && limit_.may_go_on(kPieceWork)) read_piece();
}

std::string StringReader::take_rest() {
  std::string rest;
  rest.reserve(size_);
  for (; !piece().empty(); skip(piece().size())) rest += piece();
  return rest;
}

void StringReader::read_piece() {
  constexpr std::uint32_t kEscapeBytesMax = 6;
  const std::uint32_t bytes = std::min(unread_.size(), kPieceBytes + kEscapeBytesMax);
  piece_.clear();
  skipped_ = 0;
  append_range(source_.begin.root(), {unread_.begin, unread_.begin + bytes}, piece_);
  piece_.resize(end_of_piece(piece_));
  unread_.begin += static_cast<std::uint32_t>(piece_.size());
  const WorkMeter counted_by_constructor;
  piece_ = unescape(std::move(piece_));
}

std::strong_ordering compare(StringReader left, StringReader right) {
  while (const std::size_t common = std::min(left.piece().size(), right.piece().size())) {
    const auto order = left.piece().substr(0, common) <=> right.piece().substr(0, common);
    if (order != 0) return order;
    left.skip(common);
    right.skip(common);
  }
  return left.piece().size() <=> right.piece().size();
}

}  // namespace holdfast::json
