#include "collection/bloom.hpp"

#include <algorithm>
#include <bit>
#include <cmath>
#include <memory>
#include <ranges>
#include <utility>

#include "base/checksum.hpp"
#include "base/rounded.hpp"
#include "collection/murmur_hash.hpp"
#include "collection/tree.hpp"

namespace holdfast::collection {
namespace {

// ln(2) and its square, rounded exactly as in RedisBloom.
constexpr double kBloomLn2 = 0.693147180559945;
constexpr double kBloomLn2Squared = 0.480453013918201;

// The maximum number of layers, and of hash functions per layer. No real filter reaches it: each
// further layer or hash function halves an error rate, and a double halved this often is zero.
constexpr std::uint64_t kHalvingsMax = 1100;
// This limit keeps the total items and capacity of all layers below 2^63.
constexpr std::uint64_t kLayerItemsMax = std::uint64_t{1} << 48;

}  // namespace

Bloom::LayerSize Bloom::LayerSize::of(std::uint64_t capacity, double error_rate) {
  if (error_rate <= 0 || error_rate >= 1) return {};
  const double per_item = -rounded::log(error_rate) / kBloomLn2Squared;
  const double exact = std::clamp(static_cast<double>(capacity) * per_item, 1.0, 0x1p62);
  return {.capacity = capacity,
          .error_rate = error_rate,
          .bits_per_item = per_item,
          .hashes = static_cast<std::uint64_t>(std::ceil(kBloomLn2 * per_item)),
          .bits = (static_cast<std::uint64_t>(exact) + 63) / 64 * 64};
}

Bloom::LayerSize Bloom::LayerSize::get(Reader& in) {
  return {in.u64(), std::bit_cast<double>(in.u64()), std::bit_cast<double>(in.u64()), in.u64(),
          in.u64()};
}

void Bloom::LayerSize::put(Writer& out) const {
  out.put(capacity);
  out.put(std::bit_cast<std::uint64_t>(error_rate));
  out.put(std::bit_cast<std::uint64_t>(bits_per_item));
  out.put(hashes);
  out.put(bits);
}

bool Bloom::LayerSize::is_valid() const {
  return capacity > 0 && capacity <= kLayerItemsMax && error_rate > 0 && error_rate < 1 &&
         bits_per_item > 0 && hashes > 0 && hashes <= kHalvingsMax && bits > 0 && bits % 64 == 0 &&
         bytes() <= kLayerBytesMax;
}

Bloom::Item::Item(std::string_view bytes)
    : first(murmur_hash(bytes, 0xc6a4a7935bd1e995)), step(murmur_hash(bytes, first)) {}

std::uint64_t Bloom::items() const {
  std::uint64_t sum = 0;
  for (const Layer& layer : layers_) sum += layer.items;
  return sum;
}

std::uint64_t Bloom::capacity() const {
  std::uint64_t sum = 0;
  for (const Layer& layer : layers_) sum += layer.size.capacity;
  return sum;
}

bool Bloom::contains(const Item& item, std::uint64_t& probes) const {
  return std::ranges::any_of(layers_ | std::views::reverse, [&](const Layer& layer) {
    for (std::uint64_t hash = 0; hash < layer.size.hashes; ++hash) {
      const std::uint64_t bit = (item.first + hash * item.step) % layer.size.bits;
      ++probes;
      if ((layer.bits.word(bit / 64) >> bit % 64 & 1) == 0) return false;
    }
    return true;
  });
}

std::uint64_t Bloom::room() const {
  const Layer& last = layers_.back();
  return last.size.capacity - std::min(last.items, last.size.capacity);
}

Bloom::LayerSize Bloom::next_layer() const {
  const LayerSize& last = layers_.back().size;
  std::uint64_t next_capacity = 0;
  if (__builtin_mul_overflow(last.capacity, expansion_, &next_capacity)) return {};
  return LayerSize::of(next_capacity, last.error_rate / 2);
}

std::uint64_t Bloom::add(const Item& item) {
  Layer& layer = layers_.back();
  std::uint64_t new_bits = 0;
  for (std::uint64_t hash = 0; hash < layer.size.hashes; ++hash) {
    const std::uint64_t bit = (item.first + hash * item.step) % layer.size.bits;
    const std::uint64_t word = layer.bits.word(bit / 64), mask = std::uint64_t{1} << bit % 64;
    if ((word & mask) != 0) continue;
    layer.bits.set_word(bit / 64, word | mask);
    ++new_bits;
  }
  ++layer.items;
  return new_bits;
}

bool Bloom::add_layer(const LayerSize& size, std::uint64_t items) {
  if (!size.is_valid() || items > kLayerItemsMax || count() == kHalvingsMax) return false;
  layers_.push_back({size, items, BitPages(size.bits / 64)});
  bit_bytes_ += size.bytes();
  hashes_ += size.hashes;
  return true;
}

bool Bloom::set_items(std::size_t layer, std::uint64_t items) {
  if (layer >= count() || items > kLayerItemsMax) return false;
  layers_[layer].items = items;
  return true;
}

std::optional<std::size_t> Bloom::layer_at(std::uint64_t& offset) const {
  for (std::size_t layer = 0; layer < count(); ++layer) {
    if (offset < layers_[layer].size.bytes()) return layer;
    offset -= layers_[layer].size.bytes();
  }
  return std::nullopt;
}

std::size_t Bloom::read(std::uint64_t offset, std::size_t size, std::string& out) const {
  const auto number = layer_at(offset);
  if (!number) return 0;
  const Layer& layer = layers_[*number];
  size = std::min<std::uint64_t>(size, layer.size.bytes() - offset);
  BitPages::PageBuffer buffer;
  for (const std::uint64_t end = offset + size; offset < end;) {
    const std::string_view page = layer.bits.page(offset / BitPages::kPageBytes, buffer);
    const std::string_view part = page.substr(offset % BitPages::kPageBytes, end - offset);
    out += part;
    offset += part.size();
  }
  return size;
}

bool Bloom::write(std::uint64_t offset, std::string_view bytes) {
  const auto number = layer_at(offset);
  if (!number || bytes.size() > layers_[*number].size.bytes() - offset) return false;
  bits(*number).write(offset, bytes);
  return true;
}

// Estimates the memory usage. `bit_bytes_ / 200` covers the headers and branches of BitPages.
std::uint64_t Bloom::bytes() const {
  constexpr std::uint64_t kRoundingBytes = 24;
  return sizeof(Bloom) + (sizeof(Layer) + kRoundingBytes) * count() + bit_bytes_ + bit_bytes_ / 200;
}

std::uint64_t Bloom::digest() const {
  std::string summary;
  Writer out(summary);
  put_head(out);
  for (const Layer& layer : layers_) out.put(layer.bits.digest());
  return checksum(summary);
}

void Bloom::discard(Garbage& garbage) {
  garbage.add_whole(std::make_shared<Bloom>(std::exchange(*this, {})));
}

void Bloom::compact(Compaction& compaction) {
  if (count() > 0 && compaction.should_move(layers_.data())) layers_ = std::vector<Layer>(layers_);
  for (Layer& layer : layers_) layer.bits.compact(compaction);
}

void Bloom::put_head(Writer& out) const {
  out.put(expansion_);
  out.put(static_cast<std::uint8_t>(scales_));
  out.put(static_cast<std::uint32_t>(count()));
  for (const Layer& layer : layers_) {
    layer.size.put(out);
    out.put(layer.items);
  }
}

// Serializes about `bytes` bytes of the layers, from the offset `next` on. The piece starts with
// that offset. In the first piece, the filter's metadata comes between the offset and the bytes.
std::uint64_t Bloom::put_piece(std::uint64_t next, std::size_t bytes, std::string& piece) const {
  Writer out(piece);
  out.put(next);
  if (next == 0) put_head(out);
  const std::uint64_t end = next + std::min(std::max<std::uint64_t>(bytes, 8), bit_bytes_ - next);
  while (next < end) next += read(next, end - next, piece);
  return next == bit_bytes_ ? 0 : next;
}

std::uint64_t Bloom::piece_bytes() const {
  constexpr std::uint64_t kOffsetBytes = 8, kHeadBytes = 9, kLayerHeadBytes = 48;  // see put_head()
  return kOffsetBytes + kHeadBytes + kLayerHeadBytes * count() + bit_bytes_;
}

bool Bloom::add_piece(std::string_view piece) {
  Reader in(piece);
  std::uint64_t offset = in.u64();
  if ((offset == 0) != layers_.empty()) return false;
  if (offset == 0) {
    expansion_ = in.u32();
    scales_ = in.u8() != 0;
    for (std::uint32_t left = in.u32(); left > 0; --left) {
      const LayerSize size = LayerSize::get(in);
      if (!add_layer(size, in.u64())) return false;
    }
  }
  for (std::size_t layer = layer_at(offset).value_or(count()); layer < count() && !in.at_end();
       ++layer) {
    const std::uint64_t left = layers_[layer].size.bytes() - offset;
    bits(layer).write(std::exchange(offset, 0),
                      in.raw(std::min<std::uint64_t>(left, in.remaining())));
  }
  return in.finished();
}

}  // namespace holdfast::collection
