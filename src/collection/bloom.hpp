#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/codec.hpp"
#include "collection/bit_pages.hpp"

namespace holdfast::collection {

class Garbage;

// A scalable Bloom filter: items go into the last layer, and a full layer is followed by a larger
// one with half the error rate. Sizes and hash functions must match RedisBloom's, because an import
// from Redis gets only a filter's bits, and not the items to hash again.
class Bloom {
 public:
  static constexpr std::uint64_t kLayerBytesMax = 512 << 20;

  struct LayerSize {
    std::uint64_t capacity = 0;  // items
    double error_rate = 0;
    double bits_per_item = 0;
    std::uint64_t hashes = 0;
    std::uint64_t bits = 0;  // a multiple of 64

    // Computes the size of a layer. Bad arguments give a result whose is_valid() is false.
    static LayerSize of(std::uint64_t capacity, double error_rate);
    static LayerSize get(Reader& in);
    void put(Writer& out) const;

    std::uint64_t bytes() const { return bits / 8; }
    bool is_valid() const;
    bool operator==(const LayerSize&) const = default;
  };
  struct Layer {
    LayerSize size;
    std::uint64_t items;
    BitPages bits;
  };
  struct Item {
    explicit Item(std::string_view bytes);
    std::uint64_t first;
    std::uint64_t step;
  };

  Bloom() = default;
  // Makes a filter without layers; see add_layer(). `expansion` is the factor by which the capacity
  // grows from one layer to the next.
  Bloom(std::uint32_t expansion, bool scales) : expansion_(expansion), scales_(scales) {}

  std::uint32_t expansion() const { return expansion_; }
  bool scales() const { return scales_; }
  std::span<const Layer> layers() const { return layers_; }
  // These are sums over all layers.
  std::uint64_t items() const;
  std::uint64_t capacity() const;
  std::uint64_t hashes() const { return hashes_; }
  std::uint64_t bit_bytes() const { return bit_bytes_; }

  // Whether the item may be in the filter. Increases `probes` by the number of bits tested.
  bool contains(const Item& item, std::uint64_t& probes) const;
  // The next three functions use the last layer. REQUIRES: the filter has a layer.
  std::uint64_t room() const;
  LayerSize next_layer() const;
  std::uint64_t add(const Item& item);  // returns how many bits it changed from 0 to 1

  // Returns false if the layer is invalid, or if there are too many layers. The layer's bits are
  // allocated lazily, when they are written. BitPages::allocate() allocates them in advance.
  [[nodiscard]] bool add_layer(const LayerSize& size, std::uint64_t items = 0);
  [[nodiscard]] bool set_items(std::size_t layer, std::uint64_t items);
  BitPages& bits(std::size_t layer) { return layers_[layer].bits; }

  // `offset` is a byte offset into the concatenated layers. read() appends up to `size` bytes to
  // `out`, stops at the end of a layer, and returns the number of bytes. write() returns false
  // unless the range lies within one layer.
  std::size_t read(std::uint64_t offset, std::size_t size, std::string& out) const;
  [[nodiscard]] bool write(std::uint64_t offset, std::string_view bytes);

  // The common interface of collections; see List. weight() is the size that RedisBloom reports.
  // When a filter is deserialized, the first add_piece() creates all layers, filled with zeros.
  // Each piece then fills in its range of the bits.
  std::uint64_t count() const { return layers_.size(); }
  std::uint64_t weight() const { return 32 + 64 * count() + bit_bytes_; }
  std::uint64_t bytes() const;
  std::uint64_t digest() const;
  Bloom clone() const { return *this; }
  void discard(Garbage& garbage);
  void compact(Compaction& compaction);
  std::uint64_t put_piece(std::uint64_t next, std::size_t bytes, std::string& piece) const;
  std::uint64_t piece_bytes() const;
  [[nodiscard]] bool add_piece(std::string_view piece);

 private:
  // Returns the layer with the byte at `offset`, and makes `offset` relative to that layer.
  std::optional<std::size_t> layer_at(std::uint64_t& offset) const;
  void put_head(Writer& out) const;

  std::vector<Layer> layers_;
  std::uint64_t bit_bytes_ = 0;
  std::uint64_t hashes_ = 0;
  std::uint32_t expansion_ = 0;
  bool scales_ = false;
};

}  // namespace holdfast::collection
