#include "search/field_index.hpp"

#include <algorithm>
#include <cmath>
#include <span>

#include "search/budget.hpp"

namespace holdfast::search {
namespace {

// Removes all copies of `term` from the beginning of sorted terms, and returns its frequency.
std::uint8_t take_frequency(std::span<const std::string>& terms, std::string_view term) {
  std::size_t count = 0;
  while (count < terms.size() && terms[count] == term) ++count;
  terms = terms.subspan(count);
  return static_cast<std::uint8_t>(std::min<std::size_t>(count, UINT8_MAX));
}

void add_tags(const Field& field, std::string_view text, std::vector<std::string>& terms) {
  const bool is_split = !field.separator.empty();
  while (true) {
    const std::size_t end = is_split ? text.find(field.separator[0]) : std::string_view::npos;
    const std::string_view tag = is_split ? trimmed(text.substr(0, end)) : text;
    if (!tag.empty() || field.indexes_empty) terms.push_back(term_of(tag, field.is_case_sensitive));
    if (end == std::string_view::npos) return;
    text.remove_prefix(end + 1);
  }
}

}  // namespace

void FieldIndex::update(DocumentId id, const FieldValues* old, const FieldValues* now,
                        Change& change) {
  if (field_.indexes_missing) {
    const bool was_missing = missing_.frequency("", id) > 0;
    const bool is_missing = now != nullptr && !now->is_present;
    if (is_missing && !was_missing) missing_.insert("", id);
    if (was_missing && !is_missing) missing_.erase("", id);
  }
  const FieldValues none;
  const FieldValues& before = old != nullptr ? *old : none;
  const FieldValues& after = now != nullptr ? *now : none;
  if (field_.type == FieldType::kVector) return update_vectors(id, after);
  if (old != nullptr && before.items == after.items) return;
  if (field_.type == FieldType::kNumeric)
    numbers_.edit(id) = after.items.empty() ? std::nan("") : number_of_term(after.items[0]);
  if (before.items.size() > 1) --lists_;
  if (after.items.size() > 1) ++lists_;
  update_terms(id, before, after, change);
}

bool FieldIndex::try_recall(DocumentId id, FieldValues& old) const {
  if (field_.type != FieldType::kNumeric || has_lists()) return field_.type == FieldType::kVector;
  if (!std::isnan(numbers_[id])) old.items.push_back(number_term(numbers_[id]));
  return true;
}

std::vector<std::string> FieldIndex::terms_of(const FieldValues& values) const {
  std::vector<std::string> terms;
  for (const std::string& item : values.items) {
    if (field_.type == FieldType::kTag) {
      add_tags(field_, item, terms);
    } else if (field_.type != FieldType::kText || (item.empty() && field_.indexes_empty)) {
      terms.push_back(item);
    } else {
      tokenizer_.split(item, [&](std::string term) { terms.push_back(std::move(term)); });
    }
  }
  std::ranges::sort(terms);
  return terms;
}

void FieldIndex::update_terms(DocumentId id, const FieldValues& old, const FieldValues& now,
                              Change& change) {
  const std::vector<std::string> old_terms = terms_of(old);
  const std::vector<std::string> new_terms = terms_of(now);
  if (field_.type == FieldType::kText)
    change.words += std::ssize(new_terms) - std::ssize(old_terms);
  change.work += (old_terms.size() + new_terms.size()) * 3 * price::kValue;
  std::span<const std::string> before = old_terms;
  std::span<const std::string> after = new_terms;
  while (!before.empty() || !after.empty()) {
    const std::string_view term =
        after.empty() || (!before.empty() && before[0] < after[0]) ? before[0] : after[0];
    const std::uint8_t old_frequency = take_frequency(before, term);
    const std::uint8_t new_frequency = take_frequency(after, term);
    if (old_frequency == new_frequency) continue;
    if (old_frequency > 0) post(term, id, 0, change);
    if (new_frequency > 0) post(term, id, new_frequency, change);
  }
}

void FieldIndex::post(std::string_view term, DocumentId id, std::uint8_t frequency,
                      Change& change) {
  change.work += 2 * price::kLookup;
  const bool is_added = frequency > 0;
  const bool is_alone =
      is_added ? postings_.insert(term, id, frequency) : postings_.erase(term, id);
  if (!is_alone || field_.type != FieldType::kText) return;
  terms_ = is_added ? terms_ + 1 : terms_ - 1;
  if (field_.is_unstemmed) return;
  // A word is stemmed only when it enters or leaves the vocabulary.
  change.work += 3 * price::kLookup;
  std::string entry = stem_of(term);
  if (entry == term) return;
  entry.append(1, '\0').append(term);
  if (is_added) {
    stems_.insert(entry, 0);
  } else {
    stems_.erase(entry, 0);
  }
}

void FieldIndex::update_vectors(DocumentId id, const FieldValues& now) {
  Vectors& stored = vectors_.edit(id);
  if (stored.copy) copied_bytes_ -= stored.copy->memory_bytes();
  stored = {now.shared_vector, {}};
  if (now.items.empty()) return;
  stored.copy = collection::Blob::make(now.items[0]);
  stored.bytes = stored.copy->view();
  copied_bytes_ += stored.copy->memory_bytes();
}

bool FieldIndex::discard_part(collection::Garbage& garbage) {
  for (Postings* postings : {&postings_, &missing_, &stems_}) postings->discard(garbage);
  return numbers_.drop_last_page() || vectors_.drop_last_page();
}

std::vector<std::string_view> FieldIndex::inflections(std::string_view stem) const {
  std::vector<std::string_view> words;
  stems_.visit(stems_.of(stem),
               [&](const Posting& entry) { words.push_back(entry.term.substr(stem.size() + 1)); });
  return words;
}

std::uint64_t FieldIndex::bytes() const {
  return postings_.bytes() + missing_.bytes() + stems_.bytes() + numbers_.bytes() +
         vectors_.bytes() + copied_bytes_;
}

}  // namespace holdfast::search
