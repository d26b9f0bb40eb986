#include "collection/bit_pages.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <memory>
#include <new>
#include <utility>

#include "base/checksum.hpp"
#include "collection/block_size.hpp"
#include "collection/compaction.hpp"

namespace holdfast::collection {
namespace {

constexpr unsigned kBranchBits = 5;
constexpr std::size_t kBranchSize = 1U << kBranchBits;
constexpr std::array<std::uint64_t, BitPages::kPageWords> kZeroPage{};

// Returns one word's contribution to the digest, which is the sum over all words. A zero word
// contributes zero, so allocating a page does not change the digest.
std::uint64_t digest_of_word(std::uint64_t index, std::uint64_t word) {
  word = (word ^ word >> 32) * kMixing;
  word = (word ^ word >> 29) * (2 * index + 1);
  return (word ^ word >> 32) * kMixing;
}

// Returns the size of an overlay that lists this many bits. The fixed 16 bytes are the Block header
// and the reference to the page.
std::size_t overlay_bytes(std::size_t bits) {
  return 16 + sizeof(std::uint16_t) * bits;
}

void set_bits(std::span<const std::uint16_t> bits, std::uint64_t* words) {
  for (const std::uint16_t bit : bits) words[bit / 64] |= std::uint64_t{1} << bit % 64;
}

}  // namespace

Ref<BitPages::Block> BitPages::Block::make(Block* original, Kind kind, std::size_t size) {
  static_assert(sizeof(Block) == 8 && sizeof(Ref<Block>) <= 8);
  Ref<Block> block(new (::operator new(sizeof(Block) + 8 * size)) Block());
  block->kind = kind;
  block->size = static_cast<std::uint16_t>(size);
  if (kind == Kind::kPage) {
    std::memcpy(block->words(), original == nullptr ? kZeroPage.data() : original->words(),
                8 * size);
  } else if (original == nullptr) {
    std::uninitialized_value_construct_n(block->children(), size);
  } else {
    std::uninitialized_copy_n(original->children(), size, block->children());
  }
  return block;
}

// Makes an overlay that lists `bits` as set in `page`. It has capacity for at least one more bit.
Ref<BitPages::Block> BitPages::Block::make_overlay(Ref<Block> page,
                                                   std::span<const std::uint16_t> bits) {
  Ref<Block> block(new (::operator new(allocated_for(overlay_bytes(bits.size() + 1)))) Block());
  block->kind = Kind::kOverlay;
  block->size = static_cast<std::uint16_t>(bits.size());
  std::construct_at(block->children(), std::move(page));
  std::ranges::copy(bits, block->bits().begin());
  return block;
}

void BitPages::Block::destroy(Block* block) {
  if (block->kind == Kind::kBranch) std::destroy_n(block->children(), block->size);
  if (block->kind == Kind::kOverlay) std::destroy_at(block->children());
  block->~Block();
  ::operator delete(block);
}

BitPages::BitPages(std::uint64_t words) : words_(words) {
  while (pages() > std::uint64_t{1} << path_bits_) path_bits_ += kBranchBits;
}

BitPages::BitPages(const BitPages& original)
    : words_(original.words_), digest_(original.digest_), path_bits_(original.path_bits_) {
  original.merge_new_overlays();
  root_ = original.root_;
}

std::size_t BitPages::words_of_page(std::uint64_t number) const {
  return std::min<std::uint64_t>(kPageWords, words_ - number * kPageWords);
}

BitPages::Block* BitPages::find_page(std::uint64_t number) const {
  Block* block = root_.get();
  for (unsigned bits = path_bits_; bits > 0 && block != nullptr; bits -= kBranchBits) {
    block = block->children()[(number >> (bits - kBranchBits)) % kBranchSize].get();
  }
  return block;
}

// Prepares page `number` for a change, by copying each shared branch on the path from the root.
// Returns the tree's pointer to the page, which the caller may replace.
Ref<BitPages::Block>& BitPages::own_path(std::uint64_t number) {
  Ref<Block>* place = &root_;
  for (unsigned bits = path_bits_; bits > 0; bits -= kBranchBits) {
    Ref<Block>& block = *place;
    if (!block || block->is_shared())
      block = Block::make(block.get(), Block::Kind::kBranch, kBranchSize);
    place = &block->children()[(number >> (bits - kBranchBits)) % kBranchSize];
  }
  return *place;
}

std::uint64_t* BitPages::own_page(Ref<Block>& place, std::uint64_t number) const {
  Ref<Block> overlay;
  if (place && place->kind == Block::Kind::kOverlay) {
    overlay = std::move(place);
    Ref<Block>& page = *overlay->children();
    place = overlay->is_shared() ? page : std::exchange(page, {});
  }
  if (!place || place->is_shared())
    place = Block::make(place.get(), Block::Kind::kPage, words_of_page(number));
  if (overlay) set_bits(overlay->bits(), place->words());
  return place->words();
}

bool BitPages::needs_overlay(const Ref<Block>& place) {
  return place && (place->is_shared() ||
                   (place->kind == Block::Kind::kOverlay && (*place->children())->is_shared()));
}

void BitPages::add_to_overlay(Ref<Block>& place, std::uint64_t number, std::uint16_t bit) {
  const bool is_page = place->kind == Block::Kind::kPage;
  if (place->is_shared() || is_page) overlaid_.push_back(static_cast<std::uint32_t>(number));
  if (is_page) {
    place = Block::make_overlay(place, {});
  } else if (place->is_shared() ||
             overlay_bytes(place->size + 1U) > allocated_for(overlay_bytes(place->size))) {
    place = Block::make_overlay(*place->children(), place->bits());
  }
  ++place->size;
  const std::span<std::uint16_t> bits = place->bits();
  const auto after = std::upper_bound(bits.begin(), bits.end() - 1, bit);
  std::shift_right(after, bits.end(), 1);
  *after = bit;
}

// Merges the overlays listed in overlaid_ into their pages. A page that is still shared can't be
// changed, so it keeps its overlay at least until the next write to it.
void BitPages::merge_new_overlays() const {
  // This early return avoids a data race on overlaid_, which std::exchange() would write to. The
  // copy constructor calls this function, and several threads may copy an unchanged object at once.
  if (overlaid_.empty()) return;
  for (const std::uint32_t number : std::exchange(overlaid_, {})) {
    Ref<Block>* place = &root_;
    for (unsigned bits = path_bits_; bits > 0 && !(*place)->is_shared(); bits -= kBranchBits)
      place = &(*place)->children()[(number >> (bits - kBranchBits)) % kBranchSize];
    if (!needs_overlay(*place)) own_page(*place, number);
  }
}

void BitPages::allocate() {
  for (std::uint64_t number = 0; number < pages(); ++number) own_page(own_path(number), number);
}

std::uint64_t BitPages::word(std::uint64_t index) const {
  Block* const block = find_page(index / kPageWords);
  const std::size_t at = index % kPageWords;
  if (block == nullptr) return 0;
  if (block->kind == Block::Kind::kPage) return block->words()[at];
  std::uint64_t value = (*block->children())->words()[at];
  const std::span<const std::uint16_t> bits = block->bits();
  for (auto bit = std::lower_bound(bits.begin(), bits.end(), 64 * at);
       bit != bits.end() && *bit / 64U == at; ++bit)
    value |= std::uint64_t{1} << *bit % 64;
  return value;
}

void BitPages::set_word(std::uint64_t index, std::uint64_t value) {
  const std::uint64_t old = word(index);
  if (value == old) return;
  digest_ += digest_of_word(index, value) - digest_of_word(index, old);
  const std::uint64_t number = index / kPageWords;
  const std::size_t at = index % kPageWords;
  Ref<Block>& place = own_path(number);
  const auto has_room = [&] {
    return place->kind == Block::Kind::kPage ||
           kOverlayBytesPerBit * place->size < 8 * words_of_page(number);
  };
  if ((old & ~value) != 0 || !needs_overlay(place) || !has_room()) {
    own_page(place, number)[at] = value;
    return;
  }
  for (std::uint64_t added = value & ~old; added != 0; added &= added - 1) {
    const auto bit = static_cast<std::size_t>(std::countr_zero(added));
    add_to_overlay(place, number, static_cast<std::uint16_t>(64 * at + bit));
  }
}

std::string_view BitPages::page(std::uint64_t number, PageBuffer& buffer) const {
  Block* const block = find_page(number);
  const std::uint64_t* words = block == nullptr ? kZeroPage.data() : block->words();
  if (block != nullptr && block->kind == Block::Kind::kOverlay) {
    std::copy_n((*block->children())->words(), words_of_page(number), buffer.data());
    set_bits(block->bits(), buffer.data());
    words = buffer.data();
  }
  return {reinterpret_cast<const char*>(words), 8 * words_of_page(number)};
}

void BitPages::write(std::uint64_t offset, std::string_view bytes) {
  while (!bytes.empty()) {
    const std::uint64_t number = offset / kPageBytes;
    const std::size_t begin = offset % kPageBytes;
    const std::size_t size = std::min(bytes.size(), kPageBytes - begin);
    std::uint64_t* const owned = own_page(own_path(number), number);
    const auto digest_of_range = [&] {
      std::uint64_t sum = 0;
      for (std::size_t at = begin / 8; 8 * at < begin + size; ++at)
        sum += digest_of_word(number * kPageWords + at, owned[at]);
      return sum;
    };
    digest_ -= digest_of_range();
    bytes.copy(reinterpret_cast<char*>(owned) + begin, size);
    digest_ += digest_of_range();
    bytes.remove_prefix(size);
    offset += size;
  }
}

// Defragments memory, by reallocating the root block if that helps. The pages below it cause no
// fragmentation, because a full one takes exactly 4 KiB.
void BitPages::compact(Compaction& compaction) {
  merge_new_overlays();
  if (!root_ || root_->is_shared() || root_->kind == Block::Kind::kOverlay) return;
  if (compaction.should_move(root_.get()))
    root_ = Block::make(root_.get(), root_->kind, root_->size);
}

}  // namespace holdfast::collection
