#include "search/term_reader.hpp"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "search/budget.hpp"

namespace holdfast::search {
namespace {

// Removes the next word, tag or other value from `text` and returns it, but leaves the separator
// after it. Returns nullopt for an empty one that is not indexed.
std::optional<std::string> take_token(std::string_view& text, const Field& field) {
  if (field.type == FieldType::kText) {
    std::string word = take_word(text);
    if (word.empty()) return std::nullopt;
    return word;
  }
  if (field.type != FieldType::kTag) return std::string(std::exchange(text, {}));
  const bool is_split = !field.separator.empty();
  std::string_view tag = is_split ? text.substr(0, text.find(field.separator[0])) : text;
  text.remove_prefix(tag.size());
  if (is_split) tag = trimmed(tag);
  if (tag.empty() && !field.indexes_empty) return std::nullopt;
  return std::string(tag);
}

// Returns a few kilobytes of `text` from `offset` on, which do not end inside a UTF-8 character.
std::string_view piece_at(std::string_view text, std::size_t offset) {
  constexpr std::size_t kPieceBytes = 4 << 10, kContinuationsMax = 3;
  text.remove_prefix(offset);
  const std::size_t size_max = std::min(text.size(), kPieceBytes + kContinuationsMax);
  std::size_t size = kPieceBytes;
  while (size < size_max && (text[size] & 0xc0) == 0x80) ++size;
  return text.substr(0, size);
}

bool is_ascii(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return static_cast<unsigned char>(c) < 0x80; });
}

}  // namespace

std::vector<Occurrence> TermReader::take(const FieldValues& values, const Field& field,
                                         const Tokenizer& tokenizer, std::uint64_t& work) {
  constexpr std::size_t kTermsMax = 384;
  constexpr std::size_t kTextBytesMax = 16 << 10;
  Batch batch;
  while (!is_at_end(values) && batch.terms.size() < kTermsMax && batch.bytes < kTextBytesMax) {
    const std::string_view item = values.items[item_];
    if (!token_) begin_token(item, field, batch);
    if (token_ && !read_token(field, tokenizer, batch)) continue;
    token_.reset();
    if (offset_ <= item.size()) continue;
    ++item_;
    offset_ = 0;
    // Leave a gap, so that no phrase matches across two values.
    ++position_;
    ++whole_position_;
  }
  std::ranges::sort(batch.terms);
  work += batch.bytes * price::kTextByte + batch.terms.size() * 3 * price::kValue;
  return std::move(batch.terms);
}

void TermReader::begin_token(std::string_view item, const Field& field, Batch& batch) {
  std::string_view rest = item.substr(offset_);
  std::optional<std::string> text = take_token(rest, field);
  if (item.empty() && field.indexes_empty) text.emplace();
  if (text) token_ = Token{std::move(*text)};
  const std::size_t next = item.size() - rest.size() + 1;
  batch.bytes += next - std::exchange(offset_, next) - (token_ ? token_->text.size() : 0);
}

bool TermReader::read_token(const Field& field, const Tokenizer& tokenizer, Batch& batch) {
  Token& token = *token_;
  const bool is_word = field.type == FieldType::kText;
  if (!is_word && field.type != FieldType::kTag) {
    batch.bytes += token.text.size();
    add(std::move(token.text), batch);
    return true;
  }
  if (!token.text.empty() && token.converted == token.text.size())
    return split_word(tokenizer, batch);

  const std::string_view piece = piece_at(token.text, token.converted);
  token.term += term_of(piece, !is_word && field.is_case_sensitive);
  token.converted += piece.size();
  batch.bytes += piece.size();
  if (token.converted < token.text.size()) return false;
  if (is_word && !token.term.empty() && tokenizer.is_stop_word(token.term)) return true;
  if (is_word && !is_ascii(token.term)) return false;
  ++whole_position_;
  add(std::move(token.term), batch);
  return true;
}

bool TermReader::split_word(const Tokenizer& tokenizer, Batch& batch) {
  Token& token = *token_;
  const std::string_view term = token.term;
  const std::string_view piece = piece_at(term, token.searched);
  const std::string_view mark = find_mark(piece);
  batch.bytes += mark.end() - piece.begin();
  token.searched = mark.end() - term.begin();
  if (mark.empty() && token.searched < term.size()) return false;

  const std::string_view part(term.begin() + token.part_begin, mark.begin());
  if (!part.empty() && !tokenizer.is_stop_word(part)) add(std::string(part), batch);
  token.part_begin = token.searched;
  if (token.searched < term.size()) return false;
  ++whole_position_;
  if (part.size() < term.size()) batch.terms.push_back({std::move(token.term), whole_position_});
  return true;
}

void TermReader::add(std::string term, Batch& batch) {
  batch.terms.push_back({std::move(term), ++position_});
  ++words_;
}

}  // namespace holdfast::search
