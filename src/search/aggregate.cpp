#include "search/aggregate.hpp"

#include <algorithm>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "search/matcher.hpp"

namespace holdfast::search {

Aggregation::Aggregation(Words words, Budget& budget)
    : budget_(budget), pipeline_(parse_pipeline(words, budget)) {
  for (const Step& step : pipeline_.steps) {
    if (!std::holds_alternative<Apply>(step) && !std::holds_alternative<Filter>(step)) break;
    ++row_steps_;
  }
}

Loader Aggregation::make_loader(const Corpus& corpus, const Query& query) const {
  using enum PropertyReader::Form;
  Loader loader(corpus, query, budget_);
  for (const NearVector& near : query.distances) loader.add({near.name, near.name}, kTyped);
  for (const Selection& selection : pipeline_.loaded) loader.add(selection, kTyped);
  for (const std::string& name : pipeline_.implied) {
    if (name == kScoreProperty && pipeline_.adds_scores) continue;
    if (!pipeline_.loads_all && !PropertyReader(corpus, query, name, budget_).is_known())
      refuse("Property `", name, "` not loaded nor in schema");
    loader.add({name, name}, pipeline_.loads_all ? kTyped : kNormalized);
  }
  if (pipeline_.loads_all) loader.add_rest();
  return loader;
}

bool Aggregation::transform(const Step& step, Row& row) const {
  if (const auto* filter = std::get_if<Filter>(&step))
    return filter->formula.is_true_for(row, budget_);
  const auto& apply = std::get<Apply>(step);
  budget_.spend(price::kValue + apply.name.size());
  row.set(apply.name, apply.formula.evaluate(row, budget_));
  budget_.check_room(row.bytes());
  return true;
}

void Aggregation::arrange(const Arrange& step, const Window& window, std::vector<Row>& rows) const {
  std::ranges::stable_sort(rows, [&](const Row& a, const Row& b) {
    budget_.spend(price::kValue);
    for (const auto& [name, is_descending] : step.keys) {
      const Value& value = a.get(name);
      budget_.spend((1 + a.properties.size()) * price::kStep + bytes_in(value) / 16);
      if (const auto order = compare(value, b.get(name), is_descending); order != 0)
        return order < 0;
    }
    return false;
  });
  window.cut(rows);
}

Part Aggregation::run(const Corpus& corpus, const Scope& scope, bool is_alone) const {
  const Query query =
      parse_query(pipeline_.query, corpus.definition(), corpus.tokenizer(), budget_);
  const Loader loader = make_loader(corpus, query);
  Hits hits = find_matches(corpus, query, scope, budget_);
  // Rows go through the steps in the order of their keys, so all nodes round their sums alike.
  budget_.spend_on_sorting(hits.size(), price::kValue / 2);
  std::ranges::sort(hits, {}, [&](const Hit& hit) { return corpus.key(hit.id); });

  Part part;
  part.nearest = query.nearest;
  const auto steps = std::span(pipeline_.steps).first(query.nearest ? 0 : row_steps_);
  const auto* order = shared_step<Arrange>(part);
  std::optional<Groups> groups;
  if (const auto* step = shared_step<GroupBy>(part)) groups.emplace(*step, budget_);
  std::uint64_t bytes = 0;
  for (const Hit& hit : hits) {
    Row row = loader.load(hit);
    if (pipeline_.adds_scores)
      row.properties.insert(row.properties.begin(), {std::string(kScoreProperty), hit.score});
    if (!std::ranges::all_of(steps, [&](const Step& step) { return transform(step, row); }))
      continue;
    ++part.total;
    if (groups) {
      groups->add(row);
      continue;
    }
    budget_.check_room(bytes += row.bytes());
    part.rows.push_back(std::move(row));
    if (order == nullptr || part.rows.size() / 2 <= order->window.end()) continue;
    arrange(*order, {0, order->window.end()}, part.rows);
    bytes = 0;
    for (const Row& kept : part.rows) bytes += kept.bytes();
  }
  if (groups) part.rows = groups->subtotals();
  if (is_alone) merge(part);
  return part;
}

void Aggregation::merge(Part& parts) const {
  std::vector<Row>& rows = parts.rows;
  const GroupBy* begun = shared_step<GroupBy>(parts);
  if (begun == nullptr) std::ranges::sort(rows, {}, &Row::key);
  parts.keep_nearest();
  // The total counts the rows after the last GROUPBY, before any were cut off.
  bool is_cut = false;
  for (const Step& step : std::span(pipeline_.steps).subspan(parts.nearest ? 0 : row_steps_)) {
    if (const auto* order = std::get_if<Arrange>(&step)) {
      arrange(*order, order->window, rows);
      is_cut = true;
    } else if (const auto* group_by = std::get_if<GroupBy>(&step)) {
      Groups groups(*group_by, budget_);
      const auto add = group_by == begun ? &Groups::add_subtotal : &Groups::add;
      for (const Row& row : rows) (groups.*add)(row);
      rows = groups.results();
      is_cut = false;
    } else {
      std::uint64_t bytes = 0;
      for (Row& row : std::exchange(rows, {})) {
        if (!transform(step, row)) continue;
        budget_.check_room(bytes += row.bytes());
        rows.push_back(std::move(row));
      }
    }
    if (!is_cut) parts.total = rows.size();
  }
}

}  // namespace holdfast::search
