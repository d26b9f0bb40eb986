#pragma once

#include <deque>
#include <map>
#include <set>
#include <string>

#include "base/ids.hpp"

namespace holdfast::frontend {

// The scripts that this node's clients have sent by EVAL, which only the executing shard keeps. A
// client that knows no shards goes on with EVALSHA for any key, so the node brings the source to a
// shard that lacks it.
class ScriptSources {
 public:
  // Forgets all scripts if this number of SCRIPT FLUSH is new.
  void note_flushes(std::uint64_t flushes);
  void remember(std::string_view source, ShardId shard, std::uint64_t maxmemory);
  // Returns null if the script is unknown. REQUIRES: the hash is in lower case.
  const std::string* find(std::string_view hash) const {
    const auto script = scripts_.find(hash);
    return script == scripts_.end() ? nullptr : &script->second.source;
  }
  // Returns null if the script is unknown, or was sent to this shard before. The pointer is valid
  // until the next call.
  const std::string* take_for(std::string_view hash, ShardId shard);

 private:
  struct Script {
    std::string source;
    std::set<ShardId> shards;
  };
  using Scripts = std::map<std::string, Script, std::less<>>;  // by hash

  Scripts scripts_;
  std::deque<Scripts::iterator> by_age_;
  std::size_t bytes_ = 0;
  std::uint64_t flushes_ = 0;
};

}  // namespace holdfast::frontend
