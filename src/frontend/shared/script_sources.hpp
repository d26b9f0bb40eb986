#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>

namespace holdfast::frontend {

// Caches the scripts that this node's clients have sent by EVAL. Only the shard that executes an
// EVAL stores the script, but the client may later use EVALSHA with a key of another shard. The
// node then sends the cached source to that shard.
class ScriptSources {
 public:
  // Forgets all scripts if `flushes`, the count of SCRIPT FLUSH commands so far, has changed.
  void note_flushes(std::uint64_t flushes);
  void remember(std::string_view source, std::uint64_t maxmemory);
  // Returns null if the script is unknown. REQUIRES: the hash is in lower case.
  const std::string* find(std::string_view hash) const {
    const auto script = scripts_.find(hash);
    return script == scripts_.end() ? nullptr : &script->second;
  }

 private:
  using Scripts = std::map<std::string, std::string, std::less<>>;  // the sources, by hash

  Scripts scripts_;
  std::deque<Scripts::iterator> by_age_;
  std::size_t bytes_ = 0;
  std::uint64_t flushes_ = 0;
};

}  // namespace holdfast::frontend
