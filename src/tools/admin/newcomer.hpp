#pragma once

#include <optional>

#include "tools/admin/sharded_store.hpp"
#include "tools/admin/shards.hpp"

namespace holdfast::tools {

// The command that introduces this shard to another one. Throws if a node lacks its shard port.
Words meeting_with(const ListedShard& shard);

// The cluster that is about to become a shard. While it joins, its ACL users are replaced by the
// store's, so this class uses whichever works: the store's login or OtherLogin.
class Newcomer {
 public:
  Newcomer(Environment& environment, const ShardedStore& shards, const Endpoints& endpoints,
           const OtherLogin& login);

  // These three describe the cluster as it was at construction. For a removed shard, shard() has
  // only the ids.
  const client::ShardMap& map() const { return map_; }
  const ListedShard& shard() const { return shard_; }
  bool was_removed() const { return map_.find(shard_.id) == nullptr; }

  Cluster& cluster() { return *cluster_; }
  client::ShardMap look();
  resp::Value demand(const Words& words);

  // Throws if the cluster follows another shard 1, or the store has replaced it.
  void check_loyalty(const ListedShard& home) const;
  // Throws if this cluster and the store's have nodes that would refuse each other as shards.
  void check_versions(Cluster& store);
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
