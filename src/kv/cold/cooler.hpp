#pragma once

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <vector>

#include "kv/cold/cold_storage.hpp"
#include "kv/store/databases.hpp"
#include "kv/store/loaded_values.hpp"

namespace holdfast::kv {

// Values on their way to a cold file.
struct CoolingBatch {
  struct Item {
    std::uint32_t database = 0;
    std::string key;
    std::uint64_t revision = 0;
    // Before write(), `value.place` is set only if the value is cold already. Its record is then
    // copied from that place.
    ColdValue value;
    std::string record = {};
    std::optional<std::string> read_failure = {};  // why the old record could not be read
  };

  // Writes the records, and gives the items their new places. Any thread may call it.
  std::expected<void, std::string> write(ColdStorage& storage);

  std::vector<Item> items;
  std::uint64_t bytes = 0;
};

// Says which values Cooler::collect_unused() takes.
struct CoolingChoice {
  std::uint64_t weight_min = kColdBytesMin;
  // A value that was used since the last pass stays in memory until the next pass.
  bool spares_used = true;
  // If the values that a move or a restore has brought take more memory than this, only they are
  // taken. So they displace no others.
  std::uint64_t arrived_bytes_min = UINT64_MAX;
  // For tests: unless this is zero, it selects a quarter of the keys, which stay in memory.
  std::uint64_t sparing_seed = 0;
};

// Moves values between memory and cold files, in short steps. Nothing that it does changes the
// replicated state, so each node decides for itself.
//
// A value is cooled in three steps. A walk through the keys puts it into a batch, another thread
// writes the batch, and finish() swaps in the stub if the key still has that value.
// REQUIRES: no function is called during a request.
class Cooler {
 public:
  explicit Cooler(Databases& databases) : databases_(databases) {}

  // False if collect_unused() would find nothing, even in a second pass.
  bool has_candidates() const;
  // Collects values in memory that are not in use. This function and the next one each continue a
  // pass over the keys. They stop when the batch has `bytes`, or after about a millisecond, and
  // return true at the end of the pass.
  bool collect_unused(const CoolingChoice& choice, std::uint64_t bytes, CoolingBatch& batch);
  // Collects the values in files that are being emptied. With `warms`, it also warms the cold
  // values that the ColdRule no longer allows, and waits for the disk to do so.
  bool collect_misplaced(bool warms, std::uint64_t bytes, CoolingBatch& batch);
  void finish(const CoolingBatch& written);
  // Cools values until the keys take at most `memory_bytes`, or none is left. Waits for the disk.
  std::expected<void, std::string> cool_now(ColdStorage& storage, std::uint64_t memory_bytes);

  // The next three functions serve the repair of a damaged value. They identify the value by its
  // key and summary, and search all databases. is_in_doubt() says whether the value is still in a
  // suspect file.
  bool is_in_doubt(std::string_view key, const ValueSummary& summary) const;
  // Returns nullopt if this node does not have the value, or can't read it.
  std::optional<std::string> find_record(std::string_view key, const ValueSummary& summary) const;
  // Puts the value into memory. Returns false if the record holds another value.
  bool repair(std::string_view key, const ValueSummary& summary, std::string_view record);

 private:
  struct Cursor {
    std::uint32_t database = 0;
    std::uint32_t slot = 0;
    std::uint64_t position = 0;  // of a part of the slot
    std::size_t visited = 0;     // entries of that part
  };
  // Returns whether the batch is full.
  using Visit = absl::FunctionRef<bool(Keyspace&, std::uint16_t slot, const EntryHandle&)>;
  enum class Slots : std::uint8_t { kAll, kWarm, kArrived };

  std::uint64_t arrived_memory() const;
  bool walk(Cursor& cursor, Slots slots, Visit visit);
  static bool walk_part(Keyspace& keyspace, Cursor& cursor, std::uint64_t& effort, Visit visit);

  Databases& databases_;
  Cursor unused_;
  Cursor arrived_;
  Cursor misplaced_;
};

}  // namespace holdfast::kv
