#pragma once

#include <deque>

#include "tools/import/importer.hpp"
#include "tools/import/target_shards.hpp"

namespace holdfast::tools::importing {

// Runs an Importer for each shard, and has the same interface. Each shard gets its commands in
// input order. With several shards, a transaction of the input is not atomic.
class StoreImporter : public Destination {
 public:
  StoreImporter(Environment& environment, Cluster& cluster);

  TargetShards& shards() { return shards_; }
  bool has_several_shards() const { return shards_.size() > 1; }
  int run(const std::function<void()>& produce);
  void add(const Place& place, Args args) override;
  void flush();
  void discard_transaction();
  void report_error(const std::string& text) { home().report_error(text); }
  std::vector<DeclinedKey> take_declined();
  std::uint64_t failed_parts() const;

 private:
  using Importers = std::deque<Importer>;

  Importer& home() { return importers_.front(); }
  int run_from(Importers::iterator first, const std::function<void()>& produce);
  void end_transaction();
  void distribute(const Place& place, Args args);

  TargetShards shards_;
  Importers importers_;
  std::uint32_t database_ = 0;
  std::vector<std::pair<Place, Words>> transaction_;  // the open transaction, from its MULTI on
};

}  // namespace holdfast::tools::importing
