#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <utility>

#include "json/rope.hpp"

namespace holdfast::collection {
class Compaction;
class Garbage;
}  // namespace holdfast::collection

namespace holdfast::json {

class Value;

// A JSON document, stored as compact text in a rope of shared blocks; see Block. weight(), digest()
// and put_piece() depend only on the text, not on how it is divided into blocks.
class Document {
 public:
  static constexpr std::uint32_t kBytesMax = 1U << 30;

  Document() = default;  // has no text yet
  explicit Document(BlockRef blocks) : blocks_(std::move(blocks)) {}
  // REQUIRES: `compact` has at most kBytesMax bytes, in the form that to_compact() gives.
  static Document of(std::string_view compact);
  // The error says what is wrong and where.
  static std::expected<Document, std::string> parse(std::string_view text);

  Value root() const;
  std::string text() const;
  const Block* blocks() const { return blocks_.get(); }  // null if there is no text
  const BlockRef& rope() const { return blocks_; }
  std::uint32_t size() const { return blocks_ ? blocks_->bytes : 0; }  // bytes of text

  // The common interface of collections; see collection::List.
  static std::uint64_t count() { return 1; }
  std::uint64_t weight() const { return size(); }
  std::uint64_t bytes() const { return sizeof(Document) + (blocks_ ? blocks_->memory : 0); }
  std::uint64_t digest() const { return blocks_ ? blocks_->digest : 0; }
  Document clone() const { return *this; }
  void discard(collection::Garbage& garbage);
  void compact(collection::Compaction& compaction);
  // Serializes the document in pieces, each a substring of the text. `next` is a byte offset.
  std::uint64_t put_piece(std::uint64_t next, std::size_t bytes, std::string& piece) const;
  std::uint64_t piece_bytes() const { return size(); }
  [[nodiscard]] bool add_piece(std::string_view piece) { return splice(size(), 0, piece); }

  // Replaces bytes of the text, which need not be JSON before or afterwards. Returns false if the
  // range is outside the text, or the result too long.
  [[nodiscard]] bool splice(std::uint64_t offset, std::uint64_t removed, std::string_view added);

 private:
  BlockRef blocks_;
};

}  // namespace holdfast::json
