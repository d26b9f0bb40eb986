#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace holdfast {

// Bytes on their way to a socket or a file. Large pieces are not copied into the text: they stay
// where they are, and the kernel gathers the parts.
class SplicedText {
 public:
  SplicedText() = default;
  explicit SplicedText(std::string text) : text_(std::move(text)) {}

  // The bytes that are no piece. What is appended here follows all pieces so far.
  std::string& text() { return text_; }
  // Appends a piece. REQUIRES: it stays as it is while `owner`, or else this object, lives.
  void splice(std::string_view piece, std::shared_ptr<const void> owner = nullptr) {
    pieces_.push_back({text_.size(), piece, std::move(owner)});
    piece_bytes_ += piece.size();
  }
  // Appends the bytes of `more`, and copies none of its pieces.
  void append(const SplicedText& more);
  // Keeps the memory of the text.
  void clear() {
    text_.clear();
    pieces_.clear();
    piece_bytes_ = 0;
  }

  std::size_t size() const { return text_.size() + piece_bytes_; }
  bool empty() const { return size() == 0; }
  bool has_pieces() const { return !pieces_.empty(); }
  // All bytes from `offset` on, in order. No part is empty.
  std::vector<std::string_view> parts_from(std::size_t offset) const;
  std::string joined() &&;

 private:
  struct Piece {
    std::size_t at = 0;  // in text_
    std::string_view bytes;
    std::shared_ptr<const void> owner;
  };

  std::string text_;
  std::vector<Piece> pieces_;
  std::size_t piece_bytes_ = 0;
};

}  // namespace holdfast
