#include "search/term_matcher.hpp"

#include <algorithm>
#include <cstring>
#include <string>
#include <utility>

#include "base/rounded.hpp"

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
  }
  std::unreachable();
}

bool is_whole_word(const HasTerm& test) {
  return test.match == HasTerm::Match::kExact || test.match == HasTerm::Match::kStem;
}

Postings::Range similar_range(const Postings& postings, const HasTerm& test) {
  return postings.starting_with(test.match == HasTerm::Match::kPrefix ? std::string_view(test.term)
                                                                      : "");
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
                         budget_.spend(((price::kValue + term.size()) << (2 * test.edits)) +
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

// As in Redis, an inflected word also counts as one of its stem's forms, and so ranks higher.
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
  const std::string stem = stem_of(test.term);
  for (const Run& run : other_forms(test, stem)) sum += run.range.size();
  return sum;
}

Hits TermMatcher::collect(const Runs& runs, const Hits* within) {
  Hits hits;
  std::uint64_t count = 0;
  bool is_text = false;
  for (const Run& run : runs) {
    const Postings& postings = corpus_.field(run.field).postings();
    const Field& field = corpus_.definition().fields[run.field];
    is_text = field.type == FieldType::kText;
    const double weight = is_text ? field.weight : 0;
    count += run.range.size();
    const std::uint64_t scan_work = price::kValue + run.range.size() * 2 * price::kStep;
    const std::uint64_t probe_work =
        within != nullptr ? within->size() * (price::kLookup + run.term.size()) : UINT64_MAX;
    budget_.spend(std::min(scan_work, probe_work));
    if (within == nullptr || scan_work <= probe_work) {
      if (hits.empty()) hits.reserve(run.range.size());
      postings.visit(run.range, [&](const Posting& posting) {
        hits.push_back({posting.id, weight * posting.frequency});
      });
      continue;
    }
    for (const Hit& hit : *within) {
      if (const auto frequency = postings.frequency(run.term, hit.id))
        hits.push_back({hit.id, weight * frequency});
    }
  }
  hits = in_order(std::move(hits), within, budget_);
  if (is_text && !hits.empty()) score(hits, count);
  return hits;
}

void TermMatcher::score(Hits& frequencies, std::uint64_t postings) {
  budget_.spend(5 * price::kLookup + frequencies.size() * 2 * price::kStep);
  const auto documents = static_cast<double>(corpus_.size());
  const double with_term = std::min(documents, static_cast<double>(postings));
  const double rarity = rounded::log(1 + (documents - with_term + 0.5) / (with_term + 0.5));
  const double factor = corpus_.definition().score * rarity * (kBm25K1 + 1);
  const double mean_words = static_cast<double>(corpus_.total_words()) / documents;
  for (Hit& hit : frequencies) {
    const double length = 1 - kBm25B + kBm25B * corpus_.words(hit.id) / mean_words;
    hit.score = factor * hit.score / (hit.score + kBm25K1 * length);
  }
}

Hits TermMatcher::match(const HasTerm& test, const Hits* within) {
  Hits hits = collect(runs_of(test), within);
  if (test.match != HasTerm::Match::kStem) return hits;
  const std::string stem = stem_of(test.term);
  const Hits others = collect(other_forms(test, stem), within);
  hits.insert(hits.end(), others.begin(), others.end());
  return in_order(std::move(hits), nullptr, budget_);
}

// Postings have no positions, so the text of each document with all the words is read.
bool TermMatcher::has_phrase(DocumentId id, const HasPhrase& test) {
  for (const std::size_t field : test.fields) {
    const FieldValues values = corpus_.values(id, field, budget_);
    for (const std::string& text : values.items) {
      budget_.spend(text.size() * (price::kTextByte + test.terms.size()));
      const std::vector<std::string> terms = corpus_.tokenizer().split(text);
      if (!std::ranges::search(terms, test.terms).empty()) return true;
    }
  }
  return false;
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
    add_scores(narrower, hits, budget_);
    hits = std::move(narrower);
    within = &hits;
  }
  std::erase_if(hits, [&](const Hit& hit) { return !has_phrase(hit.id, test); });
  return hits;
}

}  // namespace holdfast::search
