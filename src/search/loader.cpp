#include "search/loader.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "search/neighbours.hpp"

namespace holdfast::search {
namespace {

bool is_normalized(const Field& field) {
  return field.is_sortable && !field.is_unnormalized;
}

}  // namespace

PropertyReader::PropertyReader(const Corpus& corpus, const Query& query, std::string_view source,
                               Budget& budget)
    : corpus_(corpus), budget_(budget), field_(corpus.definition().find(source)) {
  const Definition& definition = corpus.definition();
  budget.spend((definition.fields.size() + query.distances.size() + source.size()) * price::kStep);
  const auto near = std::ranges::find(query.distances, source, &NearVector::name);
  if (near != query.distances.end()) {
    field_ = near->field;
    radius_ = near->radius;
    distances_.emplace(definition.fields[near->field].vector, near->vector, budget);
  } else if (!field_ && (definition.on == KeyType::kHash || source.starts_with('$'))) {
    if (!selector_.emplace(definition.on, source).is_valid())
      refuse("Invalid JSONPath `", source, "`");
  }
}

Value PropertyReader::read(DocumentId id, Form form) const {
  if (distances_) {
    const std::string_view vectors = corpus_.field(*field_).vectors()[id];
    budget_.spend(distance_work(vectors));
    const double distance = distances_->to(vectors);
    return vectors.empty() || distance > radius_ ? Value() : Value(distance);
  }
  if (!field_ && !selector_) return {};
  const Selector& selector = field_ ? corpus_.selector(*field_) : *selector_;
  bool is_number = field_ && corpus_.definition().fields[*field_].type == FieldType::kNumeric;
  std::optional<std::string> text = selector.text(corpus_.source(id), budget_, is_number);
  if (!text) return {};
  budget_.spend(text->size() / 2);
  if (form == Form::kNormalized && field_ && is_normalized(corpus_.definition().fields[*field_]))
    return lower_case(*text);
  const auto number = is_number && form != Form::kStored ? parse_number(*text) : std::nullopt;
  return number ? Value(*number) : Value(std::move(*text));
}

Value PropertyReader::order(DocumentId id) const {
  const Field& field = corpus_.definition().fields[*field_];
  if (const FieldIndex* numbers = numeric_field()) {
    const double number = numbers->first_number(id);
    return std::isnan(number) ? Value() : Value(number);
  }
  if (field.type == FieldType::kVector || field.type == FieldType::kGeo)
    return read(id, Form::kStored);
  FieldValues values = corpus_.values(id, *field_, budget_);
  if (values.items.empty()) return {};
  if (is_normalized(field)) return lower_case(values.items[0]);
  return std::move(values.items[0]);
}

Loader::Loader(const Corpus& corpus, const Query& query, Budget& budget)
    : corpus_(corpus), query_(query), budget_(budget) {
  if (query.nearest) distance_.emplace(corpus, query, query.distances.back().name, budget);
}

bool Loader::has(std::string_view name) const {
  budget_.spend(wanted_.size() * price::kStep);
  return std::ranges::find(wanted_, name, &Wanted::name) != wanted_.end();
}

void Loader::add(const Selection& selection, PropertyReader::Form form) {
  if (!has(selection.name))
    wanted_.push_back({selection.name, PropertyReader(corpus_, query_, selection.source, budget_),
                       form, selection.source == "__key"});
}

void Loader::add_rest() {
  loads_hash_ = corpus_.definition().on == KeyType::kHash;
  if (!loads_hash_) add({"$", "$"}, PropertyReader::Form::kStored);
}

Row Loader::identify(const Hit& hit) const {
  budget_.spend(2 * price::kValue + corpus_.key(hit.id).size() / 2);
  Row row;
  row.key = corpus_.key(hit.id);
  row.score = hit.score;
  if (distance_) row.distance = number_in(distance_->order(hit.id)).value_or(HUGE_VAL);
  return row;
}

Row Loader::load(const Hit& hit) const {
  Row row = identify(hit);
  budget_.spend(wanted_.size() * price::kValue);
  row.properties.reserve(wanted_.size());
  std::uint64_t held = 0;
  for (const Wanted& wanted : wanted_) {
    Value value = wanted.is_key ? Value(row.key) : wanted.reader.read(hit.id, wanted.form);
    if (is_null(value)) continue;
    budget_.spend(wanted.name.size() / 2);
    budget_.check_room(held += bytes_in(value));
    row.properties.push_back({std::string(wanted.name), std::move(value)});
  }
  if (!loads_hash_) return row;
  const collection::Hash& hash = corpus_.source(hit.id).hash();
  budget_.spend(hash.count() * 2 * price::kValue + hash.weight() / 2);
  budget_.check_room(hash.count() * sizeof(Property) + hash.weight());
  row.properties.reserve(row.properties.size() + hash.count());
  hash.visit(0, hash.count(), [&](const collection::Hash::Field& field) {
    if (!has(field.name))
      row.properties.push_back({std::string(field.name), std::string(field.value.view())});
  });
  return row;
}

}  // namespace holdfast::search
