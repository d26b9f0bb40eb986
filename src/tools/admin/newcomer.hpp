#pragma once

#include <optional>

#include "tools/admin/sharded_store.hpp"
#include "tools/admin/shards.hpp"

namespace holdfast::tools {

// Returns the SHARD MEET command that introduces `shard` to another shard. Throws if a node of
// `shard` has no known shard port.
Words meeting_with(const ListedShard& shard);

// The cluster that is about to become a shard. While it joins, its ACL users are replaced by the
// store's, so this class uses whichever works: the store's login or OtherLogin.
class Newcomer {
 public:
  Newcomer(Environment& environment, const ShardedStore& shards, const Endpoints& endpoints,
           const OtherLogin& login);

  // The next three describe the cluster as it was when this object was constructed. If the cluster
  // was removed from a store, shard() has only the shard's number and the cluster id.
  const client::ShardMap& map() const { return map_; }
  const ListedShard& shard() const { return shard_; }
  bool was_removed() const { return map_.find(shard_.id) == nullptr; }

  Cluster& cluster() { return *cluster_; }
  client::ShardMap look();
  resp::Value demand(const Words& words);

  // Throws if this cluster already belongs to a store with another home shard than `home`. Also
  // throws if this cluster was replaced with `holdfast shard replace`.
  void check_loyalty(const ListedShard& home) const;
  // Waits until a node of shard `other` has answered this cluster, which shows that the cluster
  // secret and the network work.
  void await_answer_of(ShardId other);

 private:
  void with_login(const std::function<void()>& work);

  Environment& environment_;
  const ShardedStore& shards_;
  std::optional<Cluster> cluster_;
  std::optional<client::Access> other_access_;
  client::ShardMap map_;
  ListedShard shard_;
};

}  // namespace holdfast::tools
