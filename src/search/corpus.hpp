#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "search/budget.hpp"
#include "search/document_update.hpp"
#include "search/hits.hpp"
#include "search/index.hpp"

namespace holdfast::search {

// The documents of an index, and their postings. Copying a Corpus takes O(number of fields).
//
// Erasing a document only marks it as erased. Its postings stay until clean_up() removes them, so
// searches must skip them, and must exclude them from the statistics for scoring.
class Corpus {
 public:
  explicit Corpus(Definition definition);

  // These add and remove documents incrementally. For details, see their wrappers in class Index.
  std::uint64_t put(std::string_view key, Source source, std::uint64_t expires_ms,
                    std::uint64_t work_max = UINT64_MAX);
  std::uint64_t erase(std::string_view key);
  bool is_busy() const { return jobs_.update.is_under_way(); }
  std::uint64_t go_on(std::uint64_t work_max);
  bool has_garbage() const { return erased_.size() > 0 || !jobs_.garbage.empty(); }
  std::uint64_t clean_up(std::uint64_t work_max);
  // Returns a copy from which expired hash fields are removed, or null if no field has expired.
  std::unique_ptr<Corpus> without_expired_fields(std::uint64_t now_ms, Budget& budget) const;
  bool destroy_part();

  const Definition& definition() const { return schema_->definition; }
  const Tokenizer& tokenizer() const { return schema_->tokenizer; }
  const Selector& selector(std::size_t field) const { return schema_->selectors[field]; }
  const FieldIndex& field(std::size_t field) const { return fields_[field]; }

  DocumentId end() const { return end_; }  // one past the highest document id
  bool is_visible(DocumentId id, const Scope& scope) const {
    return records_[id].state == State::kIndexed && records_[id].is_in(scope);
  }
  // Whether a search sees every indexed document, because none has a TTL and `scope` excludes no
  // hash slot.
  bool hides_none(const Scope& scope) const {
    return totals_.expiring == 0 && (scope.hidden == nullptr || scope.hidden->empty());
  }
  // The ids of the erased documents that clean_up() has yet to process. The Postings object serves
  // as a plain set of ids here, all stored under the term "".
  const Postings& erased() const { return erased_; }
  bool is_erased(DocumentId id) const { return records_[id].state == State::kErased; }
  Hits all(const Scope& scope, Budget& budget) const;  // the visible documents, with the score 0
  std::optional<DocumentId> find(std::string_view key) const;
  // REQUIRES, for the next five functions: `id` is an indexed document, or an erased document that
  // clean_up() has not yet removed.
  std::string_view key(DocumentId id) const { return records_[id].content->key; }
  const Source& source(DocumentId id) const { return records_[id].content->source; }
  std::uint32_t words(DocumentId id) const { return records_[id].words; }
  std::optional<std::uint64_t> rewrite_work(DocumentId id) const;  // nullopt if it has failed
  FieldValues values(DocumentId id, std::size_t field, Budget& budget) const;

  struct Census {
    std::uint64_t indexed = 0;
    std::vector<std::uint64_t> failed;  // the number of indexing failures for each field
  };
  Census census(const Scope& scope, Budget& budget) const;
  std::vector<std::string> some_keys(std::size_t count, const Scope& scope) const;

  std::uint64_t size() const { return keys_.size() - failures_.count; }
  std::uint64_t total_words() const { return totals_.words; }
  std::uint64_t table_bytes() const;  // the memory usage, excluding the FieldIndexes
  const Failures& failures() const { return failures_; }

 private:
  struct Schema {
    explicit Schema(Definition own);

    Definition definition;
    Tokenizer tokenizer;
    std::vector<Selector> selectors;
  };
  struct Content {
    std::string key;
    Source source;
    std::uint32_t failed_field = 0;
    std::uint32_t rewrite_work = 0;  // see Index::work_to_replace()
  };
  enum class State : std::uint8_t { kVacant, kIndexed, kFailed, kErased };
  struct Record {
    CopyOnWrite<Content> content;
    std::uint64_t expires_ms = 0;
    std::uint32_t words = 0;
    std::uint16_t slot = 0;
    State state = State::kVacant;

    bool is_in(const Scope& scope) const {
      return (expires_ms == 0 || expires_ms > scope.now_ms) &&
             (scope.hidden == nullptr || !scope.hidden->contains(slot));
    }
  };
  struct Totals {
    std::uint64_t words = 0;
    std::uint64_t expiring = 0;
    std::uint64_t key_bytes = 0;
  };
  // The state of the tasks that are spread over several calls. It is deliberately not copied, so a
  // copy of the Corpus has no unfinished task.
  struct Jobs {
    Jobs() = default;
    Jobs(const Jobs&) {}

    DocumentUpdate update;
    std::uint64_t expires_ms = 0;  // the expiry time of the document in `update`
    std::uint64_t work = 0;        // spent on `update` so far
    DocumentUpdate removal;        // removes the postings of an erased document
    collection::Garbage garbage;
  };

  DocumentId vacancies() const {
    return static_cast<DocumentId>(end_ - keys_.size() - erased_.size());
  }
  DocumentId add_record(std::string_view key);
  void free_record(DocumentId id);
  // Subtracts a document from the totals. The caller must then set the record's new state.
  Record& withdraw(DocumentId id);
  void note_work(Record& record, const Source& now);
  void note_failure(Content& content, DocumentUpdate::Failure failure);
  bool go_on(DocumentUpdate& job, std::uint64_t& work, std::uint64_t work_max);

  std::shared_ptr<const Schema> schema_;
  std::vector<FieldIndex> fields_;
  Column<Record> records_;
  DocumentId end_ = 0;
  Column<DocumentId> vacant_;  // a stack of free ids, whose size is vacancies()
  Postings erased_;
  Postings keys_;            // maps the checksum of a key to its document
  Postings field_expiries_;  // the hashes with field TTLs, sorted by their earliest expiry
  Totals totals_;
  Failures failures_;
  Jobs jobs_;
};

}  // namespace holdfast::search
