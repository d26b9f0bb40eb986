#pragma once

#include <absl/functional/function_ref.h>

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "collection/tree_walk.hpp"
#include "kv/store/cold_value.hpp"

// Lists and streams go to the disk in parts. The record of a part is that of a short list, or of a
// short stream. So the record of a whole cold value can serve as a part, too.

namespace holdfast::kv {

using NodeRef = collection::Ref<collection::Node>;

constexpr bool may_have_parts(Type type) {
  return type == Type::kList || type == Type::kStream;
}

// Calls use() with the List or Stream. REQUIRES: the content is one of these.
template <class AnyContent, class Use>
decltype(auto) with_sequence(AnyContent& content, const Use& use) {
  auto* list = find_in<collection::List>(content);
  return list != nullptr ? use(*list) : use(*find_in<collection::Stream>(content));
}

// Returns the root of a list's or stream's cells, and null for other types.
inline const collection::Node* cells_of(const Content& content) {
  if (const auto* list = find_in<collection::List>(content)) return list->root();
  const auto* stream = find_in<collection::Stream>(content);
  return stream == nullptr ? nullptr : stream->root();
}

// The stub for cells in a record of a cold file. Only these cells count as live in that file.
class PartStub final : public collection::Stub {
 public:
  static NodeRef make(const ColdValue& record, const Cells& cells);
  PartStub(const PartStub&) = delete;
  PartStub& operator=(const PartStub&) = delete;
  ~PartStub() override;

  NodeRef load() const override;  // throws UnreadableValue
  void expect_load() const override;
  NodeRef with(const Cells& other) const override { return make(record_, other); }

  const ColdValue& record() const { return record_; }
  ColdFile& file() const { return *record_.place.file(); }
  bool has_whole_record() const { return cells.count == record_.summary.count; }
  // The digest, weight and count of the stub's own cells.
  ValueSummary summary() const;

 private:
  PartStub(const ColdValue& record, const Cells& own);
  std::uint64_t unused_bytes() const;

  ColdValue record_;
};
static_assert(sizeof(PartStub) <= collection::Stub::kBytes);

inline const PartStub& as_part(const collection::Node& node) {
  return static_cast<const PartStub&>(node);
}

// Visits the stubs with cells in `range`, until `visit` returns false.
void for_each_part(const collection::Node* root, collection::CellRange range,
                   absl::FunctionRef<bool(const PartStub&, collection::CellRange cells)> visit,
                   collection::Direction direction = collection::Direction::kForward);
inline constexpr collection::CellRange kAllCells{0, UINT64_MAX / 2};

// Returns the value of a whole record as a list or stream whose cells are one part. `copy` is the
// loaded value, which a list does not need.
Content as_one_part(const ColdValue& record, const Content* copy);

// While such an object exists on a thread, its stubs read their parts from the disk, and not from
// the LoadedValues, which belong to the thread that executes commands.
class DirectReads {
 public:
  DirectReads() : outer_(std::exchange(current_, this)) {}
  ~DirectReads() { current_ = outer_; }
  DirectReads(const DirectReads&) = delete;
  DirectReads& operator=(const DirectReads&) = delete;

  // Says why UnreadableValue was thrown.
  const std::string& failure() const { return failure_; }

 private:
  friend class PartStub;
  struct Part {
    ColdPlace place;
    NodeRef cells;
  };

  NodeRef load(const ColdValue& record);

  static inline thread_local constinit DirectReads* current_ = nullptr;
  DirectReads* outer_;
  std::array<Part, 2> last_;  // the newer one comes first
  std::string failure_;
};

}  // namespace holdfast::kv
