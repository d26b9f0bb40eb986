#include "search/query.hpp"

#include <algorithm>
#include <utility>

#include "search/query_values.hpp"
#include "search/scanner.hpp"

namespace holdfast::search {
namespace {

// Parses a search query. A space means AND, and `|` means OR. Their precedence depends on DIALECT.
//
// In dialect 2, the order from loose to tight is: OR; AND; the prefixes `-`, `~` and `@field:`.
//
// In dialect 1, it is: AND; OR; `-` and `~`; `@field:`. There, `@f:a|b` means `@f:(a|b)`, and
// consecutive plain words bind tightest of all, so `-a b` means `-(a b)`.
class QueryParser {
 public:
  QueryParser(const QueryText& text, const Definition& definition, const Tokenizer& tokenizer,
              Budget& budget)
      : text_(text),
        definition_(definition),
        tokenizer_(tokenizer),
        budget_(budget),
        in_(text.text),
        values_(in_, text, definition, budget) {
    for (std::size_t i = 0; i < definition.fields.size(); ++i) {
      const Field& field = definition.fields[i];
      if (field.type == FieldType::kText && !field.is_unindexed) fields_.push_back(i);
    }
  }

  Query parse() {
    skip_punctuation();
    Parsed filter = in_.at_end() ? std::nullopt : expression();
    query_.filter = filter ? std::move(*filter) : no_document();
    if (in_.take("=>")) {
      in_.expect("[");
      Condition near{values_.nearest(query_.nearest.emplace())};
      values_.attributes(near);
      show_distance(std::get<NearVector>(near.test));
    }
    if (!in_.at_end()) in_.fail("expected the end of the query");
    query_.language = text_.language != nullptr ? text_.language : definition_.language;
    query_.fields_end = values_.fields_end();
    add_filters();
    return std::move(query_);
  }

 private:
  using Kind = Combination::Kind;
  using Parsed = std::optional<Condition>;  // nullopt: there were only stop words

  // Says on which sides a word has a `*`.
  struct Stars {
    bool before;
    bool after;

    bool any() const { return before || after; }
  };

  template <class Operand, class Continues>
  static Parsed sequence(Kind kind, const Operand& operand, const Continues& continues) {
    std::vector<Condition> operands;
    do {
      if (Parsed next = operand()) operands.push_back(std::move(*next));
    } while (continues());
    if (operands.empty()) return std::nullopt;
    if (operands.size() == 1) return std::move(operands[0]);
    if (kind == Kind::kAll) make_fillers_optional(operands);
    return Condition{Combination{kind, std::move(operands)}};
  }

  // Words with only punctuation or stop words are optional if there are other conditions. So
  // `« refund »` finds "refund".
  static void make_fillers_optional(std::vector<Condition>& operands) {
    if (std::ranges::all_of(operands, &Condition::is_filler)) return;
    for (Condition& operand : operands) {
      if (operand.is_filler) operand = *wrap(Kind::kOptional, std::move(operand));
    }
  }

  // ANDs each FILTER and GEOFILTER to the query. Their arguments are parsed like `@field:[…]`.
  void add_filters() {
    if (text_.filters.empty()) return;
    Combination all{Kind::kAll, {}};
    all.operands.push_back(std::move(query_.filter));
    for (const Words words : text_.filters) {
      const auto field = definition_.find(words[0]);
      if (!field && !is_old()) refuse("Unknown Field '", words[0], "'");
      if (field) query_.fields_end = std::max(query_.fields_end, *field + 1);
      std::string range;
      for (const std::string_view word : words.subspan(1)) range.append(word).append(" ");
      budget_.spend(price::kLookup + range.size());
      Scanner in(range.append("]"));
      all.operands.push_back(QueryValues(in, text_, definition_, budget_).range(field));
      if (!in.at_end()) in.fail("expected the end of the filter");
    }
    query_.filter = {std::move(all)};
  }

  bool is_old() const { return text_.dialect == 1; }
  Parsed expression() { return is_old() ? conjunction() : disjunction(); }

  Parsed disjunction() {
    return sequence(
        Kind::kAny, [&] { return is_old() ? unary() : conjunction(); },
        [&] { return in_.take("|"); });
  }

  Parsed conjunction() {
    return sequence(
        Kind::kAll, [&] { return is_old() ? disjunction() : unary(); },
        [&] { return !in_.at_end() && !in_.sees(")") && !in_.sees("|") && !in_.sees("=>"); });
  }

  // Skips punctuation that is not query syntax. Such characters only separate words, just as they
  // do in indexed text.
  void skip_punctuation() {
    while (!in_.at_end() && !in_.sees("=>")) {
      const char c = in_.rest()[0];
      const bool follows_word = in_.offset() > 0 && is_word_byte(text_.text[in_.offset() - 1]);
      const bool is_apostrophe = c == '\'' && (is_old() || follows_word);
      const bool is_hyphen = follows_word && at_negative_number();  // as in `user-17`
      if (!is_apostrophe && !is_hyphen && !std::string_view(".,!?/&#+^`=<>").contains(c)) return;
      in_.skip(1);
    }
  }

  Parsed unary() {
    in_.descend();
    budget_.spend(price::kValue + fields_.size());
    budget_.hold(sizeof(Condition));
    skip_punctuation();
    Parsed parsed;
    if (in_.take("~")) {
      parsed = wrap(Kind::kOptional, unary());
    } else if (!at_negative_number() && in_.take("-")) {
      parsed = wrap(Kind::kNot, unary());
    } else {
      parsed = primary();
      take_attributes(parsed);
    }
    skip_punctuation();
    in_.ascend();
    return parsed;
  }

  static Parsed wrap(Kind kind, Parsed operand) {
    if (!operand) return std::nullopt;
    Combination combination{kind, {}};
    combination.operands.push_back(std::move(*operand));
    return Condition{std::move(combination)};
  }

  void take_attributes(Parsed& parsed) {
    if (!in_.sees("=>")) return;
    Condition ignored = no_document();
    Condition& condition = parsed ? *parsed : ignored;
    values_.attributes(condition);
    auto* near = std::get_if<NearVector>(&condition.test);
    if (near == nullptr || near->name.empty()) return;
    show_distance(*near);
    near->name.clear();
  }

  void show_distance(const NearVector& near) {
    if (definition_.find(near.name)) refuse("Property `", near.name, "` already exists in schema");
    budget_.spend(query_.distances.size() * price::kStep);
    for (const NearVector& other : query_.distances) {
      if (other.name == near.name) refuse("Property `", near.name, "` specified more than once");
    }
    query_.distances.push_back(near);
  }

  Parsed primary() {
    if (in_.take("(")) {
      Parsed inner = expression();
      in_.expect(")");
      return inner;
    }
    if (in_.take("@")) return field_condition();
    if (Scanner ahead = in_; ahead.take_keyword("ismissing") && ahead.take("(")) {
      in_ = ahead;
      return values_.missing();
    }
    for (const char quote : {'"', '\''}) {
      if (const auto quoted = in_.take_quoted(quote)) return phrase(*quoted);
    }
    if (in_.sees("%")) return fuzzy_word();
    if (!is_old() || !at_plain_word()) return word();
    return sequence(
        Kind::kAll, [&] { return word(); }, [&] { return at_plain_word(); });
  }

  Parsed field_condition() {
    std::vector<std::optional<std::size_t>> named{values_.field()};
    while (in_.take_adjacent('|')) named.push_back(values_.field());
    for (const std::string_view sign : {"==", "!=", "<=", ">=", "<", ">"}) {
      if (named.size() > 1 || !in_.sees(sign)) continue;
      if (is_old()) in_.fail(std::string("the operator `").append(sign) + "` needs DIALECT 2");
      in_.skip(sign.size());
      Condition comparison = values_.comparison(*named[0], sign == "!=" ? "==" : sign);
      return sign == "!=" ? wrap(Kind::kNot, std::move(comparison)) : std::move(comparison);
    }
    in_.expect(":");
    if (named.size() == 1 && in_.take("{")) return values_.tags(named[0]);
    if (named.size() == 1 && in_.take("[")) return values_.range(named[0]);
    FieldList fields;
    for (const auto& field : named) {
      if (field && values_.check_type(*field, FieldType::kText)) fields.push_back(*field);
    }
    fields_.swap(fields);
    Parsed inner = sequence(
        Kind::kAny, [&] { return unary(); }, [&] { return is_old() && in_.take("|"); });
    fields_.swap(fields);
    return inner;
  }

  bool at_negative_number() {
    return in_.sees("-") && in_.rest().size() > 1 && is_digit(in_.rest()[1]);
  }

  bool at_plain_word() {
    skip_punctuation();
    std::string_view rest = in_.rest();
    return !take_word(rest).empty() && !rest.starts_with('*') && !rest.starts_with('(');
  }

  Parsed word() {
    if (const auto pattern = values_.pattern())
      return values_.term(fields_, term_of(*pattern), HasTerm::Match::kPattern);
    const bool has_star = in_.take("*");
    if (has_star && !in_.at_word() && !in_.rest().starts_with('$')) {
      if (in_.rest().starts_with('*')) in_.fail("expected a word");
      return Condition{Combination{Kind::kAll, {}}};
    }
    const bool has_sign = in_.take("-");
    const bool is_parameter = in_.sees("$");
    const std::string text = values_.word_or_parameter();
    // Strip backslashes from a parameter, as the tokenizer does for the words of documents.
    std::string term = term_of(is_parameter ? without_backslashes(text) : text);
    if (has_sign) term.insert(term.begin(), '-');
    const Stars stars{.before = has_star, .after = in_.take_adjacent('*')};
    // Drop a stop word from the query, unless the word comes from a $parameter. A parameter's
    // value must not be able to remove a condition, and so widen the result.
    if (!is_parameter && is_ignored(term, stars)) return std::nullopt;
    Condition whole = has_word(term, stars);
    budget_.spend(term.size() * price::kTextByte);
    if (find_mark(term).empty()) return whole;
    std::vector<Condition> parts = has_parts(term, stars);
    if (parts.empty()) {
      whole.is_filler = !is_parameter && !stars.any();
      return whole;
    }
    Combination either{Kind::kAny, {}};
    either.operands.push_back(std::move(whole));
    either.operands.push_back({Combination{Kind::kAll, std::move(parts)}});
    return Condition{std::move(either)};
  }

  bool is_ignored(std::string_view term, Stars stars) const {
    return !stars.any() && tokenizer_.is_stop_word(term);
  }

  Condition has_word(std::string_view term, Stars stars) {
    const bool is_stemmed = !stars.any() && !text_.is_verbatim;
    return values_.term(fields_, std::string(term),
                        is_stemmed ? HasTerm::Match::kStem : match_for(stars.before, stars.after));
  }

  // Returns a condition for each part of a word. The word's stars go to its first and last part.
  std::vector<Condition> has_parts(std::string_view term, Stars stars) {
    budget_.check_room(term.size() / 3 * sizeof(std::string_view));
    const std::vector<std::string_view> parts = parts_of(term);
    std::vector<Condition> conditions;
    for (std::size_t i = 0; i < parts.size(); ++i) {
      budget_.spend(price::kValue + fields_.size());
      const Stars own{.before = stars.before && i == 0,
                      .after = stars.after && i + 1 == parts.size()};
      if (!is_ignored(parts[i], own)) conditions.push_back(has_word(parts[i], own));
    }
    return conditions;
  }

  Parsed fuzzy_word() {
    unsigned edits = 0;
    while (edits < 3 && in_.take("%")) ++edits;
    std::string term = term_of(values_.word_or_parameter());
    for (unsigned i = 0; i < edits; ++i) in_.expect("%");
    return values_.term(fields_, std::move(term), HasTerm::Match::kFuzzy, edits);
  }

  // A phrase consists of the parts of its words. Whole words are used only if there is no part.
  std::vector<std::string> terms_of_phrase(std::string_view quoted) const {
    std::vector<std::string> words = tokenizer_.split(quoted);
    std::vector<std::string> parts;
    for (const std::string& whole : words) {
      for (const std::string_view part : parts_of(whole)) {
        if (!tokenizer_.is_stop_word(part)) parts.emplace_back(part);
      }
    }
    return parts.empty() ? std::move(words) : std::move(parts);
  }

  Parsed phrase(std::string_view quoted) {
    if (quoted.empty()) return values_.term(fields_, "", HasTerm::Match::kExact);
    std::vector<std::string> terms = terms_of_phrase(quoted);
    if (terms.empty() || fields_.empty()) return no_document();
    if (terms.size() == 1)
      return values_.term(fields_, std::move(terms[0]), HasTerm::Match::kExact);
    return values_.phrase(fields_, std::move(terms));
  }

  const QueryText& text_;
  const Definition& definition_;
  const Tokenizer& tokenizer_;
  Budget& budget_;
  Scanner in_;
  QueryValues values_;
  FieldList fields_;  // the fields in which a word at the current parse position is searched
  Query query_;
};

}  // namespace

Query parse_query(const QueryText& query, const Definition& definition, const Tokenizer& tokenizer,
                  Budget& budget) {
  if (query.text.size() > 1 << 20) refuse("A query is limited to 1 MiB");
  budget.spend(query.text.size() * price::kValue);
  return QueryParser(query, definition, tokenizer, budget).parse();
}

}  // namespace holdfast::search
