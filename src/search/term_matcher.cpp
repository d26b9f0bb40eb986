#include "search/term_matcher.hpp"

#include <algorithm>
#include <cstring>
#include <span>
#include <string>
#include <utility>

#include "base/rounded.hpp"
#include "search/positions.hpp"

namespace holdfast::search {
namespace {

constexpr double kBm25K1 = 1.2;
constexpr double kBm25B = 0.75;

bool is_similar(std::string_view term, const HasTerm& test) {
  switch (test.match) {
    case HasTerm::Match::kExact:
    case HasTerm::Match::kStem:
      return term == test.term;
    case HasTerm::Match::kPrefix:
      return term.starts_with(test.term);
    case HasTerm::Match::kSuffix:
      return term.ends_with(test.term);
    case HasTerm::Match::kInfix:
      return memmem(term.data(), term.size(), test.term.data(), test.term.size()) != nullptr;
    case HasTerm::Match::kFuzzy:
      return !term.empty() && is_within_edits(term, test.term, test.edits);
    case HasTerm::Match::kPattern:
      return matches_pattern(term, test.term);
  }
  std::unreachable();
}

bool is_whole_word(const HasTerm& test) {
  return test.match == HasTerm::Match::kExact || test.match == HasTerm::Match::kStem;
}

Postings::Range similar_range(const Postings& postings, const HasTerm& test) {
  const std::string_view term = test.term;
  if (test.match == HasTerm::Match::kPattern)
    return postings.starting_with(term.substr(0, term.find_first_of("*?\\")));
  return postings.starting_with(test.match == HasTerm::Match::kPrefix ? term : "");
}

// Returns the worst-case cost of is_similar(), in nanoseconds.
std::uint64_t similarity_work(std::string_view term, const HasTerm& test) {
  const std::uint64_t passes = test.match == HasTerm::Match::kPattern ? test.term.size() : 1;
  return (price::kValue + term.size() * passes) << (2 * test.edits);
}

}  // namespace

void TermMatcher::add_run(std::size_t field, std::string_view term, Runs& runs) {
  budget_.spend(2 * price::kLookup + term.size());
  const Postings::Range range = corpus_.field(field).postings().of(term);
  if (range.size() > 0) runs.push_back({field, term, range});
}

void TermMatcher::add_similar(std::size_t field, const HasTerm& test, Runs& runs) {
  const Postings& postings = corpus_.field(field).postings();
  budget_.spend(2 * price::kLookup + test.term.size());
  postings.visit_terms(similar_range(postings, test),
                       [&](std::string_view term, Postings::Range range) {
                         budget_.spend(similarity_work(term, test) +
                                       std::min(range.size() * price::kStep, price::kLookup));
                         if (is_similar(term, test)) runs.push_back({field, term, range});
                       });
}

TermMatcher::Runs TermMatcher::runs_of(const HasTerm& test) {
  Runs runs;
  for (const std::size_t field : test.fields) {
    if (is_whole_word(test)) {
      add_run(field, test.term, runs);
    } else {
      add_similar(field, test, runs);
    }
  }
  return runs;
}

// Returns the postings of the words with this stem. For example:
// - The query "walked" yields "walk", "walking" and "walked".
// - The query "walk", which is the stem itself, yields only "walking" and "walked".
// match() adds their scores to that of the exact word. So in the first case "walked" scores twice
// and ranks higher, as in Redis.
TermMatcher::Runs TermMatcher::other_forms(const HasTerm& test, std::string_view stem) {
  Runs runs;
  for (const std::size_t field : test.fields) {
    if (corpus_.definition().fields[field].is_unstemmed) continue;
    budget_.spend(2 * price::kLookup);
    if (stem != test.term) add_run(field, stem, runs);
    for (const std::string_view word : corpus_.field(field).inflections(stem))
      add_run(field, word, runs);
  }
  return runs;
}

std::uint64_t TermMatcher::estimate(const HasTerm& test) {
  std::uint64_t sum = 0;
  for (const std::size_t field : test.fields) {
    budget_.spend(2 * price::kLookup + test.term.size());
    const Postings& postings = corpus_.field(field).postings();
    sum += (is_whole_word(test) ? postings.of(test.term) : similar_range(postings, test)).size();
  }
  if (test.match != HasTerm::Match::kStem) return sum;
  const std::string stem = stem_of(test.term, language_);
  for (const Run& run : other_forms(test, stem)) sum += run.range.size();
  return sum;
}

template <class Visit>
void TermMatcher::visit(const Run& run, const Hits* within, const Visit& visit) {
  const Postings& postings = corpus_.field(run.field).postings();
  const std::uint64_t scan_work = price::kValue + run.range.size() * 2 * price::kStep;
  const std::uint64_t probe_work =
      within != nullptr ? within->size() * (price::kLookup + run.term.size()) : UINT64_MAX;
  budget_.spend(std::min(scan_work, probe_work));
  if (within == nullptr || scan_work <= probe_work)
    return postings.visit(run.range, [&](const Posting& each) { visit(each.id, each.payload); });
  for (const Hit& hit : *within) {
    if (const auto payload = postings.payload(run.term, hit.id)) visit(hit.id, *payload);
  }
}

// Counts the documents that contain the run's term, for scoring. Erased documents don't count. Each
// node removes their postings at its own pace, so counting them would give each node other scores.
std::uint64_t TermMatcher::count_documents(const Run& run) {
  const Postings& erased = corpus_.erased();
  std::uint64_t count = run.range.size();
  if (erased.size() == 0) return count;
  Hits few;
  if (erased.size() * price::kLookup < count * 2 * price::kStep) {
    erased.visit({0, erased.size()}, [&](const Posting& each) { few.push_back({each.id, 0}); });
  }
  visit(run, few.empty() ? nullptr : &few,
        [&](DocumentId id, std::string_view) { count -= corpus_.is_erased(id) ? 1 : 0; });
  return count;
}

Hits TermMatcher::collect(const Runs& runs, const Hits* within) {
  const Definition& definition = corpus_.definition();
  Hits hits;
  if (within == nullptr && !runs.empty()) hits.reserve(runs[0].range.size());
  std::uint64_t with_word = 0;
  for (const Run& run : runs) {
    const Field& field = definition.fields[run.field];
    const bool is_text = field.type == FieldType::kText;
    if (is_text) with_word += count_documents(run);
    visit(run, within, [&](DocumentId id, std::string_view payload) {
      const double frequency = is_text ? Positions::count_in(payload) : 0;
      hits.push_back({id, is_text ? field.weight * frequency : definition.score});
    });
  }
  hits = in_order(std::move(hits), within, budget_);
  if (with_word > 0 && !hits.empty()) score(hits, with_word);
  return hits;
}

void TermMatcher::score(Hits& frequencies, std::uint64_t postings) {
  budget_.spend(5 * price::kLookup + frequencies.size() * 2 * price::kStep);
  const auto documents = static_cast<double>(corpus_.size());
  const double with_term = std::min(documents, static_cast<double>(postings));
  const double rarity = rounded::log(1 + (documents - with_term + 0.5) / (with_term + 0.5));
  const double factor = corpus_.definition().score * rarity * (kBm25K1 + 1);
  // A word that consists only of marks can be found, but does not count in the total.
  const auto words = static_cast<double>(std::max<std::uint64_t>(corpus_.total_words(), 1));
  const double mean_words = words / documents;
  for (Hit& hit : frequencies) {
    const double length = 1 - kBm25B + kBm25B * corpus_.words(hit.id) / mean_words;
    hit.score = factor * hit.score / (hit.score + kBm25K1 * length);
  }
}

Hits TermMatcher::match(const HasTerm& test, const Hits* within) {
  Hits hits = collect(runs_of(test), within);
  if (test.match != HasTerm::Match::kStem) return hits;
  const std::string stem = stem_of(test.term, language_);
  const Hits others = collect(other_forms(test, stem), within);
  hits.insert(hits.end(), others.begin(), others.end());
  return in_order(std::move(hits), nullptr, budget_);
}

Hits TermMatcher::with_phrase(const Hits& hits, std::size_t field,
                              const std::vector<std::string>& terms) {
  const std::size_t width = terms.size();
  budget_.check_room(hits.size() * width * sizeof(std::string_view));
  budget_.spend(hits.size() * width * 2 * price::kStep);
  std::vector<std::string_view> payloads(hits.size() * width);  // a row for each hit
  for (std::size_t column = 0; column < width; ++column) {
    Runs runs;
    add_run(field, terms[column], runs);
    if (runs.empty()) return {};
    std::size_t row = 0;
    std::uint64_t bytes = 0;
    visit(runs[0], &hits, [&](DocumentId id, std::string_view payload) {
      while (row + 1 < hits.size() && hits[row].id < id) ++row;
      if (hits[row].id == id) bytes += (payloads[row * width + column] = payload).size();
    });
    budget_.spend(bytes * price::kStep);
  }
  Hits found;
  std::vector<Positions> words;
  for (std::size_t row = 0; row < hits.size(); ++row) {
    words.clear();
    for (const std::string_view payload : std::span(payloads).subspan(row * width, width)) {
      if (!payload.empty()) words.emplace_back(payload);
    }
    if (words.size() == width && form_phrase(words)) found.push_back(hits[row]);
  }
  return found;
}

Hits TermMatcher::match(const HasPhrase& test, const Hits* within) {
  std::vector<std::pair<std::uint64_t, std::string>> rarest_first;
  rarest_first.reserve(test.terms.size());
  for (const std::string& term : test.terms)
    rarest_first.emplace_back(estimate({test.fields, term}), term);
  std::ranges::sort(rarest_first);
  Hits hits;
  for (const auto& [count, term] : rarest_first) {
    Hits narrower = match(HasTerm{test.fields, term}, within);
    round_scores(narrower);
    add_scores(narrower, hits, budget_);
    hits = std::move(narrower);
    within = &hits;
  }
  Hits found;
  for (const std::size_t field : test.fields) {
    if (hits.empty()) break;
    const Hits more = with_phrase(hits, field, test.terms);
    found.insert(found.end(), more.begin(), more.end());
    if (test.fields.size() > 1) remove_hits(hits, more, budget_);
  }
  return in_order(std::move(found), nullptr, budget_);
}

}  // namespace holdfast::search
