#pragma once

#include <string_view>
#include <vector>

#include "collection/leaf.hpp"
#include "collection/stream_id.hpp"

namespace holdfast::collection {

// Saves memory for stream entries that would otherwise each store their own field names. If recent
// entries have the same names, they share one blob with these names, which lives as long as they
// do. This only affects the packed form of an EntryCell, so it is not part of the replicated state.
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
