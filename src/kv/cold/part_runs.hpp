#pragma once

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "kv/store/part_stub.hpp"

namespace holdfast::kv {

// Neighbouring leaves and stubs of a list or stream, on their way into new parts. The value may
// change meanwhile. A node with several owners never does, so the cells are the same for as long as
// the value has these nodes.
class PartRun {
 public:
  // The parts will weigh about `part_weight` each.
  PartRun(const Content& value, std::span<const collection::PlacedNode> nodes,
          std::uint64_t part_weight);

  std::uint64_t weight() const { return weight_; }
  std::span<const NodeRef> nodes() const { return nodes_; }
  std::uint64_t first_index() const { return cells_.begin; }  // when the run was made

  // Any thread may call these three functions, in this order. encode() appends the records of the
  // new parts. It returns the reason if it can't read an old part.
  void expect_reads() const;
  std::optional<std::string> encode(std::vector<std::string>& records);
  // Takes the places of its records from the front of `places`.
  void make_stubs(std::span<const ColdPlace>& places);

  // Returns the cells of the nodes in this value, unless it no longer has all of them.
  std::optional<collection::CellRange> find_in(const Content& value) const;
  // REQUIRES: `cells` is the result of find_in(value).
  void put_stubs(collection::CellRange cells, Content& value) const;

 private:
  struct NewPart {
    ValueSummary summary;
    collection::Stub::Cells cells;
  };

  Content value_;  // a copy of the whole value, until it is encoded
  collection::CellRange cells_;
  std::uint64_t weight_ = 0;
  std::uint64_t part_weight_;
  std::vector<NodeRef> nodes_;
  std::vector<NewPart> parts_;
  std::vector<NodeRef> stubs_;
};

// Says which nodes find_runs() takes.
struct RunChoice {
  enum class Kind : std::uint8_t {
    kAll,      // all leaves, and small stubs that are worth merging
    kMiddle,   // the same, but not within kKeptEndWeight of the value's ends
    kEmptied,  // the stubs in files that are being emptied
  };
  Kind kind = Kind::kAll;
  std::uint64_t part_weight = collection::kPartWeight;
  std::uint64_t weight_max = UINT64_MAX;  // the search ends when the runs have this much
};

// Finds runs in a list or stream from the cell `begin` on, for about a millisecond at most. Returns
// the index at which to go on, or zero at the end. It skips the nodes that are under way.
std::uint64_t find_runs(const Content& value, std::uint64_t begin, const RunChoice& choice,
                        absl::FunctionRef<bool(const collection::Node&)> is_under_way,
                        absl::FunctionRef<void(PartRun)> take);

}  // namespace holdfast::kv
