#pragma once

#include <absl/functional/function_ref.h>

#include <boost/unordered/unordered_flat_set.hpp>
#include <cstdint>
#include <expected>
#include <map>
#include <string>

#include "kv/cold/cooling_batch.hpp"
#include "kv/store/databases.hpp"
#include "kv/store/loaded_values.hpp"

namespace holdfast::kv {

// Says which values Cooler::collect_unused() takes.
struct CoolingChoice {
  std::uint64_t weight_min = kColdBytesMin;
  // A value that was used since the last pass stays in memory until the next pass.
  bool spares_used = true;
  // If the values that a move or a restore has brought take more memory than this, only they are
  // taken. So they displace no others.
  std::uint64_t arrived_bytes_min = UINT64_MAX;
  bool only_middles = false;  // see ColdTotals::middle_weight
  // For tests: unless this is zero, it selects a quarter of the keys, which stay in memory. Another
  // quarter is cooled as a whole if possible.
  std::uint64_t sparing_seed = 0;
};

// Moves values between memory and cold files, in short steps. Nothing that it does changes the
// replicated state, so each node decides for itself.
//
// A value is cooled in three steps. A walk through the keys puts it into a batch, another thread
// writes the batch, and finish() swaps in the stub if the key still has that value. The parts of a
// list or stream take the same steps, as PartRuns.
// REQUIRES: no function is called during a request.
class Cooler {
 public:
  explicit Cooler(Databases& databases) : databases_(databases) {}

  // For tests: parts have only this weight, or a sixty-fourth of their value if that is more.
  void set_part_weight(std::uint64_t weight) { part_weight_ = weight; }

  // False if collect_unused() would find nothing, even in a second pass.
  bool has_candidates() const;
  bool has_middles() const;
  // Collects the middles of long values, and then values in memory that are not in use. This
  // function and the next one each continue a pass over the keys. They stop when the batch has
  // `bytes`, or after about a millisecond, and return true at the end of the pass.
  bool collect_unused(const CoolingChoice& choice, std::uint64_t bytes, CoolingBatch& batch);
  // Collects the values in files that are being emptied. With `warms`, it also warms the cold
  // values that the ColdRule no longer allows, and waits for the disk to do so.
  bool collect_misplaced(bool warms, std::uint64_t bytes, CoolingBatch& batch);
  // Each batch must go to one of these two.
  void finish(const CoolingBatch& written);
  void abandon(const CoolingBatch& batch);
  // Cools values until the keys take at most `memory_bytes`, or none is left. Waits for the disk.
  std::expected<void, std::string> cool_now(ColdStorage& storage, std::uint64_t memory_bytes);
  // Turns the cells of a list or stream that no key has yet into parts. Waits for the disk.
  std::expected<void, std::string> cool_now(ColdStorage& storage, Content& value) const;

 private:
  struct Cursor {
    std::uint32_t database = 0;
    std::uint32_t slot = 0;
    std::uint64_t position = 0;  // of a part of the slot
    std::size_t visited = 0;     // entries of that part
    // Unless this is zero, the last visited key goes on at this cell.
    std::uint64_t next_cell = 0;
    std::string key = {};
  };
  // The long keys take turns. Unless `next_cell` is zero, the last one goes on there.
  struct Middles {
    std::string key;
    std::uint64_t next_cell = 0;
  };
  // Returns whether the batch is full. It begins at `next_cell`, and sets that to go on later.
  using Visit = absl::FunctionRef<bool(Keyspace&, std::uint16_t slot, const EntryHandle&,
                                       std::uint64_t& next_cell)>;
  enum class Slots : std::uint8_t { kAll, kWarm, kArrived };

  std::uint64_t arrived_memory() const;
  bool should_collapse() const;
  std::uint64_t collect_runs(const Keyspace& keyspace, const Entry& entry, std::uint64_t begin,
                             RunChoice::Kind kind, std::uint64_t bytes, CoolingBatch& batch);
  void collect_middles(std::uint64_t bytes, CoolingBatch& batch);
  void finish_run(const CoolingBatch::Item& item);
  bool walk(Cursor& cursor, Slots slots, Visit visit);
  static bool walk_part(Keyspace& keyspace, Cursor& cursor, std::uint64_t& effort, Visit visit);

  Databases& databases_;
  Cursor unused_;
  Cursor arrived_;
  Cursor misplaced_;
  std::map<std::uint32_t, Middles> middles_;  // by database
  bool collapses_ = false;                    // should_collapse() at the last step
  std::uint64_t part_weight_ = collection::kPartWeight;
  boost::unordered_flat_set<const collection::Node*> under_way_;  // the nodes of the PartRuns
};

}  // namespace holdfast::kv
