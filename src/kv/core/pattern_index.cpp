#include "kv/core/pattern_index.hpp"

#include <algorithm>
#include <tuple>

#include "base/prefixes.hpp"

namespace holdfast::kv {

std::size_t PatternIndex::hash_of_beginning(std::string_view text) {
  std::size_t hash = 0;
  for (const char byte : text.substr(0, 2)) hash = 37 * hash + static_cast<unsigned char>(byte);
  return hash % std::tuple_size_v<decltype(beginnings_)>;
}

// Indexes the pattern under one of its literal substrings, the anchor. The best anchor is the one
// that the fewest other patterns use. A tie goes to the pattern's prefix, which is fastest to look
// up, or else to the longer substring, which occurs in fewer texts.
void PatternIndex::add(std::string_view pattern) {
  const auto cost = [&](std::string_view anchor, bool is_at_start) {
    const Anchors& anchors = is_at_start ? at_start_ : anywhere_;
    const auto others = anchors.find(anchor);
    return std::tuple(anchor.empty(), others == anchors.end() ? 0 : others->second.size(),
                      !is_at_start, pattern.size() - anchor.size());
  };
  std::string_view rest = pattern.substr(0, pattern.find_first_of("[\\"));
  std::string_view anchor = rest.substr(0, rest.find_first_of("*?"));
  bool is_at_start = true;
  for (rest.remove_prefix(anchor.size()); !rest.empty();) {
    rest.remove_prefix(1);
    const std::string_view part = rest.substr(0, rest.find_first_of("*?"));
    rest.remove_prefix(part.size());
    if (part.empty() || cost(anchor, is_at_start) <= cost(part, false)) continue;
    anchor = part;
    is_at_start = false;
  }
  (is_at_start ? at_start_ : anywhere_)[std::string(anchor)].emplace(pattern);
  if (!is_at_start) ++beginnings_[hash_of_beginning(anchor)];
  patterns_.emplace(
      pattern, Filed{Glob::parse(pattern, Case::kExact).value(), std::string(anchor), is_at_start});
}

void PatternIndex::remove(std::string_view pattern) {
  const auto filed = patterns_.find(pattern);
  Anchors& anchors = filed->second.is_at_start ? at_start_ : anywhere_;
  const auto anchor = anchors.find(filed->second.anchor);
  if (!filed->second.is_at_start) --beginnings_[hash_of_beginning(anchor->first)];
  anchor->second.erase(filed->first);
  if (anchor->second.empty()) anchors.erase(anchor);
  patterns_.erase(filed);
}

std::vector<std::string_view> PatternIndex::matching(std::string_view text) const {
  if (patterns_.empty()) return {};
  std::vector<const Anchors::value_type*> occurring;
  const auto note = [&](const Anchors::value_type& anchor) {
    occurring.push_back(&anchor);
    return true;
  };
  for_each_prefix_of(text, at_start_, note);
  for (std::string_view rest = text; !rest.empty() && !anywhere_.empty(); rest.remove_prefix(1)) {
    const bool may_begin = beginnings_[hash_of_beginning(rest)] > 0 ||
                           beginnings_[hash_of_beginning(rest.substr(0, 1))] > 0;
    if (may_begin) for_each_prefix_of(rest, anywhere_, note);
  }
  std::ranges::sort(occurring);
  occurring.erase(std::ranges::unique(occurring).begin(), occurring.end());
  std::vector<std::string_view> found;
  for (const auto* anchor : occurring) {
    for (const std::string& pattern : anchor->second) {
      if (patterns_.find(pattern)->second.glob.matches(text)) found.emplace_back(pattern);
    }
  }
  std::ranges::sort(found);
  return found;
}

}  // namespace holdfast::kv
