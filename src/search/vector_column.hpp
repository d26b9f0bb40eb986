#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "search/column.hpp"
#include "search/source.hpp"
#include "search/vector_codes.hpp"

namespace holdfast::search {

// The vectors of one field. They have codes too, unless the field is FLAT or has few dimensions.
// A copy takes constant time.
class VectorColumn {
 public:
  explicit VectorColumn(const VectorFormat& format);

  // Replaces the document's vectors, and returns the estimated work in nanoseconds.
  // REQUIRES: the document from which its present vectors were read still exists.
  std::uint64_t set(DocumentId id, const FieldValues& values);
  // Frees a part of the memory. Returns false if nothing was left.
  bool drop_last_page() { return vectors_.drop_last_page() || blocks_.drop_last_page(); }

  // Returns the document's vectors, concatenated. REQUIRES: set() was called for this id.
  std::string_view operator[](DocumentId id) const { return vectors_[id].bytes; }
  // Loads the result of operator[] into the CPU cache.
  void prefetch(DocumentId id) const { __builtin_prefetch(&vectors_[id]); }
  // Null if this field has no codes.
  const VectorSpace* space() const { return space_.get(); }
  // Returns the codes of the documents from number * kCodesInBlock on, or null if they have none.
  const CodeBlock* block(DocumentId number) const {
    const bool exists = number * kCodesInBlock < end_ && blocks_[number];
    return exists ? &*blocks_[number] : nullptr;
  }
  std::uint64_t bytes() const { return vectors_.bytes() + blocks_.bytes() + own_bytes_; }

 private:
  struct Vectors {
    std::string_view bytes;
    collection::Ref<collection::Blob> copy;  // owns `bytes`; null if they point into the document
  };
  // The points that were written since the centre was last chosen.
  struct Sample {
    Point sum;
    std::uint64_t count = 0;
    std::uint64_t wanted = 0;
  };

  std::uint64_t update_code(DocumentId id);
  void add_to_sample(const Point& point);
  std::uint64_t rewrite_block(DocumentId number);
  void write_code(CodeBlock& block, DocumentId id, std::optional<Point> point) const;
  std::uint64_t coding_work() const;

  std::size_t dimensions_;
  Column<Vectors> vectors_;
  DocumentId end_ = 0;           // one past the highest id that set() has seen
  std::uint64_t count_ = 0;      // the number of documents with a vector
  std::uint64_t own_bytes_ = 0;  // the memory of the copied vectors and of the blocks
  std::shared_ptr<const VectorSpace> space_;
  Column<CopyOnWrite<CodeBlock>> blocks_;
  std::shared_ptr<const Point> centre_;  // for blocks that are written from now on
  CopyOnWrite<Sample> sample_;
};

}  // namespace holdfast::search
