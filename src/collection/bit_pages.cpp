#include "collection/bit_pages.hpp"

#include <algorithm>
#include <array>
#include <cstring>
#include <memory>
#include <new>
#include <utility>

#include "base/checksum.hpp"
#include "collection/compaction.hpp"

namespace holdfast::collection {
namespace {

constexpr unsigned kBranchBits = 5;
constexpr std::size_t kBranchSize = 1U << kBranchBits;
constexpr std::array<std::uint64_t, BitPages::kPageWords> kZeroPage{};

// The digest is the sum of these. A zero adds nothing, so new pages need not be read.
std::uint64_t digest_of_word(std::uint64_t index, std::uint64_t word) {
  word = (word ^ word >> 32) * kMixing;
  word = (word ^ word >> 29) * (2 * index + 1);
  return (word ^ word >> 32) * kMixing;
}

}  // namespace

Ref<BitPages::Block> BitPages::Block::make(Block* original, bool is_page, std::size_t size) {
  static_assert(sizeof(Block) == 8 && sizeof(Ref<Block>) <= 8);
  Ref<Block> block(new (::operator new(sizeof(Block) + 8 * size)) Block());
  block->is_page = is_page;
  block->size = static_cast<std::uint16_t>(size);
  if (is_page) {
    std::memcpy(block->words(), original == nullptr ? kZeroPage.data() : original->words(),
                8 * size);
  } else if (original == nullptr) {
    std::uninitialized_value_construct_n(block->children(), size);
  } else {
    std::uninitialized_copy_n(original->children(), size, block->children());
  }
  return block;
}

void BitPages::Block::destroy(Block* block) {
  if (!block->is_page) std::destroy_n(block->children(), block->size);
  block->~Block();
  ::operator delete(block);
}

BitPages::BitPages(std::uint64_t words) : words_(words) {
  while (pages() > std::uint64_t{1} << path_bits_) path_bits_ += kBranchBits;
}

std::size_t BitPages::words_of_page(std::uint64_t number) const {
  return std::min<std::uint64_t>(kPageWords, words_ - number * kPageWords);
}

const std::uint64_t* BitPages::find_page(std::uint64_t number) const {
  Block* block = root_.get();
  for (unsigned bits = path_bits_; bits > 0 && block != nullptr; bits -= kBranchBits) {
    block = block->children()[(number >> (bits - kBranchBits)) % kBranchSize].get();
  }
  return block == nullptr ? kZeroPage.data() : block->words();
}

std::uint64_t* BitPages::own_page(std::uint64_t number) {
  Ref<Block>* place = &root_;
  for (unsigned bits = path_bits_;; bits -= kBranchBits) {
    Ref<Block>& block = *place;
    if (!block || block->is_shared()) {
      block = Block::make(block.get(), bits == 0, bits == 0 ? words_of_page(number) : kBranchSize);
    }
    if (bits == 0) return block->words();
    place = &block->children()[(number >> (bits - kBranchBits)) % kBranchSize];
  }
}

void BitPages::allocate() {
  for (std::uint64_t number = 0; number < pages(); ++number) own_page(number);
}

std::uint64_t BitPages::word(std::uint64_t index) const {
  return find_page(index / kPageWords)[index % kPageWords];
}

void BitPages::set_word(std::uint64_t index, std::uint64_t value) {
  const std::uint64_t old = std::exchange(own_page(index / kPageWords)[index % kPageWords], value);
  digest_ += digest_of_word(index, value) - digest_of_word(index, old);
}

std::string_view BitPages::page(std::uint64_t number) const {
  return {reinterpret_cast<const char*>(find_page(number)), 8 * words_of_page(number)};
}

void BitPages::write(std::uint64_t offset, std::string_view bytes) {
  while (!bytes.empty()) {
    const std::uint64_t number = offset / kPageBytes;
    const std::size_t begin = offset % kPageBytes;
    const std::size_t size = std::min(bytes.size(), kPageBytes - begin);
    std::uint64_t* const owned = own_page(number);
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

// A full page has a page of memory to itself, so moving it would free nothing.
void BitPages::compact(Compaction& compaction) {
  if (root_ && !root_->is_shared() && compaction.should_move(root_.get()))
    root_ = Block::make(root_.get(), root_->is_page, root_->size);
}

}  // namespace holdfast::collection
