#pragma once

#include <map>
#include <span>
#include <string>
#include <utility>

#include "kv/store/content.hpp"
#include "kv/store/holds.hpp"
#include "tools/backup/backup_file.hpp"

namespace holdfast::tools {

// Adds popped elements to the keys that are read from a backup; see docs/internals/pops.md. It
// needs memory for each whole set or sorted set to which an element returns.
class ReturnedPops {
 public:
  // `state` is the header of the backup whose keys are read. REQUIRES: it outlives this object.
  ReturnedPops(std::span<const kv::TakenElements> returning, const kv::StateHeader& state,
               PairVisitor visit);

  // Passes the pair on to the visitor, with the elements that return to it.
  void add(std::uint32_t database, const kv::Pair& pair);
  // Passes on the keys that have only returned elements, and returns their number.
  std::uint64_t finish();

 private:
  struct Key {
    kv::TakenElements taken;
    kv::Content value;         // the pieces that have not been passed on yet
    std::uint32_t pieces = 0;  // that have been passed on
  };

  void pass_on(Key& key, const kv::Pair& last);

  const kv::StateHeader& state_;
  PairVisitor visit_;
  std::map<std::pair<std::uint32_t, std::string>, Key> keys_;
};

}  // namespace holdfast::tools
