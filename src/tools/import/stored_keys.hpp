#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "tools/import/dumped_key.hpp"
#include "tools/import/filters.hpp"
#include "tools/import/target_shards.hpp"

namespace holdfast::tools::importing {

// A value that is not written in one command is built under a name with this prefix.
inline constexpr std::string_view kTemporaryPrefix = "holdfast-import-";

// Reads what the target has, at the shard of each key. All functions may throw Failure.
class StoredKeys {
 public:
  StoredKeys(Environment& environment, TargetShards& shards)
      : environment_(environment), shards_(shards) {}

  // Returns false if the database was empty at the first call for it.
  bool may_have_keys(std::uint32_t database);
  // Returns the positions of the names that exist. A key about which the user may not ask counts as
  // missing.
  std::vector<std::size_t> find(std::uint32_t database, const Words& names);
  // Passes each key to `take`, with its position in `names`. A key may be passed twice.
  using Take = std::function<void(std::size_t, const DumpedKey&)>;
  void read(std::uint32_t database, const Words& names, const Take& take);
  DumpedKey read(std::uint32_t database, const std::string& name);
  void remove(std::uint32_t database, const std::string& name);
  // Returns the temporary keys of other imports, as they were at the first call for the database.
  const Words& temporary_keys(std::uint32_t database);
  // Whether the key is the stream of a feed, which an imported stream must not replace. This sends
  // no request, so a Take may call it. REQUIRES: read() was called for the key.
  bool keeps_feed(std::uint32_t database, const std::string& name);
  // Returns the sources of the libraries of functions, or none if the user may not see them.
  Words libraries();

 private:
  void at_shard(std::size_t shard, std::uint32_t database, const std::function<void(Link&)>& work);
  // Calls `work` for each shard that owns some of the names, with these and their positions.
  using ShardWork = std::function<void(Link&, const Words&, const std::vector<std::size_t>&)>;
  void at_owners(std::uint32_t database, const Words& names, const ShardWork& work);
  std::size_t shards_with(std::uint32_t database) const {
    return database == 0 ? shards_.size() : 1;
  }

  Environment& environment_;
  TargetShards& shards_;
  std::map<std::uint32_t, bool> has_keys_;
  std::map<std::uint32_t, Words> temporary_keys_;
  std::deque<LiveFeeds> feeds_;  // by shard
};

}  // namespace holdfast::tools::importing
