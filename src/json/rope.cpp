#include "json/rope.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <memory>
#include <new>

#include "base/checksum.hpp"
#include "collection/block_size.hpp"
#include "json/scanner.hpp"

namespace holdfast::json {
namespace {

constexpr auto kDigestPowers = [] {
  std::array<std::uint64_t, Block::kLeafBytesMax + 1> powers{1};
  for (std::size_t i = 1; i < powers.size(); ++i) powers[i] = powers[i - 1] * kMixing;
  return powers;
}();

std::uint64_t polynomial_of(std::string_view text) {
  const char* const bytes = text.begin();
  const std::uint64_t* const powers = kDigestPowers.data();
  const std::size_t size = text.size();
  std::uint64_t sum = 0;
#pragma GCC unroll 8
  for (std::size_t i = 0; i < size; ++i) sum += powers[i] * static_cast<unsigned char>(bytes[i]);
  return sum;
}

FilterProbe probe_for(std::uint64_t hash) {
  constexpr std::uint64_t kOne = 1;
  return {hash >> 32, kOne << (hash & 63) | kOne << (hash >> 6 & 63) | kOne << (hash >> 12 & 63) |
                          kOne << (hash >> 18 & 63)};
}

// Scans the text of a leaf to compute its Nesting and the checksums of its member names.
class LeafSurvey {
 public:
  LeafSurvey(std::string_view text, Scanner& scanner) : text_(text) {
    for (std::size_t at = 0; at < text.size(); at += Scanner::kWindowBytes)
      add_window(at, scanner.read(text.substr(at)));
  }

  const Nesting& nesting() const { return nesting_; }
  std::span<const std::uint64_t> labels() const { return {labels_.data(), label_count_}; }
  bool may_end_in_label() const { return item_ != 0; }

 private:
  void add_window(std::size_t begin, const Scanner::Marks& marks) {
    if (marks.brackets == 0 && marks.colons == 0 && marks.commas != 0 && is_lowest()) {
      nesting_.commas += static_cast<std::uint32_t>(std::popcount(marks.commas));
      item_ = begin + static_cast<std::size_t>(std::bit_width(marks.commas));
      return;
    }
    const std::uint64_t all = marks.brackets | marks.commas | marks.colons;
    std::uint64_t ahead = UINT64_MAX;
    while (const std::uint64_t next = ahead & (is_lowest() ? all : marks.brackets)) {
      add_mark(begin + static_cast<std::size_t>(std::countr_zero(next)));
      ahead = ~(next ^ (next - 1));
    }
  }

  void add_mark(std::size_t at) {
    const char mark = text_[at];
    if (mark == ',') {
      ++nesting_.commas;
    } else if (mark == ':') {
      if (item_ != 0) labels_[label_count_++] = checksum(text_.substr(item_, at + 1 - item_));
    } else if (opens(mark)) {
      ++nesting_.change;
    } else if (--nesting_.change < nesting_.lowest) {
      nesting_.lowest = nesting_.change;
      nesting_.commas = 0;
      label_count_ = 0;
    }
    item_ = mark == ',' ? at + 1 : 0;
  }

  bool is_lowest() const { return nesting_.change == nesting_.lowest; }

  std::string_view text_;
  Nesting nesting_;
  // The offset at which a member name may begin, just after a comma. Zero if the last punctuation
  // seen was not a comma.
  std::size_t item_ = 0;
  std::size_t label_count_ = 0;
  std::array<std::uint64_t, Block::kLeafBytesMax / 2> labels_;
};

Nesting joined(const Nesting& left, const Nesting& right) {
  const std::int32_t right_lowest = left.change + right.lowest;
  const std::int32_t lowest = std::min(left.lowest, right_lowest);
  return {left.change + right.change, lowest,
          (left.lowest == lowest ? left.commas : 0) + (right_lowest == lowest ? right.commas : 0)};
}

Block* allocate_block(std::size_t words, std::size_t further_bytes) {
  static_assert(sizeof(BlockRef) == sizeof(std::uint64_t));
  const std::size_t size = sizeof(Block) + words * sizeof(std::uint64_t) + further_bytes;
  auto* block = new (::operator new(size)) Block();
  block->words = static_cast<std::uint8_t>(words);
  block->memory = static_cast<std::uint32_t>(collection::allocated_for(size));
  return block;
}

}  // namespace

FilterProbes probes_for(std::uint64_t label_checksum) {
  return {probe_for(label_checksum), probe_for(std::rotl(label_checksum * kMixing, 32))};
}

BlockRef Block::make_leaf(std::string_view part, Lexing lexing) {
  Scanner scanner(lexing);
  const LeafSurvey survey(part, scanner);
  Block* leaf =
      allocate_block((survey.labels().size() + kLabelsInWord - 1) / kLabelsInWord, part.size());
  auto* filter = reinterpret_cast<std::uint64_t*>(leaf + 1);
  std::fill_n(filter, leaf->words, 0);
  for (const std::uint64_t label : survey.labels()) {
    for (const FilterProbe& probe : probes_for(label))
      filter[probe.word_among(leaf->words)] |= probe.bits;
  }
  part.copy(reinterpret_cast<char*>(filter + leaf->words), part.size());
  leaf->may_end_in_label = survey.may_end_in_label();
  leaf->before = lexing;
  leaf->after = scanner.lexing();
  leaf->bytes = static_cast<std::uint32_t>(part.size());
  leaf->nesting = survey.nesting();
  leaf->escape_bytes = scanner.escape_bytes();
  leaf->digest = polynomial_of(part);
  leaf->factor = kDigestPowers[part.size()];
  return BlockRef(leaf);
}

void Block::append_labels(std::vector<std::uint64_t>& checksums) const {
  Scanner scanner(before);
  const LeafSurvey survey(text(), scanner);
  checksums.insert(checksums.end(), survey.labels().begin(), survey.labels().end());
}

BlockRef Block::make_parent(std::span<BlockRef> taken, collection::Ref<NameFilter> names) {
  Block* parent = allocate_block(taken.size(), sizeof(names));
  if (names) parent->memory += names->memory();
  std::construct_at(const_cast<collection::Ref<NameFilter>*>(&parent->names()), std::move(names));
  parent->level = (taken.front()->level + 1U) & 0x7f;
  parent->before = taken.front()->before;
  parent->after = taken.back()->after;
  for (const BlockRef& child : taken) {
    const std::int32_t lowest = parent->nesting.change + child->nesting.lowest;
    if (lowest < parent->nesting.lowest) parent->may_end_in_label = false;
    if (lowest <= parent->nesting.lowest && child->may_end_in_label)
      parent->may_end_in_label = true;
    parent->bytes += child->bytes;
    parent->nesting = joined(parent->nesting, child->nesting);
    parent->escape_bytes += child->escape_bytes;
    parent->memory += child->memory;
    parent->digest += parent->factor * child->digest;
    parent->factor *= child->factor;
  }
  std::uninitialized_move(taken.begin(), taken.end(), parent->children().data());
  return BlockRef(parent);
}

void Block::destroy(Block* block) {
  std::ranges::destroy(block->children());
  if (!block->is_leaf()) std::destroy_at(&block->names());
  block->~Block();
  ::operator delete(block);
}

Place::Place(const Block* root, std::uint32_t offset) : root_(root) {
  if (root == nullptr) return;
  offset_ = std::min(offset, root->bytes);
  if (offset_ == root->bytes) return;
  const Block* block = root;
  while (!block->is_leaf()) {
    const BlockRef* child = block->children().data();
    for (; offset >= (*child)->bytes; ++child) offset -= (*child)->bytes;
    block = child->get();
  }
  bytes_ = block->text().begin() + offset;
  left_ = block->bytes - offset;
}

void append_range(const Block* root, Range range, std::string& out) {
  if (range.empty()) return;
  if (root->is_leaf()) out += root->text().substr(range.begin, range.size());
  for (const BlockRef& child : root->children()) {
    const Range part{std::min(range.begin, child->bytes), std::min(range.end, child->bytes)};
    append_range(child.get(), part, out);
    range = {range.begin - part.begin, range.end - part.end};
    if (range.empty()) break;
  }
}

Prefix read_prefix(const Block& block, std::uint32_t bytes) {
  std::uint32_t escape_bytes = 0;
  for (const BlockRef& child : block.children()) {
    if (bytes <= child->bytes) {
      const Prefix inner = read_prefix(*child, bytes);
      return {inner.lexing, escape_bytes + inner.escape_bytes};
    }
    bytes -= child->bytes;
    escape_bytes += child->escape_bytes;
  }
  Scanner scanner(block.before);
  for (std::size_t at = 0; at < bytes; at += Scanner::kWindowBytes)
    scanner.read(block.text().substr(at, bytes - at));
  return {scanner.lexing(), scanner.escape_bytes()};
}

}  // namespace holdfast::json
