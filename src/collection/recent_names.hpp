#pragma once

#include <string_view>
#include <vector>

#include "collection/leaf.hpp"
#include "collection/stream_id.hpp"

namespace holdfast::collection {

// The field names of a stream's recent entries that have no name list. Names that keep coming are
// stored once, in a common blob that lives as long as its entries. This only changes the packed
// form of an EntryCell, so it is no part of the replicated state.
class RecentNames {
 public:
  // Notes that an entry has these names. Returns their blob, or null if they are too rare or too
  // short for one.
  Ref<Blob> use(StreamId id, std::string_view names);

 private:
  struct Names {
    Ref<Blob> blob;
    std::uint64_t uses = 0;
  };

  std::vector<Names> names_;  // the most recently used come first
};

}  // namespace holdfast::collection
