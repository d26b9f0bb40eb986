#pragma once

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "kv/store/databases.hpp"
#include "kv/store/loaded_values.hpp"

namespace holdfast::kv {

// Names a value, or the cells of a part, in a way that holds at other replicas.
struct WantedRecord {
  // Parts differ between replicas, and a peer may have applied more or fewer entries. So it
  // searches for the cells near this distance from the front, and near that from the back.
  struct Distances {
    std::uint64_t before = 0;
    std::uint64_t after = 0;

    bool operator==(const Distances&) const = default;
  };

  std::string key;
  ValueSummary summary;
  std::optional<Distances> part = {};

  bool operator==(const WantedRecord&) const = default;
};

// Finds and replaces the values and parts that a node can't read. All functions search all
// databases. REQUIRES: none is called during a request.
class Repairs {
 public:
  explicit Repairs(Databases& databases) : databases_(databases) {}

  // At the node with the damage. describe() returns nullopt unless the key still has the value or
  // the part in a suspect file, and remembers in `damaged` where it has found the part.
  std::optional<WantedRecord> describe(DamagedValue& damaged) const;
  // Puts the value or the part into memory. Returns false if the record holds something else.
  bool repair(const DamagedValue& damaged, std::string_view record);

  // At a peer. The first function visits the records that the second one may need to load. That
  // returns nullopt if this node does not have the wanted cells, or can't read them.
  void for_each_source(const WantedRecord& wanted,
                       absl::FunctionRef<void(const ColdValue&)> visit) const;
  std::optional<std::string> find_record(const WantedRecord& wanted) const;

 private:
  Databases& databases_;
};

// Returns the cells of a damaged part in this entry, if it has that part. `entry` may be null.
std::optional<collection::CellRange> find_part(const Entry* entry, const DamagedValue& damaged);

}  // namespace holdfast::kv
