#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace holdfast {

// An output buffer for a socket or a file. Large strings ("pieces") are referenced instead of being
// copied into the buffer, and are sent with a gather write.
class SplicedText {
 public:
  SplicedText() = default;
  explicit SplicedText(std::string text) : text_(std::move(text)) {}

  // The buffer's own bytes, without the pieces. Bytes appended here follow all earlier pieces.
  std::string& text() { return text_; }
  // Appends `piece` without copying it. REQUIRES: its bytes stay valid and unchanged as long as
  // `owner` lives. If `owner` is null, they must stay so as long as this object lives.
  void splice(std::string_view piece, std::shared_ptr<const void> owner = nullptr) {
    pieces_.push_back({text_.size(), piece, std::move(owner)});
    piece_bytes_ += piece.size();
  }
  // Appends the contents of `more`. Its text() is copied, but its pieces are only referenced.
  void append(const SplicedText& more);
  // Empties the buffer, but keeps its capacity.
  void clear() {
    text_.clear();
    pieces_.clear();
    piece_bytes_ = 0;
  }

  std::size_t size() const { return text_.size() + piece_bytes_; }
  bool empty() const { return size() == 0; }
  bool has_pieces() const { return !pieces_.empty(); }
  // Returns the contents from `offset` on as a list of non-empty views, for a gather write.
  std::vector<std::string_view> parts_from(std::size_t offset) const;
  std::string joined() &&;

 private:
  struct Piece {
    std::size_t at = 0;  // the offset in text_ at which the piece is inserted
    std::string_view bytes;
    std::shared_ptr<const void> owner;
  };

  std::string text_;
  std::vector<Piece> pieces_;
  std::size_t piece_bytes_ = 0;
};

}  // namespace holdfast
