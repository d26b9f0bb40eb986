#include "search/vector_column.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "search/budget.hpp"

namespace holdfast::search {
namespace {

// With fewer dimensions, the bounds are so loose that they would save little.
constexpr std::uint32_t kCodedDimensionsMin = 128;
// A centre is the mean of at least this many points.
constexpr std::uint64_t kSampleMin = 64;
// A block takes as much memory and time as a whole vector, so it needs this many to be worthwhile.
constexpr std::ptrdiff_t kVectorsInBlockMin = 4;

}  // namespace

VectorColumn::VectorColumn(const VectorFormat& format) : dimensions_(format.dimensions) {
  if ((format.is_hnsw || format.is_vamana) && format.dimensions >= kCodedDimensionsMin)
    space_ = std::make_shared<const VectorSpace>(format);
}

std::uint64_t VectorColumn::set(DocumentId id, const FieldValues& values) {
  Vectors now{values.shared_vector, {}};
  if (!values.items.empty()) {
    now.copy = collection::Blob::make(values.items[0]);
    now.bytes = now.copy->view();
    own_bytes_ += now.copy->memory_bytes();
  }
  const std::string_view bytes = now.bytes;
  const Vectors old = std::exchange(vectors_.edit(id), std::move(now));
  if (old.copy) own_bytes_ -= old.copy->memory_bytes();
  if (!old.bytes.empty()) --count_;
  if (!bytes.empty()) ++count_;
  if (!space_) return 0;
  end_ = std::max(end_, id + 1);
  blocks_.edit(id / kCodesInBlock);
  return old.bytes == bytes ? bytes.size() / 8 : update_code(id);
}

std::uint64_t VectorColumn::update_code(DocumentId id) {
  std::optional<Point> point = space_->point_of((*this)[id]);
  const bool has_point = point.has_value();
  if (has_point) add_to_sample(*point);
  const DocumentId number = id / kCodesInBlock;
  const CodeBlock* present = block(number);
  if (has_point && centre_ && (present == nullptr || present->centre() != centre_.get()))
    return coding_work() + rewrite_block(number);
  if (present != nullptr) write_code(blocks_.edit(number).edit(), id, std::move(point));
  return has_point ? coding_work() : price::kLookup;
}

// Chooses a new centre whenever as many vectors were written as the column held at the last choice.
// So the centre follows the data, and yet a search meets only a few different ones.
void VectorColumn::add_to_sample(const Point& point) {
  Sample& sample = sample_.edit();
  sample.sum.resize(point.size());
  for (std::size_t i = 0; i < point.size(); ++i) sample.sum[i] += point[i];
  if (++sample.count < std::max(sample.wanted, kSampleMin)) return;
  for (Quad& x : sample.sum) x /= static_cast<float>(sample.count);
  centre_ = std::make_shared<const Point>(std::move(sample.sum));
  sample = {.sum = {}, .count = 0, .wanted = count_};
}

// Writes all codes of the block for the newest centre.
std::uint64_t VectorColumn::rewrite_block(DocumentId number) {
  const DocumentId first = number * DocumentId{kCodesInBlock};
  const auto ids = std::views::iota(first, std::min(first + DocumentId{kCodesInBlock}, end_));
  const auto count =
      std::ranges::count_if(ids, [&](DocumentId id) { return !(*this)[id].empty(); });
  const bool is_new = block(number) == nullptr;
  if (is_new && count < kVectorsInBlockMin) return 0;
  CodeBlock& fresh = blocks_.edit(number).edit() = CodeBlock(centre_);
  if (is_new) own_bytes_ += fresh.bytes();
  for (const DocumentId id : ids) write_code(fresh, id, space_->point_of((*this)[id]));
  return count * coding_work();
}

void VectorColumn::write_code(CodeBlock& block, DocumentId id, std::optional<Point> point) const {
  const std::size_t position = id % kCodesInBlock;
  if (point) {
    block.set_code(position, std::move(*point), space_->metric());
  } else if ((*this)[id].empty()) {
    block.set_absent(position);
  } else {
    block.set_uncoded(position);
  }
}

std::uint64_t VectorColumn::coding_work() const {
  return price::kLookup + 2 * dimensions_ * price::kStep;
}

}  // namespace holdfast::search
