#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "kv/core/call.hpp"
#include "tools/backup/moment.hpp"

namespace holdfast::tools {

// FT.DROPINDEX with DD is logged as batches of deletions, followed by the command without DD. This
// class finds the first of these steps, because only the state before that has all documents.
class IndexDrops {
 public:
  // Takes the requests of one log in their order. Returns the entry with the first step of the
  // request, which is `entry` for all other commands.
  Moment add(const kv::Call& call, Moment entry);

 private:
  struct Drop {
    Moment first;
    std::uint64_t last_ms = 0;
  };
  std::map<std::pair<std::uint32_t, std::string>, Drop> unfinished_;  // by database and index
};

}  // namespace holdfast::tools
