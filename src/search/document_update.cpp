#include "search/document_update.hpp"

#include <utility>

#include "base/check.hpp"
#include "base/work_meter.hpp"
#include "search/budget.hpp"

namespace holdfast::search {

bool DocumentUpdate::Version::read(const Field& field, const Selector& selector,
                                   FieldValues& values, std::uint64_t& work) {
  const WorkMeter meter;
  const std::int64_t before = bytes_left;
  const bool is_good = selector.read(source, field, values, bytes_left);
  work += meter.work() + price::kValue * (2 + values.items.size()) + (before - bytes_left) / 2;
  if (is_good || bytes_left < 0 || !field.is_unindexed || field.is_sortable) return is_good;
  values.clear();  // like Redis, ignore a bad value in a NOINDEX field that is not SORTABLE
  return true;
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
    if (!now_.read(schema[i], selectors[i], new_values_[i], work))
      failure_ = {.field = i, .is_too_large = now_.bytes_left < 0};
  }
  for (std::size_t& i = fields_changed_; i < fields.size();) {
    if (work >= work_max) return false;
    if (!change_) {
      const bool had_postings = !old_.source.empty();
      if (had_postings && !fields[i].try_recall(id_, old_values_))
        CHECK(old_.read(schema[i], selectors[i], old_values_, work));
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
