#pragma once

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "kv/cold/cooler.hpp"
#include "kv/steps.hpp"

namespace holdfast::kv {

// One cold file in memory, whose reads can be made to fail.
class MemoryStorage final : public ColdStorage {
 public:
  struct File final : ColdFile {
    File() : ColdFile(1, std::make_shared<LoadedValues>()) {}
    std::expected<std::string, std::string> read(std::uint32_t offset, std::uint32_t) override {
      if (++reads != failing_read) return records.at(offset);
      suspect();
      return std::unexpected("the read has failed");
    }

    std::vector<std::string> records;
    std::uint64_t reads = 0;
    std::uint64_t failing_read = 0;
  };

  ColdFileRef file(std::uint64_t) override { return only; }
  std::expected<std::vector<ColdPlace>, std::string> append(
      std::span<const std::string_view> records) override {
    std::vector<ColdPlace> places;
    for (const std::string_view record : records) {
      places.emplace_back(only, static_cast<std::uint32_t>(only->records.size()),
                          static_cast<std::uint32_t>(record.size()));
      only->records.emplace_back(record);
    }
    return places;
  }

  boost::intrusive_ptr<File> only{new File};
};

class TieredMachine : public Machine {
 public:
  explicit TieredMachine(std::uint32_t rules = kRules) {
    raise_rules(rules);
    EXPECT_EQ(run({std::string(kConfigure), std::string(kTieringSetting), "yes"}), kOk);
  }

  // Returns all values that may be cold, in a batch that is written.
  CoolingBatch write_all() {
    const CoolingChoice all{.weight_min = 0, .spares_used = false};
    CoolingBatch batch;
    while (!state().cooler().collect_unused(all, UINT64_MAX, batch)) continue;
    EXPECT_TRUE(batch.write(storage));
    return batch;
  }
  void cool() {
    state().cooler().finish(write_all());
    file().loaded_values().trim();
  }
  MemoryStorage::File& file() const { return *storage.only; }

  MemoryStorage storage;
};

}  // namespace holdfast::kv
