#include "search/corpus.hpp"

#include <utility>

#include "base/check.hpp"
#include "base/checksum.hpp"
#include "base/slot.hpp"
#include "base/work_meter.hpp"
#include "collection/ordered_number.hpp"

namespace holdfast::search {
namespace {

using collection::OrderedNumber;

OrderedNumber key_term(std::string_view key) {
  return OrderedNumber(checksum(key));
}

// Short strings need no memory of their own.
std::uint64_t key_memory(std::string_view key) {
  return key.size() < 16 ? 0 : key.size() + 8;
}

std::string expectation_of(const Field& field) {
  switch (field.type) {
    case FieldType::kTag:
      return "a string or a boolean";
    case FieldType::kText:
      return "a string";
    case FieldType::kNumeric:
      return "a number";
    case FieldType::kGeo:
      return "a place, as longitude,latitude";
    case FieldType::kVector:
      return "a vector with " + std::to_string(field.vector.dimensions) + " dimensions";
  }
  std::unreachable();
}

}  // namespace

Corpus::Schema::Schema(Definition own) : definition(std::move(own)), tokenizer(definition) {
  for (const Field& each : definition.fields)
    selectors.emplace_back(definition.on, each.identifier);
}

Corpus::Corpus(Definition definition)
    : schema_(std::make_shared<const Schema>(std::move(definition))) {
  for (const Field& each : schema_->definition.fields)
    fields_.emplace_back(each, schema_->tokenizer);
}

std::optional<DocumentId> Corpus::find(std::string_view key) const {
  return keys_.find(key_term(key).view(),
                    [&](DocumentId id) { return records_[id].content->key == key; });
}

DocumentId Corpus::add_record(std::string_view key) {
  CHECK(end_ < UINT32_MAX);
  const auto vacancies = static_cast<DocumentId>(end_ - keys_.size());
  const DocumentId id = vacancies > 0 ? vacant_[vacancies - 1] : end_++;
  keys_.insert(key_term(key).view(), id);
  Record& record = records_.edit(id);
  record.content.edit().key = std::string(key);
  record.slot = key_slot(key);
  totals_.key_bytes += key_memory(key);
  return id;
}

std::optional<std::size_t> Corpus::read_fields(std::string_view key, const Source& source) {
  scratch_.now.resize(fields_.size());
  std::int64_t bytes_left = kIndexedBytesMax;
  for (std::size_t i = 0; i < fields_.size(); ++i) {
    const Field& wanted = definition().fields[i];
    if (selector(i).read(source, wanted, scratch_.now[i], bytes_left)) continue;
    failures_.last_field = i;
    failures_.last_key = key.substr(0, 1024);
    failures_.last_error =
        "Invalid value of field `" + excerpt(wanted.name) + "`: expected " +
        (bytes_left < 0 ? "at most 2 MiB in all indexed fields" : expectation_of(wanted));
    return i;
  }
  return std::nullopt;
}

std::uint64_t Corpus::replace(DocumentId id, State state, Source source, std::uint64_t expires_ms) {
  Record& record = records_.edit(id);
  Source& stored = record.content.edit().source;
  const bool was_indexed = record.state == State::kIndexed;
  FieldIndex::Change change{.work = 2 * price::kLookup};
  std::int64_t bytes_left = kIndexedBytesMax;
  for (std::size_t i = 0; i < fields_.size(); ++i) {
    if (was_indexed && !fields_[i].try_recall(id, scratch_.old))
      CHECK(selector(i).read(stored, definition().fields[i], scratch_.old, bytes_left));
    fields_[i].update(id, was_indexed ? &scratch_.old : nullptr,
                      state == State::kIndexed ? &scratch_.now[i] : nullptr, change);
    scratch_.old.clear();
  }
  for (FieldValues& used : scratch_.now) used.clear();

  if (const auto due = stored.hash().next_expiry_ms())
    field_expiries_.erase(OrderedNumber(*due).view(), id);
  if (const auto due = source.hash().next_expiry_ms())
    field_expiries_.insert(OrderedNumber(*due).view(), id);
  if (record.state == State::kFailed) --failures_.count;
  if (state == State::kFailed) ++failures_.count;
  if (record.expires_ms != 0) --totals_.expiring;
  if (expires_ms != 0) ++totals_.expiring;
  totals_.words += change.words;
  record.words = static_cast<std::uint32_t>(record.words + change.words);
  record.state = state;
  record.expires_ms = expires_ms;
  stored = std::move(source);
  return change.work;
}

std::uint64_t Corpus::put(std::string_view key, Source source, std::uint64_t expires_ms) {
  const WorkMeter meter;
  const auto found = find(key);
  const DocumentId id = found ? *found : add_record(key);
  const auto failed = read_fields(key, source);
  if (failed) records_.edit(id).content.edit().failed_field = *failed;
  const std::uint64_t work =
      replace(id, failed ? State::kFailed : State::kIndexed, std::move(source), expires_ms);
  return work + meter.work();
}

std::uint64_t Corpus::erase(std::string_view key) {
  const WorkMeter meter;
  const auto id = find(key);
  if (!id) return price::kLookup;
  const std::uint64_t work = replace(*id, State::kVacant, {}, 0);
  vacant_.edit(static_cast<DocumentId>(end_ - keys_.size())) = *id;
  keys_.erase(key_term(key).view(), *id);
  totals_.key_bytes -= key_memory(key);
  records_.edit(*id) = {};
  return work + meter.work();
}

std::unique_ptr<Corpus> Corpus::without_expired_fields(std::uint64_t now_ms, Budget& budget) const {
  if (field_expiries_.size() == 0) return nullptr;
  const Postings::Range due = field_expiries_.between("", OrderedNumber(now_ms).view());
  if (due.size() == 0) return nullptr;
  auto copy = std::make_unique<Corpus>(*this);
  field_expiries_.visit(due, [&](const Posting& posting) {
    collection::Hash rest = source(posting.id).hash().clone();
    budget.spend(rest.expired(now_ms) * price::kLookup);
    rest.erase_expired(now_ms, rest.count());
    budget.spend(rest.count() == 0
                     ? copy->erase(key(posting.id))
                     : copy->put(key(posting.id), Source(rest), records_[posting.id].expires_ms));
  });
  return copy;
}

bool Corpus::destroy_part() {
  collection::Garbage& garbage = scratch_.garbage;
  keys_.discard(garbage);
  field_expiries_.discard(garbage);
  if (!fields_.empty() && !fields_.back().discard_part(garbage)) fields_.pop_back();
  garbage.destroy_part(256);
  return records_.drop_last_page() || vacant_.drop_last_page() || !fields_.empty() ||
         !garbage.empty();
}

FieldValues Corpus::values(DocumentId id, std::size_t field, Budget& budget) const {
  budget.spend(selector(field).work(source(id)));
  FieldValues found;
  std::int64_t bytes_left = kIndexedBytesMax;
  const WorkMeter meter;
  selector(field).read(source(id), definition().fields[field], found, bytes_left);
  budget.spend(meter.work() + (kIndexedBytesMax - bytes_left));
  return found;
}

Corpus::Census Corpus::census(const Scope& scope, Budget& budget) const {
  Census counts{0, std::vector<std::uint64_t>(fields_.size())};
  if (hides_none(scope) && failures_.count == 0) {
    counts.indexed = size();
    return counts;
  }
  budget.spend(end_ * price::kStep + failures_.count * price::kValue);
  for (DocumentId id = 0; id < end_; ++id) {
    const Record& record = records_[id];
    if (record.state == State::kVacant || !record.is_in(scope)) continue;
    ++(record.state == State::kIndexed ? counts.indexed
                                       : counts.failed[record.content->failed_field]);
  }
  return counts;
}

std::vector<std::string> Corpus::some_keys(std::size_t count, const Scope& scope) const {
  std::vector<std::string> found;
  keys_.visit({0, keys_.size()}, [&](const Posting& posting) {
    if (found.size() == count) return false;
    if (is_visible(posting.id, scope)) found.emplace_back(key(posting.id));
    return true;
  });
  return found;
}

std::uint64_t Corpus::table_bytes() const {
  return records_.bytes() + vacant_.bytes() + keys_.bytes() + field_expiries_.bytes() +
         keys_.size() * (sizeof(Content) + 16) + totals_.key_bytes;
}

}  // namespace holdfast::search
