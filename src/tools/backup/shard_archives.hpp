#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "tools/backup/archive_health.hpp"
#include "tools/backup/backup.hpp"

namespace holdfast::tools {

// A list of addresses that one task sets and another one reads.
class SharedAddresses {
 public:
  void set(std::vector<Address> addresses) {
    const std::lock_guard lock(mutex_);
    addresses_ = std::move(addresses);
  }
  std::vector<Address> get() const {
    const std::lock_guard lock(mutex_);
    return addresses_;
  }

 private:
  mutable std::mutex mutex_;
  std::vector<Address> addresses_;
};

// State shared between ShardArchivers and the task that archives one shard's log.
struct ShardDuty {
  ShardId shard;
  std::uint64_t generation = 0;  // rises when the shard is rolled back to older data
  bool from_birth = false;       // archive the shard's log from entry 1, if possible
  // Whether any shard of the store still answers. This matters if the task finds a different
  // cluster at its shard's addresses. If the store answers, the task waits for `holdfast shard
  // replace`. If not, the task fails.
  std::atomic<bool> store_answers = true;
  std::atomic<bool> is_dismissed = false;  // the task stops without fetching final entries
  std::atomic<bool> is_stopping = false;
  SharedAddresses in_map;  // the client addresses of the shard in the last shard map
};

// Archives each shard's log in its own task, as shards are added, removed and replaced.
class ShardArchivers {
 public:
  // Archives one shard's log until the task is told to stop.
  using Keep = std::function<void(Environment&, Cluster&, const ArchiveOptions&, ShardDuty&)>;

  // `known` has the addresses in `endpoints`, and any that were discovered since. REQUIRES: the
  // archive exists.
  ShardArchivers(Environment& environment, const Endpoints& endpoints, client::Group known,
                 ArchiveOptions options, StoreHealth& health, Keep keep);

  // Runs until it is interrupted. Throws what a task or `reporter` has thrown, but no ArchiveLost
  // after the interruption.
  void run(HealthReporter& reporter);

 private:
  struct Running {
    std::uint64_t cluster = 0;
    ShardDuty duty;
    std::optional<Cluster> contact;  // used to query the shard map
    std::optional<Instant> failed_at;
    std::string loss;  // the text of the ArchiveLost with which the task has ended
    std::unique_ptr<Task> task;
  };

  void look_at_store();
  void look_at_endpoints();
  std::uint64_t expected_at(const Address& address);
  std::optional<client::ShardMap> ask(Cluster& contact);
  bool is_of_archive(const client::ShardMap& map) const;
  bool is_followed(const client::ShardMap::Shard& shard) const;
  void follow(Cluster& contact, const client::ShardMap& map);
  void pass_on_addresses(const client::ShardMap& map);
  void start(const client::ShardMap::Shard& shard, client::Group group, bool is_new_archive);
  std::string choose_folder(const client::ShardMap::Shard& shard, ShardDuty& duty);
  void check_tasks();
  void check_first_head();

  Environment& environment_;
  const Endpoints& endpoints_;
  client::Group known_;
  // If a cluster answers but returns no shard map, its id is kept here (only the first such id).
  // Later attempts expect this id, so that the password is not sent to an unrelated cluster.
  std::uint64_t first_met_ = 0;
  ArchiveOptions options_;
  StoreHealth& health_;
  Keep keep_;
  storage::Disk& disk_;
  std::unique_ptr<storage::Lock> lock_;  // null if the archive is in an S3 bucket
  Instant begun_at_;
  Instant answered_at_;
  Instant first_head_due_ = Instant::max();  // see check_first_head()
  std::string trouble_;                      // why the last ask() failed
  std::map<ShardId, Running> running_;
};

}  // namespace holdfast::tools
