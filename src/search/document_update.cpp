#include "search/document_update.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "search/budget.hpp"

namespace holdfast::search {

DocumentUpdate::Reading DocumentUpdate::read(Version& version, const Field& field,
                                             const Selector& selector, FieldValues& values,
                                             std::uint64_t& work, std::uint64_t work_max) {
  const auto read_values = [&] {
    bytes_left_ = version.bytes_left;
    is_good_ = selector.read(version.source, field, values, bytes_left_, UINT64_MAX, &task_);
  };
  if (!task_.go_on(read_values, work, work_max)) return Reading::kPaused;
  const std::int64_t bytes = std::exchange(version.bytes_left, bytes_left_) - bytes_left_;
  work += 2 * price::kValue + std::min(bytes, kIndexedBytesMax) / 2;
  if (is_good_) return Reading::kGood;
  if (bytes_left_ < 0 || !field.is_unindexed || field.is_sortable) return Reading::kBad;
  values.clear();  // like Redis, ignore a bad value in a NOINDEX field that is not SORTABLE
  return Reading::kGood;
}

void DocumentUpdate::begin(DocumentId id, Source old, Source now) {
  id_ = id;
  is_under_way_ = true;
  old_ = {std::move(old), kIndexedBytesMax};
  now_ = {std::move(now), kIndexedBytesMax};
  fields_read_ = fields_changed_ = 0;
  words_ = 0;
  failure_.reset();
}

bool DocumentUpdate::go_on(std::span<const Field> schema, std::span<const Selector> selectors,
                           std::span<FieldIndex> fields, std::uint64_t& work,
                           std::uint64_t work_max) {
  new_values_.resize(fields.size());
  const auto gets_postings = [&] { return !now_.source.empty() && !failure_; };
  for (std::size_t& i = fields_read_; i < fields.size() && gets_postings(); ++i) {
    if (work >= work_max) return false;
    const Reading reading = read(now_, schema[i], selectors[i], new_values_[i], work, work_max);
    if (reading == Reading::kPaused) return false;
    if (reading == Reading::kBad) failure_ = {.field = i, .is_too_large = now_.bytes_left < 0};
  }
  for (std::size_t& i = fields_changed_; i < fields.size();) {
    if (work >= work_max) return false;
    if (!change_) {
      const bool had_postings = !old_.source.empty();
      if (had_postings && (task_.is_paused() || !fields[i].try_recall(id_, old_values_))) {
        const Reading reading = read(old_, schema[i], selectors[i], old_values_, work, work_max);
        if (reading == Reading::kPaused) return false;
        CHECK(reading == Reading::kGood);
      }
      change_ = {.id = id_,
                 .old = had_postings ? &old_values_ : nullptr,
                 .now = gets_postings() ? &new_values_[i] : nullptr};
    } else if (fields[i].step(*change_, work)) {
      words_ += change_->words;
      change_.reset();
      old_values_.clear();
      new_values_[i++].clear();
    }
  }
  old_.source = {};
  is_under_way_ = false;
  return true;
}

}  // namespace holdfast::search
