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

bool Aggregation::is_needed_early(const Selection& selection) const {
  return selection.source == "__key" || pipeline_.used.contains(selection.name);
}

bool Aggregation::loads_late() const {
  const auto is_early = [&](const Selection& selection) { return is_needed_early(selection); };
  return !pipeline_.is_grouped &&
         (pipeline_.loads_all || !std::ranges::all_of(pipeline_.loaded, is_early));
}

Plan Aggregation::plan() const {
  Plan plan{.cursor = pipeline_.cursor};
  for (const Step& step : pipeline_.steps) {
    if (const auto* order = loads_late() ? std::get_if<Arrange>(&step) : nullptr)
      plan.skipped_documents = std::max(plan.skipped_documents, order->window.offset);
  }
  return plan;
}

bool Aggregation::uses_fields_from(std::size_t first, const Definition& definition) const {
  const auto is_late = [&](std::string_view name) { return definition.find(name) >= first; };
  return std::ranges::any_of(pipeline_.implied, is_late) ||
         std::ranges::any_of(pipeline_.loaded, is_late, &Selection::source) ||
         parse_query(pipeline_.query, definition, Tokenizer(definition), budget_).fields_end >
             first;
}

Loader Aggregation::make_loader(const Corpus& corpus, const Query& query,
                                Properties properties) const {
  using enum PropertyReader::Form;
  Loader loader(corpus, query, budget_);
  for (const NearVector& near : query.distances) loader.add({near.name, near.name}, kTyped);
  for (const Selection& selection : pipeline_.loaded) {
    if (properties == Properties::kAll || is_needed_early(selection)) loader.add(selection, kTyped);
  }
  for (const std::string& name : pipeline_.implied) {
    if (name == kScoreProperty && pipeline_.adds_scores) continue;
    if (!pipeline_.loads_all && !PropertyReader(corpus, query, name, budget_).is_known())
      refuse("Property `", name, "` not loaded nor in schema");
    loader.add({name, name}, pipeline_.loads_all ? kTyped : kNormalized);
  }
  if (pipeline_.loads_all && properties == Properties::kAll) loader.add_rest();
  return loader;
}

Row Aggregation::load(const Loader& loader, const Hit& hit) const {
  Row row = loader.load(hit);
  if (pipeline_.adds_scores)
    row.properties.insert(row.properties.begin(), {std::string(kScoreProperty), hit.score});
  return row;
}

// Loads the properties that `row` still lacks from its document. Those that it already has are
// kept, because an APPLY may have changed them.
void Aggregation::load_rest(const Loader& loader, DocumentId id, Row& row) const {
  Row whole = load(loader, {id, row.score});
  budget_.spend(price::kLookup + row.properties.size() * whole.properties.size() * price::kStep);
  for (Property& property : row.properties) whole.set(property.name, std::move(property.value));
  row.properties = std::move(whole.properties);
  budget_.hold(row.bytes());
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

Part Aggregation::run(const Corpus& corpus, const Scope& scope, const Paging& paging,
                      bool is_alone) const {
  if (pipeline_.cursor && paging.kind == Paging::Kind::kWhole)
    refuse("ERR WITHCURSOR can be used when all nodes have been upgraded");
  std::vector<std::string> origin;
  if (pipeline_.cursor) {
    origin = cursor_origin(corpus.definition(),
                           is_alone ? std::optional(scope.keys_replaced_at) : std::nullopt);
    check_cursor_origin(paging.rows.words, origin);
  }
  const Query query =
      parse_query(pipeline_.query, corpus.definition(), corpus.tokenizer(), budget_);
  const Loader loader = make_loader(corpus, query, Properties::kAll);
  if (paging.kind == Paging::Kind::kCursorPage) {
    const bool is_altered = !paging.rows.words.empty() && origin.size() > paging.rows.words.size();
    return load_page(corpus, scope, loader, paging.rows, is_altered);
  }
  Part part = run_steps(corpus, scope, query);
  if (paging.round == Paging::kWantsOrigin) part.words = std::move(origin);
  if (is_alone) merge(part);
  if (!loads_late()) return part;
  const Loading loading(paging, is_alone);
  for (Row& row : part.rows) {
    if (loading.wants(row.key)) load_rest(loader, *corpus.find(row.key), row);
  }
  return part;
}

// Loads the missing properties for one page of a cursor. Returns only the rows whose documents are
// at this shard. Row::order is set to each row's position in the page, so that the shards' results
// can be merged in order.
Part Aggregation::load_page(const Corpus& corpus, const Scope& scope, const Loader& loader,
                            const Part& page, bool is_altered) const {
  Part part;
  for (std::size_t i = 0; loads_late() && i < page.rows.size(); ++i) {
    budget_.spend(price::kLookup);
    const auto id = corpus.find(page.rows[i].key);
    if (!id) continue;
    if (!corpus.is_visible(*id, scope)) {
      if (is_altered && corpus.failures().count > 0)
        refuse("ERR FT.ALTER has left documents of the cursor out of the index; see FT.INFO");
      continue;
    }
    Row& row = part.rows.emplace_back(page.rows[i]);
    row.order = static_cast<double>(i);
    load_rest(loader, *id, row);
  }
  return part;
}

Part Aggregation::run_steps(const Corpus& corpus, const Scope& scope, const Query& query) const {
  const Loader loader = make_loader(corpus, query, Properties::kUsed);
  Hits hits = find_matches(corpus, query, scope, budget_);
  // Process the documents in key order, because their ids differ between nodes. Otherwise
  // floating-point sums, which depend on the order of addition, would differ too.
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
    Row row = load(loader, hit);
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
  if (order != nullptr && part.rows.size() > order->window.end())
    arrange(*order, {0, order->window.end()}, part.rows);
  return part;
}

void Aggregation::merge(Part& parts, std::uint64_t margin) const {
  std::vector<Row>& rows = parts.rows;
  const GroupBy* begun = shared_step<GroupBy>(parts);
  if (begun == nullptr) std::ranges::sort(rows, {}, &Row::key);
  parts.keep_nearest();
  // `parts.total` is the row count in the reply, and must include the rows that SORTBY or LIMIT
  // drops. So these steps set `is_cut`, which freezes the total until the next GROUPBY.
  bool is_cut = false;
  for (const Step& step : std::span(pipeline_.steps).subspan(parts.nearest ? 0 : row_steps_)) {
    if (const auto* order = std::get_if<Arrange>(&step)) {
      arrange(*order, order->window.widened(margin), rows);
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
