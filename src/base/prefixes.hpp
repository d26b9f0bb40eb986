#pragma once

#include <algorithm>
#include <string_view>

namespace holdfast {

// Calls visit(element) for each element of a sorted map whose key is a prefix of `text`, longest
// first, until `visit` returns false. It takes one lookup per match, and one per position at which
// keys diverge from `text`. So unrelated keys cost almost nothing.
template <class Map, class Visit>
void for_each_prefix_of(std::string_view text, Map& map, const Visit& visit) {
  for (auto at = map.upper_bound(text); at != map.begin(); at = map.upper_bound(text)) {
    const std::string_view key = (--at)->first;
    const auto common = std::ranges::mismatch(key, text).in1;
    if (common != key.end()) {
      text = {key.begin(), common};
    } else if (!visit(*at) || key.empty()) {
      return;
    } else {
      text = key.substr(0, key.size() - 1);
    }
  }
}

}  // namespace holdfast
