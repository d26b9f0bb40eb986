#pragma once

#include <map>

#include "tools/import/importer.hpp"

namespace holdfast::tools::importing {

// An Importer for a store with any number of shards; its functions are those of that class. Each
// shard gets its commands in their order. With several, a transaction of the input is not atomic.
class StoreImporter : public Destination {
 public:
  // REQUIRES: the cluster has been connected, so that it knows whether it is a shard.
  StoreImporter(Environment& environment, Cluster& cluster);

  int run(const std::function<void()>& produce);
  void add(const Place& place, Args args) override;
  void flush();
  void discard_transaction() { home().discard_transaction(); }
  void report_error(const std::string& text) { home().report_error(text); }

 private:
  using Importers = std::map<ShardId, Importer>;

  Importer& home() { return importers_.at(kHomeShard); }
  Importer& owner_of(std::string_view key) {
    return importers_.at(store_->owner_of(key, database_));
  }
  int run_from(Importers::iterator first, const std::function<void()>& produce);
  void add_to_all(const Place& place, Args args);
  // For a command whose words from `head` on are groups of `width`, each of which begins with a
  // key.
  void add_by_key(const Place& place, Args args, std::size_t head, std::size_t width);

  std::optional<Store> store_;
  Importers importers_;
  std::uint32_t database_ = 0;
};

}  // namespace holdfast::tools::importing
