#include "base/spliced_text.hpp"

#include <algorithm>

#include "base/reserve.hpp"

namespace holdfast {

void SplicedText::append(const SplicedText& more) {
  for (const Piece& piece : more.pieces_) {
    pieces_.push_back({text_.size() + piece.at, piece.bytes, piece.owner});
  }
  text_ += more.text_;
  piece_bytes_ += more.piece_bytes_;
}

std::vector<std::string_view> SplicedText::parts_from(std::size_t offset) const {
  std::vector<std::string_view> parts;
  parts.reserve(2 * pieces_.size() + 1);
  const auto add = [&](std::string_view part) {
    if (offset < part.size()) parts.push_back(part.substr(offset));
    offset -= std::min(offset, part.size());
  };
  const std::string_view text = text_;
  std::size_t at = 0;
  for (const Piece& piece : pieces_) {
    add(text.substr(at, piece.at - at));
    add(piece.bytes);
    at = piece.at;
  }
  add(text.substr(at));
  return parts;
}

std::string SplicedText::joined() && {
  if (pieces_.empty()) return std::move(text_);
  std::string all;
  reserve(all, size());
  for (const std::string_view part : parts_from(0)) all += part;
  return all;
}

}  // namespace holdfast
