#include "search/field_index.hpp"

#include <algorithm>
#include <cmath>

#include "search/budget.hpp"
#include "search/positions.hpp"

namespace holdfast::search {
namespace {

constexpr std::uint64_t kPostingWork = 5 * price::kLookup;

// Removes the leading occurrences of `term` from the sorted `terms`, and returns them.
std::span<const Occurrence> take_all(std::span<const Occurrence>& terms, std::string_view term) {
  std::size_t count = 0;
  while (count < terms.size() && terms[count].term == term) ++count;
  return std::exchange(terms, terms.subspan(count)).first(count);
}

}  // namespace

bool FieldIndex::step(Change& change, std::uint64_t& work) {
  const FieldValues none;
  const FieldValues& old = change.old != nullptr ? *change.old : none;
  const FieldValues& now = change.now != nullptr ? *change.now : none;
  work += price::kValue;
  const bool begins = change.old_terms.is_at_start() && change.new_terms.is_at_start();
  if (begins && !update_columns(change, old, now, work)) return true;
  update_terms(change, old, now, work);
  return change.old_terms.is_at_end(old) && change.new_terms.is_at_end(now);
}

bool FieldIndex::update_columns(const Change& change, const FieldValues& old,
                                const FieldValues& now, std::uint64_t& work) {
  if (field_.indexes_missing) {
    const bool was_missing = missing_.payload("", change.id).has_value();
    const bool is_missing = change.now != nullptr && !now.is_present;
    if (is_missing && !was_missing) missing_.put("", change.id);
    if (was_missing && !is_missing) missing_.erase("", change.id);
  }
  if (field_.type == FieldType::kVector) {
    work += vectors_.set(change.id, now);
    return false;
  }
  if (change.old != nullptr && old.items == now.items) return false;
  if (field_.type == FieldType::kNumeric)
    numbers_.edit(change.id) = now.items.empty() ? std::nan("") : number_of_term(now.items[0]);
  if (old.items.size() > 1) --lists_;
  if (now.items.size() > 1) ++lists_;
  return !field_.is_unindexed;
}

bool FieldIndex::try_recall(DocumentId id, FieldValues& old) const {
  if (field_.type != FieldType::kNumeric || has_lists()) return field_.type == FieldType::kVector;
  if (!std::isnan(numbers_[id])) old.items.push_back(number_term(numbers_[id]));
  return true;
}

// Updates the postings when a field's value changes from `old` to `now`. Successive calls remove
// the old terms batch by batch, and then add the new terms batch by batch. The last old batch and
// the first new batch share a call. If that is the very first call, it skips the postings that are
// equal in both batches. Later batches of new terms are always written in full.
void FieldIndex::update_terms(Change& change, const FieldValues& old, const FieldValues& now,
                              std::uint64_t& work) {
  const bool is_text = field_.type == FieldType::kText;
  const bool is_first_step = change.old_terms.is_at_start();
  const bool appends = !change.new_terms.is_at_start();
  const std::vector<Occurrence> old_terms = change.old_terms.take(old, field_, tokenizer_, work);
  std::vector<Occurrence> new_terms;
  if (change.old_terms.is_at_end(old))
    new_terms = change.new_terms.take(now, field_, tokenizer_, work);
  if (is_text) change.words = change.new_terms.words() - change.old_terms.words();

  Terms before = old_terms;
  Terms after = new_terms;
  while (!before.empty() || !after.empty()) {
    const std::string_view term =
        (after.empty() || (!before.empty() && before[0] < after[0]) ? before : after)[0].term;
    const Terms was = take_all(before, term);
    const Terms is = take_all(after, term);
    if (is.empty()) {
      work += kPostingWork;
      if (postings_.erase(term, change.id)) update_vocabulary(term, false, work);
    } else if (!is_first_step || was.empty() || (is_text && !std::ranges::equal(was, is))) {
      post(is, change.id, appends, work);
    }
  }
}

void FieldIndex::post(Terms occurrences, DocumentId id, bool appends, std::uint64_t& work) {
  const std::string& term = occurrences[0].term;
  std::string payload;
  if (field_.type == FieldType::kText) {
    std::uint32_t last = 0;
    if (const auto earlier = appends ? postings_.payload(term, id) : std::nullopt) {
      payload = *earlier;
      Positions positions(payload);
      positions.skip_to(UINT32_MAX);
      last = positions.current();
    }
    for (const Occurrence& each : occurrences)
      Positions::append(payload, std::exchange(last, each.position), each.position);
  }
  work += kPostingWork + (appends ? price::kLookup : 0) + payload.size() * price::kStep;
  if (postings_.put(term, id, payload)) update_vocabulary(term, true, work);
}

// Updates the count of distinct words and the map of stems. Called only when `term` gets its first
// posting or loses its last one. That avoids stemming the same word again for each document.
void FieldIndex::update_vocabulary(std::string_view term, bool is_added, std::uint64_t& work) {
  if (field_.type != FieldType::kText) return;
  terms_ = is_added ? terms_ + 1 : terms_ - 1;
  if (field_.is_unstemmed) return;
  work += kPostingWork;
  std::string entry = stem_of(term, language_);
  if (entry == term) return;
  entry.append(1, '\0').append(term);
  if (is_added) {
    stems_.put(entry, 0);
  } else {
    stems_.erase(entry, 0);
  }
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
         vectors_.bytes();
}

}  // namespace holdfast::search
