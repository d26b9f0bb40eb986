#include "search/corpus.hpp"

#include <algorithm>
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

// Estimates the heap memory of a key. A short key is stored inside its std::string.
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
    fields_.emplace_back(each, schema_->tokenizer, schema_->definition.language);
}

Hits Corpus::all(const Scope& scope, Budget& budget) const {
  budget.spend(end_ * 2 * price::kStep);
  Hits hits;
  hits.reserve(size());
  for (DocumentId id = 0; id < end_; ++id) {
    if (is_visible(id, scope)) hits.push_back({id, 0});
  }
  return hits;
}

std::optional<DocumentId> Corpus::find(std::string_view key) const {
  return keys_.find(key_term(key).view(),
                    [&](DocumentId id) { return records_[id].content->key == key; });
}

DocumentId Corpus::add_record(std::string_view key) {
  CHECK(end_ < UINT32_MAX);
  const DocumentId id = vacancies() > 0 ? vacant_[vacancies() - 1] : end_++;
  keys_.put(key_term(key).view(), id);
  Record& record = records_.edit(id);
  record.content.edit().key = std::string(key);
  record.slot = key_slot(key);
  totals_.key_bytes += key_memory(key);
  return id;
}

// Frees a document's record, and makes its id available for reuse.
// REQUIRES: the id was already removed from keys_ and erased_.
void Corpus::free_record(DocumentId id) {
  Record& record = records_.edit(id);
  totals_.key_bytes -= key_memory(record.content->key);
  record.content.edit().source.discard(jobs_.garbage);
  record = {};
  vacant_.edit(vacancies() - 1) = id;
}

Corpus::Record& Corpus::withdraw(DocumentId id) {
  Record& record = records_.edit(id);
  if (const auto due = record.content->source.hash().next_expiry_ms())
    field_expiries_.erase(OrderedNumber(*due).view(), id);
  if (record.state == State::kFailed) --failures_.count;
  if (record.expires_ms != 0) --totals_.expiring;
  totals_.words -= record.words;
  return record;
}

// Replacing a document removes its terms and adds new ones, so it takes twice the work of adding
// it. An update that has left the terms alone says nothing about that, so the old estimate stays.
void Corpus::note_work(Record& record, const Source& now) {
  Content& content = record.content.edit();
  const std::uint64_t old_weight = record.state == State::kIndexed ? content.source.weight() : 0;
  const std::uint64_t work =
      old_weight == 0 ? 2 * jobs_.work
                      : std::max(jobs_.work, content.rewrite_work *
                                                 std::min(now.weight(), old_weight) / old_weight);
  content.rewrite_work = static_cast<std::uint32_t>(std::min<std::uint64_t>(work, UINT32_MAX));
}

std::optional<std::uint64_t> Corpus::rewrite_work(DocumentId id) const {
  const Record& record = records_[id];
  if (record.state != State::kIndexed) return std::nullopt;
  return record.content->rewrite_work;
}

void Corpus::note_failure(Content& content, DocumentUpdate::Failure failure) {
  const Field& wanted = definition().fields[failure.field];
  ++failures_.count;
  failures_.last_field = content.failed_field = static_cast<std::uint32_t>(failure.field);
  failures_.last_key = content.key.substr(0, 1024);
  failures_.last_error =
      "Invalid value of field `" + excerpt(wanted.name) + "`: expected " +
      (failure.is_too_large ? "at most 2 MiB in all indexed fields" : expectation_of(wanted));
}

bool Corpus::go_on(DocumentUpdate& job, std::uint64_t& work, std::uint64_t work_max) {
  return job.go_on(definition().fields, schema_->selectors, fields_, work, work_max);
}

std::uint64_t Corpus::put(std::string_view key, Source source, std::uint64_t expires_ms,
                          std::uint64_t work_max) {
  CHECK(!is_busy());
  const auto found = find(key);
  const DocumentId id = found ? *found : add_record(key);
  const Record& record = records_[id];
  jobs_.update.begin(id, record.state == State::kIndexed ? record.content->source : Source(),
                     std::move(source));
  jobs_.expires_ms = expires_ms;
  jobs_.work = 0;
  return 3 * price::kLookup + go_on(work_max);
}

std::uint64_t Corpus::go_on(std::uint64_t work_max) {
  DocumentUpdate& update = jobs_.update;
  std::uint64_t work = 0;
  const bool is_done = go_on(update, work, work_max);
  jobs_.work += work;
  if (!is_done) return work;
  Record& record = withdraw(update.id());
  Content& content = record.content.edit();
  Source now = update.take_source();
  note_work(record, now);
  content.source.discard(jobs_.garbage);
  content.source = std::move(now);
  record.state = update.failure() ? State::kFailed : State::kIndexed;
  record.expires_ms = jobs_.expires_ms;
  record.words = static_cast<std::uint32_t>(record.words + update.words());
  if (const auto due = content.source.hash().next_expiry_ms())
    field_expiries_.put(OrderedNumber(*due).view(), update.id());
  if (const auto failure = update.failure()) note_failure(content, *failure);
  if (record.expires_ms != 0) ++totals_.expiring;
  totals_.words += record.words;
  return work;
}

std::uint64_t Corpus::erase(std::string_view key) {
  CHECK(!is_busy());
  const auto id = find(key);
  if (!id) return price::kLookup;
  keys_.erase(key_term(key).view(), *id);
  Record& record = withdraw(*id);
  if (std::exchange(record.state, State::kErased) == State::kIndexed) {
    erased_.put("", *id);
  } else {
    free_record(*id);
  }
  return 5 * price::kLookup;
}

std::uint64_t Corpus::clean_up(std::uint64_t work_max) {
  constexpr std::size_t kNodesAtOnce = 32;
  DocumentUpdate& removal = jobs_.removal;
  std::uint64_t work = 0;
  while (has_garbage() && work < work_max) {
    if (!jobs_.garbage.empty()) {
      jobs_.garbage.destroy_part(kNodesAtOnce);
      work += kNodesAtOnce * 10 * price::kLookup;
      continue;
    }
    if (!removal.is_under_way()) {
      const DocumentId id = *erased_.find("", [](DocumentId) { return true; });
      removal.begin(id, source(id), {});
    }
    if (!go_on(removal, work, work_max)) break;
    erased_.erase("", removal.id());
    free_record(removal.id());
    work += 3 * price::kLookup;
  }
  return work;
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
  collection::Garbage& garbage = jobs_.garbage;
  for (Postings* postings : {&keys_, &erased_, &field_expiries_}) postings->discard(garbage);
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
  selector(field).read(source(id), definition().fields[field], found, bytes_left,
                       budget.work_left());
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
    if (!record.is_in(scope)) continue;
    if (record.state == State::kIndexed) ++counts.indexed;
    if (record.state == State::kFailed) ++counts.failed[record.content->failed_field];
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
  return records_.bytes() + vacant_.bytes() + keys_.bytes() + erased_.bytes() +
         field_expiries_.bytes() + keys_.size() * (sizeof(Content) + 16) + totals_.key_bytes;
}

}  // namespace holdfast::search
