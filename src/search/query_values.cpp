#include "search/query_values.hpp"

#include <algorithm>
#include <array>
#include <cmath>
#include <utility>
#include <vector>

#include "base/integer.hpp"
#include "search/vectors.hpp"

namespace holdfast::search {
namespace {

// These options tune the graphs of Redis. Holdfast has no graph, so it ignores them.
constexpr std::array<std::string_view, 8> kTuningOptions{
    "EF_RUNTIME",         "EPSILON",
    "BATCH_SIZE",         "HYBRID_POLICY",
    "SHARD_K_RATIO",      "SEARCH_WINDOW_SIZE",
    "USE_SEARCH_HISTORY", "SEARCH_BUFFER_CAPACITY"};
constexpr std::array<std::pair<std::string_view, double>, 4> kUnitsM{
    {{"m", 1}, {"km", 1000}, {"mi", 1609.34}, {"ft", 0.3048}}};

// Makes an exclusive bound inclusive, by moving it to the next double towards `inwards`, which is
// +inf or -inf. If the bound is that infinity already, returns NaN, because the range is empty.
double next_inside(double bound, double inwards) {
  return bound == inwards ? std::nan("") : std::nextafter(bound, inwards);
}

// Unescapes a tag. As in Redis, a backslash before a letter or a digit is kept.
std::string unescaped_tag(std::string_view text) {
  std::string plain;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const bool has_next = i + 1 < text.size();
    if (text[i] == '\\' && has_next && (!is_word_byte(text[i + 1]) || text[i + 1] == '_')) ++i;
    plain += text[i];
  }
  return plain;
}

}  // namespace

Condition no_document() {
  return {Combination{Combination::Kind::kAny, {}}};
}

HasTerm::Match match_for(bool has_star_before, bool has_star_after) {
  if (has_star_before) return has_star_after ? HasTerm::Match::kInfix : HasTerm::Match::kSuffix;
  return has_star_after ? HasTerm::Match::kPrefix : HasTerm::Match::kExact;
}

std::optional<std::string_view> QueryValues::parameter() {
  if (!in_.take("$")) return std::nullopt;
  const std::string name = in_.word("the name of a parameter");
  const auto found = query_.parameters.find(name);
  if (found == query_.parameters.end()) refuse("No such parameter `", name, "`");
  budget_.spend(found->second.size());
  return found->second;
}

std::string QueryValues::word_or_parameter() {
  const auto value = parameter();
  return value ? std::string(*value) : in_.word("a word");
}

double QueryValues::number() {
  const std::size_t at = in_.skip_blanks();
  const double sign = !in_.take("+") && in_.take("-") ? -1 : 1;
  const auto text = parameter();
  const auto value = text ? parse_number(*text) : in_.take_number();
  if (!value) in_.fail_at(at, "expected a number");
  return sign * *value;
}

std::optional<std::size_t> QueryValues::field() {
  const std::size_t at = in_.offset() - 1;
  const std::string name = in_.word("the name of a field");
  budget_.spend(definition_.fields.size() * price::kStep);
  const auto found = definition_.find(name);
  if (!found && query_.dialect > 1)
    refuse("Unknown field at offset " + std::to_string(at) + " near ", name);
  if (found) use({*found});
  return found;
}

std::size_t QueryValues::known_field() {
  in_.expect("@");
  const auto found = field();
  if (!found) in_.fail("the field is unknown");
  return *found;
}

bool QueryValues::check_type(std::size_t field, FieldType type) const {
  const Field& actual = definition_.fields[field];
  if (actual.type == type) return !actual.is_unindexed;
  if (query_.dialect == 1 && type != FieldType::kVector) return false;
  in_.fail(("the field `" + excerpt(actual.name) + "` is ")
               .append(name_of(actual.type))
               .append(", not ")
               .append(name_of(type)));
}

void QueryValues::use(const FieldList& fields) {
  budget_.hold(fields.size() * sizeof(std::size_t));
  for (const std::size_t field : fields) fields_end_ = std::max(fields_end_, field + 1);
}

Condition QueryValues::term(const FieldList& fields, std::string text, HasTerm::Match match,
                            unsigned edits) {
  using enum HasTerm::Match;
  budget_.hold(sizeof(Condition) + text.size());
  use(fields);
  const bool is_part = match == kPrefix || match == kSuffix || match == kInfix;
  if (fields.empty() || (is_part && text.size() < 2)) return no_document();
  const auto indexes_empty = [&](std::size_t i) { return definition_.fields[i].indexes_empty; };
  if (text.empty() && !std::ranges::any_of(fields, indexes_empty))
    in_.fail("Use `INDEXEMPTY` in field creation in order to index and query for empty strings");
  return {HasTerm{fields, std::move(text), match, edits}};
}

Condition QueryValues::phrase(const FieldList& fields, std::vector<std::string> terms) {
  use(fields);
  return {HasPhrase{fields, std::move(terms)}};
}

std::optional<std::string> QueryValues::pattern() {
  if (!in_.sees("w'") && (query_.dialect == 1 || !in_.sees("w\""))) return std::nullopt;
  in_.skip(1);
  const std::string_view quoted = *in_.take_quoted(in_.rest()[0]);
  Scanner inner(quoted);
  const auto value = QueryValues(inner, query_, definition_, budget_).parameter();
  return std::string(value && inner.at_end() ? *value : quoted);
}

std::string QueryValues::tag_text() {
  for (const char quote : {'"', '\''}) {
    if (const auto quoted = in_.take_quoted(quote)) return unescaped_tag(*quoted);
  }
  std::string text;
  while (true) {
    const std::size_t end = in_.offset();
    if (in_.at_end() || in_.sees("|") || in_.sees("}") || in_.sees("*")) break;
    if (in_.offset() > end) text += ' ';
    if (in_.at_word()) {
      text += in_.word("a tag");
      continue;
    }
    const std::string_view rest = in_.rest();
    const bool is_sign = rest[0] == '-' && rest.size() > 1 && is_digit(rest[1]);
    if (!is_sign && std::string_view("-@:;()[]{~%$\"").contains(rest[0]))
      in_.fail("punctuation in a tag needs a backslash");
    text += rest[0];
    in_.skip(1);
  }
  if (text.empty()) in_.fail("expected a tag");
  return text;
}

// Reads one tag in `{a|b}`, and appends its condition to `choices`. Some clients escape a tag that
// they pass as a $parameter, and others don't. So a parameter matches both verbatim and unescaped.
void QueryValues::add_tag(const FieldList& fields, bool keeps_case,
                          std::vector<Condition>& choices) {
  const auto add = [&](std::string_view text, HasTerm::Match match) {
    choices.push_back(term(fields, term_of(text, keeps_case), match));
  };
  if (const auto wanted = pattern()) return add(*wanted, HasTerm::Match::kPattern);
  const bool has_star = in_.take("*");
  const auto given = parameter();
  const std::string text = given ? unescaped_tag(*given) : tag_text();
  const HasTerm::Match match = match_for(has_star, in_.take("*"));
  add(text, match);
  if (given && *given != text) add(*given, match);
}

Condition QueryValues::tags(std::optional<std::size_t> field) {
  FieldList fields;
  if (field && check_type(*field, FieldType::kTag)) fields.push_back(*field);
  const bool keeps_case = field && definition_.fields[*field].is_case_sensitive;
  std::vector<Condition> choices;
  do {
    add_tag(fields, keeps_case, choices);
  } while (in_.take("|"));
  in_.expect("}");
  if (choices.size() == 1) return std::move(choices[0]);
  return {Combination{Combination::Kind::kAny, std::move(choices)}};
}

double QueryValues::bound(double inwards) {
  const bool is_excluded = in_.take("(");
  const double value = number();
  in_.take(",");
  return is_excluded ? next_inside(value, inwards) : value;
}

Condition QueryValues::comparison(std::size_t field, std::string_view sign) {
  const double value = number();
  InRange range{field, value, value};
  if (sign[0] == '<')
    range = {field, -HUGE_VAL, sign == "<" ? next_inside(value, -HUGE_VAL) : value};
  if (sign[0] == '>') range = {field, sign == ">" ? next_inside(value, HUGE_VAL) : value, HUGE_VAL};
  const bool may_match = check_type(field, FieldType::kNumeric) && range.min <= range.max;
  return may_match ? Condition{range} : no_document();
}

Circle QueryValues::circle(const Place& center) {
  if (!center.is_valid()) in_.fail("the longitude or the latitude is out of range");
  const double radius = number();
  if (radius < 0) in_.fail("the radius is negative");
  const std::string unit = word_or_parameter();
  for (const auto& [name, metres] : kUnitsM) {
    if (is_keyword(unit, name)) return {center, radius * metres};
  }
  in_.fail("expected m, km, mi or ft");
}

Condition QueryValues::range(std::optional<std::size_t> field) {
  for (const std::string_view shape : {"WITHIN", "CONTAINS", "INTERSECTS", "DISJOINT"}) {
    if (in_.take_keyword(shape)) in_.fail(std::string(shape) + " is not supported");
  }
  Condition condition = no_document();
  if (in_.take_keyword("VECTOR_RANGE")) {
    if (!field) in_.fail("the field is unknown");
    const double radius = number();
    if (radius < 0 && definition_.fields[*field].vector.metric != Metric::kInnerProduct)
      in_.fail("the radius is negative");
    condition.test = NearVector{*field, vector(*field), radius, {}};
  } else {
    const bool may_be_single = query_.dialect > 1 && !in_.sees("(");
    const double first = bound(HUGE_VAL);
    const double second = may_be_single && in_.sees("]") ? first : bound(-HUGE_VAL);
    if (in_.sees("]") || (field && definition_.fields[*field].type == FieldType::kNumeric)) {
      if (field && check_type(*field, FieldType::kNumeric) && first <= second)
        condition.test = InRange{*field, first, second};
    } else {
      const Circle area = circle({first, second});
      if (field && check_type(*field, FieldType::kGeo)) condition.test = InCircle{*field, area};
    }
  }
  in_.expect("]");
  return condition;
}

Condition QueryValues::missing() {
  const std::size_t position = known_field();
  const Field& wanted = definition_.fields[position];
  if (!wanted.indexes_missing)
    in_.fail("'ismissing' requires field '" + excerpt(wanted.name) +
             "' to be defined with 'INDEXMISSING'");
  in_.expect(")");
  return {IsMissing{position}};
}

std::string_view QueryValues::vector(std::size_t field) {
  check_type(field, FieldType::kVector);
  const auto bytes = parameter();
  if (!bytes) in_.fail("expected a parameter with the vector");
  const VectorFormat& format = definition_.fields[field].vector;
  if (bytes->size() != format.bytes()) {
    refuse("Error parsing vector similarity query: query vector blob size (" +
           std::to_string(bytes->size()) + ") does not match index's expected size (" +
           std::to_string(format.bytes()) + ").");
  }
  if (!is_finite(format, *bytes)) in_.fail("the vector contains NaN or an infinity");
  return *bytes;
}

void QueryValues::vector_option(std::string_view name, NearVector& near) {
  const auto is = [&](std::string_view keyword) { return is_keyword(name, keyword); };
  if (is("AS") || is("YIELD_DISTANCE_AS")) {
    near.name = word_or_parameter();
    budget_.hold(near.name.size());
  } else if (!std::ranges::any_of(kTuningOptions, is)) {
    in_.fail("the option `" + excerpt(name) + "` is not supported");
  } else if (!in_.take_number()) {
    word_or_parameter();
  }
}

NearVector QueryValues::nearest(std::uint64_t& count) {
  if (!in_.take_keyword("KNN")) in_.fail("expected KNN");
  const auto wanted =
      in_.sees("-") ? std::nullopt : parse_unsigned<std::uint64_t>(word_or_parameter());
  if (!wanted) in_.fail("expected the number of neighbours");
  count = *wanted;
  NearVector near;
  near.field = known_field();
  near.vector = vector(near.field);
  near.name = "__" + definition_.fields[near.field].name + "_score";
  while (!in_.take("]")) vector_option(in_.word("`]`"), near);
  return near;
}

void QueryValues::attributes(Condition& condition) {
  Scanner ahead = in_;
  if (!ahead.take("=>") || !ahead.take("{")) return;
  in_ = ahead;
  while (!in_.take("}")) {
    in_.expect("$");
    const std::string name = in_.word("the name of an attribute");
    in_.expect(":");
    if (is_keyword(name, "weight")) {
      condition.weight = number();
      if (condition.weight < 0 || condition.weight > 1e9) in_.fail("the weight is out of range");
    } else if (auto* near = std::get_if<NearVector>(&condition.test)) {
      vector_option(name, *near);
    } else {
      in_.fail("the attribute `$" + excerpt(name) + "` is not supported");
    }
    if (!in_.sees("}")) in_.expect(";");
  }
}

}  // namespace holdfast::search
