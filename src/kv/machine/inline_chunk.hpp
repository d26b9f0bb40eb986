#pragma once

#include <cstddef>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kv/cold/cold_storage.hpp"
#include "kv/store/snapshot_chunk.hpp"

namespace holdfast::kv {

// Turns one chunk of a snapshot into chunks of a backup, which has the values in place of the
// stubs. Their sizes are known without reading a value.
class InlineChunk {
 public:
  // Returns nullopt if the chunk is malformed.
  static std::optional<InlineChunk> of(std::string chunk);

  // The number of the backup's chunks. It is zero for the list of the cold files.
  std::size_t count() const { return parts_.size(); }
  std::size_t bytes_of(std::size_t part) const { return parts_[part].bytes; }
  // Reads the values of that chunk. The error names one that can't be read.
  std::expected<std::string, std::string> make(std::size_t part, ColdStorage& storage) const;

 private:
  // A key of the snapshot's chunk, or a piece of a collection.
  struct Item {
    std::size_t offset;  // of its pair
    Type type;
    std::uint32_t mark;  // of its run; see mark_of_run()
    bool begins_run;
  };
  struct Part {
    std::size_t first;  // indexes into items_
    std::size_t end;
    std::size_t bytes;
  };

  bool split(Reader in);
  void add(Item item, std::size_t bytes);
  void expect_reads(const Part& part, ColdStorage& storage) const;
  static Pair pair_of(const Item& item, Reader& in);
  // Returns the value for a stub, or the piece for the stub of a part.
  static std::expected<std::string, std::string> read(const Item& item, const Pair& pair,
                                                      ColdStorage& storage);

  std::string chunk_;
  std::size_t head_bytes_ = 0;  // the kind and the database, with which each part begins
  std::vector<Item> items_;     // empty if the chunk has no keys
  std::vector<Part> parts_;
};

}  // namespace holdfast::kv
