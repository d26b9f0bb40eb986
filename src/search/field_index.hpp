#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "search/column.hpp"
#include "search/postings.hpp"
#include "search/source.hpp"
#include "search/term_reader.hpp"
#include "search/vector_column.hpp"

namespace holdfast::search {

// The postings of one field. A copy takes constant time.
class FieldIndex {
 public:
  // REQUIRES: all arguments outlive this object and its copies.
  FieldIndex(const Field& field, const Tokenizer& tokenizer, const char* language)
      : field_(field), tokenizer_(tokenizer), language_(language), vectors_(field.vector) {}

  // The state of an incremental update of one document's values in this field.
  struct Change {
    DocumentId id = 0;
    const FieldValues* old = nullptr;  // null stands for a document that is not in the index
    const FieldValues* now = nullptr;
    TermReader old_terms = {};
    TermReader new_terms = {};
    std::int64_t words = 0;  // the change in the document's word count so far
  };
  // Continues the change for at most about a millisecond, and adds its estimated cost in
  // nanoseconds to `work`. Returns true if the change is complete.
  bool step(Change& change, std::uint64_t& work);
  // Tries to fill `old` with the document's current values from the index itself, for use as
  // Change::old. Returns false if the caller must read the values from the document instead.
  // REQUIRES: `old` is empty.
  bool try_recall(DocumentId id, FieldValues& old) const;
  // Frees some of this object's memory, or hands it to `garbage`. Call it until it returns false.
  bool discard_part(collection::Garbage& garbage);

  const Postings& postings() const { return postings_; }
  // The documents that lack this field (INDEXMISSING), all stored under the term "".
  const Postings& missing() const { return missing_; }
  // Returns the words with this stem, except the stem itself.
  std::vector<std::string_view> inflections(std::string_view stem) const;
  double first_number(DocumentId id) const { return numbers_[id]; }  // NaN if there is none
  bool has_lists() const { return lists_ > 0; }
  const VectorColumn& vectors() const { return vectors_; }

  std::uint64_t terms() const { return terms_; }
  std::uint64_t bytes() const;

 private:
  using Terms = std::span<const Occurrence>;

  // Updates everything but the terms' postings. Returns whether update_terms() must run as well.
  bool update_columns(const Change& change, const FieldValues& old, const FieldValues& now,
                      std::uint64_t& work);
  void update_terms(Change& change, const FieldValues& old, const FieldValues& now,
                    std::uint64_t& work);
  // Writes the posting for `occurrences`, which all have the same term. If `appends` is set, their
  // positions are added to the stored ones instead of replacing them.
  void post(Terms occurrences, DocumentId id, bool appends, std::uint64_t& work);
  void update_vocabulary(std::string_view term, bool is_added, std::uint64_t& work);

  const Field& field_;
  const Tokenizer& tokenizer_;
  const char* language_;
  Postings postings_;
  Postings missing_;
  Postings stems_;  // maps stems to words; each term is stem + '\0' + word
  Column<double> numbers_;
  VectorColumn vectors_;
  std::uint64_t lists_ = 0;  // the number of documents with several values in this field
  std::uint64_t terms_ = 0;
};

}  // namespace holdfast::search
