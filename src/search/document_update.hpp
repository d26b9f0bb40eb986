#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/stepped_task.hpp"
#include "search/field_index.hpp"

namespace holdfast::search {

// Replaces the postings of one document by those of its next version, in short steps. The object
// can be used again, which saves allocations.
//
// The index keeps no list of a document's terms. So to find the postings to remove, this class
// extracts the terms again from the old version of the document.
class DocumentUpdate {
 public:
  // Says why a document could not be indexed: `field` is its first field with an invalid or
  // oversized value.
  struct Failure {
    std::size_t field;
    bool is_too_large;
  };

  // Starts an update from the version `old` to the version `now`. Pass an empty `old` to add a
  // document, or an empty `now` to remove one.
  void begin(DocumentId id, Source old, Source now);
  bool is_under_way() const { return is_under_way_; }
  // Continues the update, and adds the cost to `work`. Pauses once `work` reaches `work_max`.
  // Returns true if the update is complete.
  bool go_on(std::span<const Field> schema, std::span<const Selector> selectors,
             std::span<FieldIndex> fields, std::uint64_t& work, std::uint64_t work_max);

  // The results of the update, valid once go_on() has returned true.
  DocumentId id() const { return id_; }
  std::int64_t words() const { return words_; }  // the change in the document's word count
  std::optional<Failure> failure() const { return failure_; }
  Source take_source() { return std::exchange(now_.source, {}); }

 private:
  struct Version {
    Source source;
    std::int64_t bytes_left = 0;
  };
  enum class Reading : std::uint8_t { kPaused, kGood, kBad };

  // Begins or continues to read the values of one field.
  Reading read(Version& version, const Field& field, const Selector& selector, FieldValues& values,
               std::uint64_t& work, std::uint64_t work_max);

  DocumentId id_ = 0;
  bool is_under_way_ = false;
  Version old_;
  Version now_;
  std::vector<FieldValues> new_values_;
  FieldValues old_values_;          // the old values of the field that is being updated
  std::size_t fields_read_ = 0;     // progress of phase 1, which reads the new values
  std::size_t fields_changed_ = 0;  // progress of phase 2, which updates the postings
  std::optional<FieldIndex::Change> change_;
  std::int64_t words_ = 0;
  std::optional<Failure> failure_;
  // The results of the reading in `task_`.
  bool is_good_ = false;
  std::int64_t bytes_left_ = 0;
  SteppedTask task_;  // comes last, because it uses the other members
};

}  // namespace holdfast::search
