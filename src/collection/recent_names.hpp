#pragma once

#include <string_view>
#include <vector>

#include "collection/leaf.hpp"
#include "collection/stream_id.hpp"

namespace holdfast::collection {

// Saves memory by letting recent stream entries with equal field names share one blob of these
// names. The blob lives as long as an entry uses it. Sharing only affects how an EntryCell is
// packed, so it is not part of the replicated state.
class RecentNames {
 public:
  // Records that an entry has these field names. Returns their shared blob, or null if they are too
  // rare, too short or too long to be shared.
  Ref<Blob> use(StreamId id, std::string_view names);

 private:
  struct Names {
    Ref<Blob> blob;
    std::uint64_t uses = 0;
  };

  std::vector<Names> names_;  // the most recently used come first
};

}  // namespace holdfast::collection
