#pragma once

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "kv/cold/cooler.hpp"
#include "kv/machine/inline_chunk.hpp"
#include "kv/snapshots.hpp"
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

  ~MemoryStorage() override { only->loaded_values().release_files(); }

  ColdFileRef file(std::uint64_t) override { return only; }
  std::expected<std::vector<ColdPlace>, std::string> append(
      std::span<const std::string_view> records) override {
    std::vector<ColdPlace> places;
    for (const std::string_view record : records) {
      places.emplace_back(only, static_cast<std::uint32_t>(only->records.size()),
                          static_cast<std::uint32_t>(record.size()));
      only->records.emplace_back(record);
      written_bytes += record.size();
    }
    return places;
  }

  boost::intrusive_ptr<File> only{new File};
  std::uint64_t written_bytes = 0;
};

class TieredMachine : public Machine {
 public:
  explicit TieredMachine(std::uint32_t rules = kRules) {
    raise_rules(rules);
    EXPECT_EQ(run({std::string(kConfigure), std::string(kTieringSetting), "yes"}), kOk);
  }

  void set_part_weight(std::uint64_t weight) {
    state().cooler().set_part_weight(weight);
    file().loaded_values().begin_turn({.part_weight = weight});
  }
  // Returns all values that may be cold, in a batch that is written.
  CoolingBatch write_all(std::uint64_t sparing_seed = 0) {
    const CoolingChoice all{.weight_min = 0, .spares_used = false, .sparing_seed = sparing_seed};
    CoolingBatch batch;
    while (!state().cooler().collect_unused(all, UINT64_MAX, batch)) continue;
    EXPECT_TRUE(batch.write(storage));
    return batch;
  }
  void cool(std::uint64_t sparing_seed = 0) {
    state().cooler().finish(write_all(sparing_seed));
    file().loaded_values().trim();
  }
  // Replaces the stubs of a snapshot by their values.
  Chunks backup_from(const Chunks& snapshot) {
    Chunks backup;
    for (const std::string& chunk : snapshot) {
      const InlineChunk source = InlineChunk::of(chunk).value();
      for (std::size_t part = 0; part < source.count(); ++part) {
        backup.push_back(source.make(part, storage).value());
        EXPECT_EQ(backup.back().size(), source.bytes_of(part));
      }
    }
    return backup;
  }
  MemoryStorage::File& file() const { return *storage.only; }

  MemoryStorage storage;
};

}  // namespace holdfast::kv
