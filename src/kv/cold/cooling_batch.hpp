#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <vector>

#include "kv/cold/cold_storage.hpp"
#include "kv/cold/part_runs.hpp"

namespace holdfast::kv {

// Values and parts of values on their way to a cold file.
struct CoolingBatch {
  struct Item {
    std::uint32_t database = 0;
    std::string key;
    std::uint64_t revision = 0;
    // Before write(), `value.place` is set only if the value is cold already. Its record is then
    // copied from that place.
    ColdValue value;
    std::string record = {};
    std::optional<Content> with_parts = {};        // a value whose record write() must make
    std::optional<PartRun> run = {};               // if this is set, `value` and `revision` are not
    std::optional<std::string> read_failure = {};  // why an old record could not be read
  };

  // Writes the records, and gives the items their new places. Any thread may call it.
  std::expected<void, std::string> write(ColdStorage& storage);

  std::vector<Item> items;
  std::uint64_t bytes = 0;
};

}  // namespace holdfast::kv
