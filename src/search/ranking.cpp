#include "search/ranking.hpp"

#include <algorithm>
#include <cmath>
#include <functional>
#include <utility>

#include "search/best.hpp"
#include "search/matcher.hpp"

namespace holdfast::search {
namespace {

// A cheap filter before the full ranking: keeps the `count` hits with the lowest number_of(hit),
// and any that tie with them. NaN counts as highest. Does nothing if `count` is at least half the
// number of hits.
template <class NumberOf>
void keep_lowest(Hits& hits, std::uint64_t count, Budget& budget, const NumberOf& number_of) {
  if (hits.size() / 2 <= count) return;
  budget.spend(hits.size() * 2 * price::kStep);
  // Fetch the numbers in a separate loop without branches, so that the cache misses overlap.
  std::vector<double> numbers(hits.size());
  for (std::size_t i = 0; i < hits.size(); ++i) numbers[i] = std::min(HUGE_VAL, number_of(hits[i]));
  // The heap needs the fewest updates if it sees low numbers first. Values such as timestamps are
  // often nearly sorted already, so start from whichever end of the list has the lower number.
  const bool is_rising = numbers.front() <= numbers.back();
  Best<double, std::less<>> lowest(count, {}, budget);
  for (std::size_t i = 0; i < hits.size(); ++i)
    lowest.offer(numbers[is_rising ? i : hits.size() - 1 - i]);
  const double bound = lowest.take_sorted().back();
  std::size_t kept = 0;
  for (std::size_t i = 0; i < hits.size(); ++i) {
    if (numbers[i] <= bound) hits[kept++] = hits[i];
  }
  hits.resize(kept);
}

}  // namespace

Ranking::Ranking(Words words, Budget& budget) : budget_(budget) {
  Arguments in(words);
  query_ = take_query(in);
  while (!in.empty()) {
    if (in.take("LIMIT")) {
      window_ = take_window(in);
    } else if (in.take("SORTBY")) {
      if (sort_by_) refuse("Multiple SORTBY steps are not allowed");
      sort_by_ = without_at(in.word("SORTBY"));
      is_descending_ = take_is_descending(in);
    } else if (in.take("RETURN")) {
      take_selections(in, "RETURN", returned_);
      if (returned_.empty()) layout_.has_properties = false;
    } else if (in.take("NOCONTENT")) {
      layout_.has_properties = false;
    } else if (in.take("FILTER")) {
      query_.filters.push_back(in.words("FILTER", 3));
    } else if (in.take("GEOFILTER")) {
      query_.filters.push_back(in.words("GEOFILTER", 5));
    } else if (in.take("WITHSCORES")) {
      layout_.has_score = true;
    } else {
      take_query_option(in, query_);
    }
  }
}

Plan Ranking::plan() const {
  return {.skipped_documents = layout_.has_properties ? window_.offset : 0};
}

bool Ranking::uses_fields_from(std::size_t first, const Definition& definition) const {
  const auto is_late = [&](std::string_view name) { return definition.find(name) >= first; };
  return (sort_by_ && is_late(*sort_by_)) ||
         std::ranges::any_of(returned_, is_late, &Selection::source) ||
         parse_query(query_, definition, Tokenizer(definition), budget_).fields_end > first;
}

std::vector<Ranking::Ranked> Ranking::rank(const Corpus& corpus, const Query& query, Hits hits,
                                           std::uint64_t count) const {
  std::optional<PropertyReader> sorter;
  if (sort_by_ || query.nearest) {
    const std::string_view name =
        sort_by_ ? *sort_by_ : std::string_view(query.distances.back().name);
    if (!sorter.emplace(corpus, query, name, budget_).is_known())
      refuse("Property `", name, "` not loaded nor in schema");
  }
  if (count == 0) return {};
  if (!sorter) {
    keep_lowest(hits, count, budget_, [](const Hit& hit) { return -hit.score; });
  } else if (const FieldIndex* numbers = sorter->numeric_field()) {
    const double sign = is_descending_ ? -1 : 1;
    keep_lowest(hits, count, budget_,
                [&](const Hit& hit) { return sign * numbers->first_number(hit.id); });
  }
  const auto is_before = [&](const Ranked& a, const Ranked& b) {
    const auto order = compare(a.order, b.order, is_descending_);
    return order != 0 ? order < 0 : is_key_before(corpus.key(a.hit.id), corpus.key(b.hit.id));
  };
  budget_.spend(hits.size() * price::kValue / 2);
  Best<Ranked, decltype(is_before)> best(count, is_before, budget_);
  std::uint64_t held = 0;
  for (std::size_t i = 0; i < hits.size(); ++i) {
    // The heap needs the fewest updates if it sees the best hits first. Values such as timestamps
    // tend to grow with the document id, so go backwards for a descending sort.
    const Hit& hit = hits[is_descending_ ? hits.size() - 1 - i : i];
    Value order = sorter ? sorter->order(hit.id) : Value(-hit.score);
    if (i < count) budget_.check_room(held += sizeof(Ranked) + bytes_in(order));
    best.offer({hit, std::move(order)});
  }
  return best.take_sorted();
}

// Returns a Loader for the properties that the reply shows. As in Redis, the vector distances come
// first, and then the SORTBY field.
Loader Ranking::make_loader(const Corpus& corpus, const Query& query) const {
  using enum PropertyReader::Form;
  Loader loader(corpus, query, budget_);
  if (!layout_.has_properties) return loader;
  const auto add_first = [&](std::string_view name) {
    const auto is_same = [&](const Selection& each) {
      return each.source == name && each.name == name;
    };
    if (returned_.empty() || std::ranges::any_of(returned_, is_same))
      loader.add({name, name}, kStored);
  };
  for (const NearVector& near : query.distances) add_first(near.name);
  if (sort_by_) add_first(*sort_by_);
  for (const Selection& selection : returned_) loader.add(selection, kStored);
  if (returned_.empty()) loader.add_rest();
  return loader;
}

Part Ranking::run(const Corpus& corpus, const Scope& scope, const Paging& paging,
                  bool is_alone) const {
  Part part;
  if (window_.count == 0 && query_.text == "*" && query_.filters.empty() && !sort_by_) {
    part.total = corpus.census(scope, budget_).indexed;
    return part;
  }
  const Query query = parse_query(query_, corpus.definition(), corpus.tokenizer(), budget_);
  const Loader loader = make_loader(corpus, query);
  Hits hits = find_matches(corpus, query, scope, budget_);
  part.total = hits.size();
  part.nearest = query.nearest;
  // With KNN, keep all of this shard's neighbours: only merge() can tell which are nearest overall.
  std::vector<Ranked> best =
      rank(corpus, query, std::move(hits), query.nearest ? part.total : window_.end());
  if (is_alone) window_.cut(best);
  // Load only the rows that can end up in the requested page. If KNN results are sorted by
  // distance, these are the rows up to the page's end. In any other order, every row may move up
  // into the page, because merge() drops the rows that are not among the k nearest of all shards.
  const bool is_nearest_first =
      query.nearest && !is_descending_ && (!sort_by_ || *sort_by_ == query.distances.back().name);
  const std::uint64_t possible = is_nearest_first ? window_.end() : best.size();
  const Loading loading(paging, is_alone);
  part.rows.reserve(best.size());
  for (Ranked& ranked : best) {
    const bool is_loaded = part.rows.size() < possible && loading.wants(corpus.key(ranked.hit.id));
    Row& row =
        part.rows.emplace_back(is_loaded ? loader.load(ranked.hit) : loader.identify(ranked.hit));
    row.order = std::move(ranked.order);
    budget_.hold(row.bytes());
  }
  return part;
}

void Ranking::merge(Part& parts, std::uint64_t margin) const {
  parts.keep_nearest();
  std::ranges::sort(parts.rows, [&](const Row& a, const Row& b) {
    const auto order = compare(a.order, b.order, is_descending_);
    return order != 0 ? order < 0 : is_key_before(a.key, b.key);
  });
  window_.widened(margin).cut(parts.rows);
}

}  // namespace holdfast::search
