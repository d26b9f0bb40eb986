#include "kv/cold/part_runs.hpp"

#include <algorithm>

#include "base/work_meter.hpp"
#include "kv/store/tiering.hpp"

namespace holdfast::kv {
namespace {

using collection::CellRange;
using collection::PlacedNode;
using NodeSpan = std::span<const PlacedNode>;

std::uint64_t weight_of_nodes(NodeSpan nodes) {
  std::uint64_t weight = 0;
  for (const PlacedNode& at : nodes) weight += at.weight;
  return weight;
}

// Whether an inner node has only stubs below it, and they are large on average.
bool is_settled(const collection::Inner& inner) {
  return inner.total.parts.weight == inner.total.weight &&
         inner.total.parts.memory <= inner.total.weight / 256;
}

// Gathers the neighbouring nodes that a RunChoice wants, and divides them into runs.
class RunFinder {
 public:
  RunFinder(const Content& value, const RunChoice& choice, absl::FunctionRef<void(PartRun)> take)
      : value_(value), choice_(choice), take_(take), within_{0, count_in(value)} {
    if (choice.kind != RunChoice::Kind::kMiddle) return;
    const collection::Node* root = cells_of(value);
    const std::uint64_t all = weight_before(root, within_.end);
    within_.begin = cells_within(root, kKeptEndWeight);
    within_.end = std::max(within_.begin, cells_within(root, all - std::min(all, kKeptEndWeight)));
  }

  CellRange within() const { return within_; }
  bool is_full() const { return weight_ >= choice_.weight_max; }
  bool enters(const collection::Inner& inner) const {
    return is_emptying() ? inner.total.parts.weight > 0 : !is_settled(inner);
  }
  // The nodes must come in their order, but may have gaps.
  void offer(const PlacedNode& at) {
    if (!wants(at)) return;
    if (!group_.empty() && group_.back().cells.end != at.cells.begin) end_group();
    // A part that can't be read must keep no other part in its file.
    const bool is_alone = is_stub(at.node) && as_part(at.node).file().is_suspect();
    if (is_alone) end_group();
    group_.push_back(at);
    weight_ += at.weight;
    if (is_alone) end_group();
  }
  void end_group() {
    if (group_.empty()) return;
    if (is_emptying()) {
      take_(PartRun(value_, group_, choice_.part_weight));
    } else if (!is_growing()) {
      take_merged(group_);
    }
    group_.clear();
  }

 private:
  bool is_emptying() const { return choice_.kind == RunChoice::Kind::kEmptied; }

  bool wants(const PlacedNode& at) const {
    if (!is_stub(at.node))
      return !is_emptying() && at.cells.begin >= within_.begin && at.cells.end <= within_.end;
    const ColdFile& file = as_part(at.node).file();
    if (is_emptying()) return file.is_being_emptied();
    return at.weight < choice_.part_weight / 2 && !file.is_suspect();
  }

  // A small group next to a kept end waits until it fills a part.
  bool is_growing() const {
    if (choice_.kind != RunChoice::Kind::kMiddle) return false;
    const collection::Node* root = cells_of(value_);
    const std::uint64_t reach = kKeptEndWeight + choice_.part_weight;
    const std::uint64_t before = weight_before(root, group_.front().cells.begin);
    const std::uint64_t weight = weight_of_nodes(group_);
    const std::uint64_t after = weight_before(root, count_in(value_)) - before - weight;
    return weight < choice_.part_weight && std::min(before, after) < reach;
  }

  // A stub is rewritten only if that at least doubles its part. So a byte is written a logarithmic
  // number of times, however short the appends are.
  void take_merged(NodeSpan nodes) {
    if (nodes.empty()) return;
    const auto stub_weight = [](const PlacedNode& at) { return is_stub(at.node) ? at.weight : 0; };
    const auto largest = std::ranges::max_element(nodes, {}, stub_weight);
    if (2 * stub_weight(*largest) <= weight_of_nodes(nodes))
      return take_(PartRun(value_, nodes, choice_.part_weight));
    take_merged({nodes.begin(), largest});
    take_merged({largest + 1, nodes.end()});
  }

  const Content& value_;
  const RunChoice& choice_;
  absl::FunctionRef<void(PartRun)> take_;
  CellRange within_;
  std::vector<PlacedNode> group_;
  std::uint64_t weight_ = 0;  // of all wanted nodes
};

}  // namespace

PartRun::PartRun(const Content& value, NodeSpan nodes, std::uint64_t part_weight)
    : value_(clone(value)),
      cells_{nodes.front().cells.begin, nodes.back().cells.end},
      weight_(weight_of_nodes(nodes)),
      part_weight_(part_weight) {
  for (const PlacedNode& at : nodes) nodes_.push_back(collection::share(at.node));
}

void PartRun::expect_reads() const {
  const DirectReads reads;
  for (const NodeRef& node : nodes_) {
    if (is_stub(*node)) as_part(*node).expect_load();
  }
}

std::optional<std::string> PartRun::encode(std::vector<std::string>& records) {
  const WorkMeter hidden;
  const DirectReads reads;
  const Content value = std::move(value_);
  const auto encode_parts = [&](const auto& whole) {
    auto run = whole.slice(cells_);
    run.cells().warm(kAllCells);
    const std::uint64_t parts = std::max<std::uint64_t>(weight_ / part_weight_, 1);
    for (CellRange cells; cells.end < run.count();) {
      const std::uint64_t end = cells_within(run.root(), weight_ * (parts_.size() + 1) / parts);
      cells = {cells.end, std::max(end, cells.end + 1)};
      auto part = run.slice(cells);
      records.emplace_back().reserve(part.piece_bytes());
      part.put_piece(0, SIZE_MAX, records.back());
      const collection::Stub::Cells described = part.cells().describe();
      parts_.push_back({summary_of(to_content(std::move(part))), described});
    }
    return true;
  };
  if (read_or([&] { return with_sequence(value, encode_parts); }, false)) return std::nullopt;
  return reads.failure();
}

void PartRun::make_stubs(std::span<const ColdPlace>& places) {
  for (const auto& [summary, cells] : parts_) {
    stubs_.push_back(PartStub::make({places.front(), summary}, cells));
    places = places.subspan(1);
  }
}

std::optional<CellRange> PartRun::find_in(const Content& value) const {
  return collection::find_nodes(cells_of(value), nodes_, cells_.begin);
}

void PartRun::put_stubs(CellRange cells, Content& value) const {
  with_sequence(value, [&](auto& sequence) { sequence.cells().exchange(cells, stubs_); });
}

std::uint64_t find_runs(const Content& value, std::uint64_t begin, const RunChoice& choice,
                        absl::FunctionRef<bool(const collection::Node&)> is_under_way,
                        absl::FunctionRef<void(PartRun)> take) {
  constexpr std::uint64_t kNodesInStepMax = 8000;
  RunFinder finder(value, choice, take);
  const CellRange within = finder.within();
  if (begin >= within.end) return 0;
  std::uint64_t next = 0, visited = 0;
  for_each_node(
      cells_of(value), {std::max(begin, within.begin), within.end}, collection::Direction::kForward,
      [&](const collection::Inner& inner) { return finder.enters(inner); },
      [&](const PlacedNode& at) {
        if (!is_under_way(at.node)) finder.offer(at);
        if (finder.is_full() || ++visited == kNodesInStepMax) next = at.cells.end;
        return next == 0;
      });
  finder.end_group();
  return next < within.end ? next : 0;
}

}  // namespace holdfast::kv
