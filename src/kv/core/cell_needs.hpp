#pragma once

#include <algorithm>
#include <boost/container/small_vector.hpp>
#include <cstddef>
#include <cstdint>

#include "collection/tree.hpp"
#include "kv/core/batch.hpp"

namespace holdfast::collection {
class List;
class Stream;
}  // namespace holdfast::collection

namespace holdfast::kv {

// Collects the cells of a list or stream that a command will need, so that their parts can be read
// before it runs; see Command::needs_cells. A range may have too many cells, or too few. But a
// write that names none must load no part after its first change.
struct CellNeeds {
  // A command that names this many ranges counts as unbounded, and need not name the rest.
  static constexpr std::uint64_t kRangesMax = 1000;
  // A consumer, such as a pop or a group, will need the cells after its range next.
  enum class Reader : bool { kAny, kConsumer };
  struct Range {
    collection::CellRange cells;
    collection::Direction direction = collection::Direction::kForward;
    Reader reader = Reader::kAny;
  };

  // Adds up to `cells` cells from the index `begin` on, or up to `cells` before the index `end`.
  void add_forward(std::uint64_t begin, std::uint64_t cells, Reader reader = Reader::kAny) {
    begin = std::min(begin, count);
    ranges.push_back({{begin, begin + std::min(cells, count - begin)}, {}, reader});
  }
  void add_backward(std::uint64_t end, std::uint64_t cells, Reader reader = Reader::kAny) {
    ranges.push_back({{end - std::min(cells, end), end}, collection::Direction::kBackward, reader});
  }

  Args args;
  std::size_t at = 0;  // the position of the key in `args`
  std::uint32_t rules = 0;
  // One of these is the key's value, and the other is null.
  const collection::List* list = nullptr;
  const collection::Stream* stream = nullptr;
  std::uint64_t count = 0;  // of its cells

  boost::container::small_vector<Range, 2> ranges = {};
  // The command may pass any number of further cells. This must be equal on all replicas.
  bool is_unbounded = false;
};

inline void needs_no_cells(CellNeeds& /*needs*/) {}

}  // namespace holdfast::kv
