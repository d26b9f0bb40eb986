#include "collection/recent_names.hpp"

#include <algorithm>

#include "collection/packed_cells.hpp"

namespace holdfast::collection {

Ref<Blob> RecentNames::use(StreamId id, std::string_view names) {
  constexpr std::size_t kRememberedMax = 32;
  constexpr std::uint64_t kUsesMin = 3;
  constexpr std::size_t kBytesMin = 6;
  if (names.size() < kBytesMin || names.size() > EntryCell::kNamesBytesMax) return {};
  auto found = std::ranges::find_if(
      names_, [names](const Names& known) { return EntryCell::names_in(*known.blob) == names; });
  if (found == names_.end()) {
    if (names_.size() == kRememberedMax) names_.pop_back();
    found = names_.insert(names_.end(), Names{EntryCell::make_names(id, names)});
  }
  std::rotate(names_.begin(), found, found + 1);
  return ++names_.front().uses >= kUsesMin ? names_.front().blob : Ref<Blob>();
}

}  // namespace holdfast::collection
