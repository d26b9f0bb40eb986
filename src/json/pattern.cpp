#include "json/pattern.hpp"

#include <re2/re2.h>

#include <algorithm>
#include <array>
#include <bitset>
#include <map>
#include <span>

#include "json/pattern_parser.hpp"

namespace holdfast::json {
namespace {

// RE2 searches a copy of the text in which each character is replaced by one byte, its "symbol".
// These are the symbols that RE2's \b treats as word characters. other_symbols() returns the
// symbols that have no special meaning for RE2.
constexpr std::string_view kWordSymbols =
    "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ_abcdefghijklmnopqrstuvwxyz";

std::string other_symbols() {
  std::string symbols;
  for (int byte = 1; byte < 256; ++byte) {
    const auto symbol = static_cast<char>(byte);
    if (symbol != '\n' && !kWordSymbols.contains(symbol)) symbols += symbol;
  }
  return symbols;
}

// Appends an RE2 character class that matches `symbols`. The byte 0, which never occurs in the
// searched text, is added as a dummy member. This keeps the class from being empty. It also keeps
// RE2 from reducing the class to a literal, which different RE2 versions optimize differently.
void append_class(const std::bitset<256>& symbols, std::string& out) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  out += "[\\x00";
  for (std::size_t byte = 1; byte < symbols.size(); ++byte) {
    if (symbols[byte]) out += {'\\', 'x', kDigits[byte / 16], kDigits[byte % 16]};
  }
  out += ']';
}

// Returns the pattern for RE2. `sets` has the symbols of each of ParsedPattern::sets.
std::string translate(const ParsedPattern& parsed, std::span<const std::bitset<256>> sets) {
  std::string out;
  auto set = sets.begin();
  for (const char byte : parsed.operators) {
    if (byte == ParsedPattern::kHole) {
      append_class(*set++, out);
    } else {
      out += byte;
    }
  }
  return out;
}

// Returns how many sets and operators RE2 may have to follow for each character of a text. After a
// character, only the sets that contain it are active. A list of plain words costs nothing for
// each character: its deterministic automaton has a state for each letter, so RE2 can keep it all.
std::uint64_t width_of(const ParsedPattern& parsed, std::span<const std::bitset<256>> sets) {
  const auto is_letter = [](const std::bitset<256>& set) { return set.count() == 1; };
  if (!parsed.has_quantifier && parsed.choices <= 1 && std::ranges::all_of(sets, is_letter))
    return 0;
  std::array<std::uint64_t, 256> containing{};
  for (const std::bitset<256>& set : sets) {
    for (std::size_t symbol = 0; symbol < set.size(); ++symbol)
      containing[symbol] += set[symbol] ? 1U : 0U;
  }
  return parsed.size - sets.size() + std::ranges::max(containing);
}

}  // namespace

std::expected<Pattern, std::string_view> Pattern::compile(std::string_view text) {
  // RE2's memory limit, which compiling never reaches: the largest pattern that parse_pattern()
  // accepts (1000 classes of 128 ranges) needs only half as much.
  constexpr std::int64_t kMemoryBytes = 6 << 20;
  count_work(Effort::kCompilation, 20 * std::min<std::size_t>(text.size(), 1024));
  const auto parsed = parse_pattern(text);
  if (!parsed && parsed.error().empty()) return Pattern();
  if (!parsed) return std::unexpected(parsed.error());
  Pattern pattern;
  if (!pattern.choose_symbols(*parsed)) return std::unexpected("so many different characters");
  pattern.size_ = parsed->size;
  count_work(Effort::kCompilation,
             parsed->size * (30 + std::min<std::size_t>(pattern.starts_.size(), 256)));
  re2::RE2::Options options(re2::RE2::Latin1);
  options.set_log_errors(false);
  options.set_max_mem(kMemoryBytes);
  const std::vector<Symbols> sets = pattern.symbols_of(parsed->sets);
  pattern.width_ = width_of(*parsed, sets);
  pattern.matcher_ = std::make_shared<const re2::RE2>(translate(*parsed, sets), options);
  return pattern;
}

// Maps each Unicode character to a byte, called its symbol. Characters that the pattern can't tell
// apart share a symbol. For example, `[a-z]x` needs one symbol for "x", and one for the other 25
// lowercase letters. Returns false if there are not enough symbols.
bool Pattern::choose_symbols(const ParsedPattern& parsed) {
  const CodeSet words = parsed.has_word_boundary ? word_characters() : CodeSet();
  starts_ = {0, '\n', '\n' + 1};
  starts_.insert(starts_.end(), words.bounds().begin(), words.bounds().end());
  for (const CodeSet& set : parsed.sets)
    starts_.insert(starts_.end(), set.bounds().begin(), set.bounds().end());
  count_sorting(starts_.size());
  std::ranges::sort(starts_);
  starts_.erase(std::ranges::unique(starts_).begin(), starts_.end());
  count_work(Effort::kSorting, 10 * starts_.size() * (parsed.sets.size() + 1));

  std::string for_words(kWordSymbols), for_others = other_symbols();
  if (!parsed.has_word_boundary) for_others += for_words;
  std::map<std::string, char> chosen;
  for (const char32_t start : starts_) {
    const bool is_word = words.contains(start);
    std::string memberships(1, is_word ? '1' : '0');
    for (const CodeSet& set : parsed.sets) memberships += set.contains(start) ? '1' : '0';
    if (start != '\n' && !chosen.contains(memberships)) {
      std::string& unused = is_word ? for_words : for_others;
      if (unused.empty()) return false;
      chosen[memberships] = unused.back();
      unused.pop_back();
    }
    symbols_ += start == '\n' ? '\n' : chosen[memberships];
  }
  return true;
}

std::vector<Pattern::Symbols> Pattern::symbols_of(const std::vector<CodeSet>& sets) const {
  std::vector<Symbols> all(sets.size());
  for (std::size_t i = 0; i < sets.size(); ++i) {
    for (std::size_t at = 0; at < starts_.size(); ++at) {
      if (sets[i].contains(starts_[at])) all[i].set(static_cast<unsigned char>(symbols_[at]));
    }
  }
  return all;
}

// Searches `text` for the pattern. The work is counted in advance, for RE2's worst case: the length
// of the text times the width of the pattern.
bool Pattern::is_in(StringReader text, const PausingLimit& limit, Rules rules) const {
  if (matcher_ == nullptr) return false;
  const std::uint64_t width = rules.counts_active_parts ? width_ : size_;
  count_work(Effort::kJsonParsing, 100 + text.size() * (10 + 2 * width));
  if (limit.is_reached()) return false;
  std::string symbols;
  symbols.reserve(text.size());
  for (; !text.piece().empty(); text.skip(text.piece().size())) {
    std::string_view piece = text.piece();
    while (const std::optional<char32_t> character = take_character(piece)) {
      const auto after = std::ranges::upper_bound(starts_, *character) - starts_.begin();
      symbols += symbols_[static_cast<std::size_t>(after - 1)];
    }
  }
  return limit.may_go_on() && re2::RE2::PartialMatch(symbols, *matcher_);
}

}  // namespace holdfast::json
