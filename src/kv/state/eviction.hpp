#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "kv/store/databases.hpp"
#include "kv/store/feeds.hpp"

namespace holdfast::kv {

// The part of the state machine that deals with caches. Only apply() changes the replicated state.
// The other functions serve the leader's choice of victims; see kv/store/cache_index.hpp. Each call
// takes about a millisecond at most.
class Eviction {
 public:
  static constexpr std::size_t kVictimsMax = 500;  // in one batch

  // The arguments must outlive this object.
  Eviction(Databases& databases, const Feeds& feeds) : databases_(databases), feeds_(feeds) {}

  const CacheSettings& settings() const { return databases_.cache_settings(); }
  std::span<const Cache> caches() const { return databases_.caches(); }
  // Whether an import has suspended eviction, along with expiry. The import's source may still send
  // changes for any key, so all keys must stay.
  bool is_suspended() const { return databases_[0].holds_expiry(); }
  // The number of keys that this object has evicted. It is not part of the replicated state.
  std::uint64_t evicted() const { return evicted_; }

  // Deletes the batch's keys, except those that have changed since they were chosen or are no
  // longer in a cache. Returns the work done.
  std::uint64_t apply(const Evict& batch);

  // After a cache is declared or a snapshot is loaded, the existing keys are not yet in the
  // CacheIndex. Each call of index_more() adds some of them. `work` is the work of recent requests:
  // the higher it is, the more keys are added, so that indexing keeps up with the writes.
  bool is_indexing() const { return databases_.is_indexing_caches(); }
  void index_more(std::uint64_t work = 0);

  struct Victims {
    std::string encoded = {};  // the chosen keys, in the format of Evict::victims
    std::uint64_t bytes = 0;   // bytes that evicting them frees in the cache
  };
  // Chooses keys to evict from a cache to free `bytes`, or as much as one batch can. With
  // `skips_chosen`, keys chosen by earlier calls are left out, unless they were used since.
  Victims choose(std::size_t cache, std::uint64_t bytes, bool skips_chosen);

  // The reads of this node's clients since the last call, encoded for add_reads() at other nodes.
  std::string take_reads();
  void add_reads(std::string_view reads);

 private:
  bool may_evict(std::uint32_t database, const Entry& entry, bool needs_declaration) const;

  Databases& databases_;
  const Feeds& feeds_;
  std::uint64_t evicted_ = 0;
};

}  // namespace holdfast::kv
