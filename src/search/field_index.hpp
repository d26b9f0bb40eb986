#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "search/column.hpp"
#include "search/postings.hpp"
#include "search/source.hpp"
#include "search/text.hpp"

namespace holdfast::search {

// The postings of one field. A copy takes constant time.
class FieldIndex {
 public:
  // Both must live as long as this object and its copies.
  FieldIndex(const Field& field, const Tokenizer& tokenizer)
      : field_(field), tokenizer_(tokenizer) {}

  struct Change {
    std::int64_t words = 0;  // by which the document has become longer
    std::uint64_t work = 0;  // in nanoseconds, roughly
  };
  // Null stands for a document that is not in the index.
  void update(DocumentId id, const FieldValues* old, const FieldValues* now, Change& change);
  // Fills the empty `old` for update(). Returns false if it must be read from the document instead.
  bool try_recall(DocumentId id, FieldValues& old) const;
  // Returns false if nothing was left to discard.
  bool discard_part(collection::Garbage& garbage);

  const Postings& postings() const { return postings_; }
  const Postings& missing() const { return missing_; }  // has only the empty term
  // Returns the words with this stem, except the stem itself.
  std::vector<std::string_view> inflections(std::string_view stem) const;
  double first_number(DocumentId id) const { return numbers_[id]; }  // NaN if there is none
  bool has_lists() const { return lists_ > 0; }
  std::string_view vectors(DocumentId id) const { return vectors_[id].bytes; }

  std::uint64_t terms() const { return terms_; }
  std::uint64_t bytes() const;

 private:
  struct Vectors {
    std::string_view bytes;
    collection::Ref<collection::Blob> copy;  // null if the bytes are in the document's Source
  };

  std::vector<std::string> terms_of(const FieldValues& values) const;
  void update_terms(DocumentId id, const FieldValues& old, const FieldValues& now, Change& change);
  void update_vectors(DocumentId id, const FieldValues& now);
  // A frequency of zero removes the posting.
  void post(std::string_view term, DocumentId id, std::uint8_t frequency, Change& change);

  const Field& field_;
  const Tokenizer& tokenizer_;
  Postings postings_;
  Postings missing_;
  Postings stems_;  // the terms are a stem, a zero byte, and a word
  Column<double> numbers_;
  Column<Vectors> vectors_;
  std::uint64_t lists_ = 0;  // documents with several values
  std::uint64_t terms_ = 0;
  std::uint64_t copied_bytes_ = 0;  // of vectors
};

}  // namespace holdfast::search
