#include "search/term_reader.hpp"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "search/budget.hpp"

namespace holdfast::search {
namespace {

// Removes the next term from `text` and returns it, but leaves the separator after it. Returns
// nullopt for a term that is not indexed, such as a stop word.
std::optional<std::string> take_term(std::string_view& text, const Field& field,
                                     const Tokenizer& tokenizer) {
  if (field.type == FieldType::kText) return tokenizer.take_term(text);
  if (field.type != FieldType::kTag) return std::string(std::exchange(text, {}));
  const bool is_split = !field.separator.empty();
  std::string_view tag = is_split ? text.substr(0, text.find(field.separator[0])) : text;
  text.remove_prefix(tag.size());
  if (is_split) tag = trimmed(tag);
  if (tag.empty() && !field.indexes_empty) return std::nullopt;
  return term_of(tag, field.is_case_sensitive);
}

}  // namespace

std::vector<Occurrence> TermReader::take(const FieldValues& values, const Field& field,
                                         const Tokenizer& tokenizer, std::uint64_t& work) {
  constexpr std::size_t kTermsMax = 384;
  constexpr std::size_t kTextBytesMax = 16 << 10;
  std::vector<Occurrence> terms;
  std::size_t bytes = 0;
  while (!is_at_end(values) && terms.size() < kTermsMax && bytes < kTextBytesMax) {
    const std::string_view item = values.items[item_];
    std::string_view rest = item.substr(offset_);
    std::optional<std::string> term = take_term(rest, field, tokenizer);
    if (item.empty() && field.indexes_empty) term.emplace();
    if (term) terms.push_back({std::move(*term), ++position_});
    const std::size_t next = item.size() - rest.size() + 1;
    bytes += next - std::exchange(offset_, next);
    if (!rest.empty()) continue;
    ++item_;
    offset_ = 0;
    ++position_;  // leaves a gap, so that no phrase matches across two values
  }
  std::ranges::sort(terms);
  work += bytes * price::kTextByte + terms.size() * 3 * price::kValue;
  return terms;
}

}  // namespace holdfast::search
