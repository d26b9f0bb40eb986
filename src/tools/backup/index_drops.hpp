#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "kv/core/call.hpp"
#include "tools/backup/moment.hpp"

namespace holdfast::tools {

// FT.DROPINDEX with DD (delete documents) is logged as batches of deletions, followed by the
// command without DD. This class finds the first batch, because a restore must stop before that
// entry to get all documents back.
class IndexDrops {
 public:
  // Call this for each request of one log, in order. If the request is part of an FT.DROPINDEX,
  // returns the entry where that drop began. Otherwise returns `entry`.
  Moment add(const kv::Call& call, Moment entry);

 private:
  struct Drop {
    Moment first;
    std::uint64_t last_ms = 0;
  };
  // The key is the database number and the name of the search index.
  std::map<std::pair<std::uint32_t, std::string>, Drop> unfinished_;
};

}  // namespace holdfast::tools
