#pragma once

#include <string_view>
#include <vector>

#include "collection/leaf.hpp"
#include "collection/stream_id.hpp"

namespace holdfast::collection {

// Tracks the field names of recent stream entries that use none of the stream's name lists. Names
// that recur are stored once, in a shared blob that lives as long as its entries. This only affects
// the packed form of an EntryCell, so it is not part of the replicated state.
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
