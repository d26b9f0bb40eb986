#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "search/query.hpp"
#include "search/scanner.hpp"

namespace holdfast::search {

// Reads the leaves of a query, such as words, tags and ranges. A $parameter is only substituted
// where a value is expected, so it can't inject query syntax.
class QueryValues {
 public:
  QueryValues(Scanner& in, const QueryText& query, const Definition& definition, Budget& budget)
      : in_(in), query_(query), definition_(definition), budget_(budget) {}

  std::string word_or_parameter();
  // Reads a field's name after the `@`, and returns its index in the schema. For an unknown field,
  // dialect 1 returns nullopt, so that the condition matches nothing. Dialect 2 throws a Refusal.
  std::optional<std::size_t> field();
  // Reads `@name`, and returns the field's index. Throws a Refusal if the schema has no such field.
  std::size_t known_field();
  // Whether the field is indexed and has this type. If the type differs, dialect 2 throws a
  // Refusal. Dialect 1 throws if `type` is kVector, and otherwise returns false.
  bool check_type(std::size_t field, FieldType type) const;
  // One past the highest schema position of the fields that the query has used so far.
  std::size_t fields_end() const { return fields_end_; }

  Condition term(const FieldList& fields, std::string text, HasTerm::Match match,
                 unsigned edits = 0);
  Condition phrase(const FieldList& fields, std::vector<std::string> terms);
  // Reads a wildcard pattern, `w'…'`, if one comes next.
  std::optional<std::string> pattern();
  // Reads the number after `==`, `<`, `<=`, `>` or `>=`.
  Condition comparison(std::size_t field, std::string_view sign);
  // The next four functions start after the opening bracket, and consume the closing one.
  Condition tags(std::optional<std::size_t> field);
  Condition range(std::optional<std::size_t> field);
  Condition missing();
  NearVector nearest(std::uint64_t& count);
  // Reads an attribute list, `=>{…}`, if one comes next.
  void attributes(Condition& condition);

 private:
  std::optional<std::string_view> parameter();
  double number();
  double bound(double inwards);
  std::string tag_text();
  void add_tag(const FieldList& fields, bool keeps_case, std::vector<Condition>& choices);
  void use(const FieldList& fields);
  Circle circle(const Place& center);
  std::string_view vector(std::size_t field);
  void vector_option(std::string_view name, NearVector& near);

  Scanner& in_;
  const QueryText& query_;
  const Definition& definition_;
  Budget& budget_;
  std::size_t fields_end_ = 0;
};

Condition no_document();
// Returns the kind of match for `term`, `term*`, `*term` or `*term*`.
HasTerm::Match match_for(bool has_star_before, bool has_star_after);

}  // namespace holdfast::search
