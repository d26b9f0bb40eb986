#pragma once

#include <algorithm>
#include <string_view>

namespace holdfast {

// Finds the keys of the sorted `map` that are prefixes of `text`. Calls visit(element) for each,
// longest first, until `visit` returns false. The map is not scanned: each lookup either finds a
// match, or shortens `text` to the part that can still match.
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
