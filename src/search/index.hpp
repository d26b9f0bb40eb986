#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "search/definition.hpp"

namespace holdfast::search {

class Corpus;
class Source;

// Statistics on the documents that could not be indexed because a field has an invalid value.
struct Failures {
  std::uint64_t count = 0;  // the number of failed documents that still exist
  std::string last_error;
  std::string last_key;
  std::size_t last_field = 0;
};

// One search index of one shard. It holds a copy of each document, so a search never accesses the
// keyspace. The copies share their memory with the originals. The index's work is not counted by
// the caller's WorkMeter.
class Index {
 public:
  explicit Index(Definition definition);
  Index(Index&&) noexcept;
  Index& operator=(Index&&) noexcept;
  ~Index();

  // Returns a copy, in constant time per field. Another thread may search and destroy the copy
  // while this index changes. REQUIRES: !is_busy(), which every search requires too.
  Index clone() const;

  // put(), go_on() and clean_up() return their estimated work in nanoseconds. They stop when it
  // reaches `work_max`, which they may overshoot by about a millisecond.

  // Adds or replaces the document of a key. Removes the document if `source` is empty or has the
  // wrong KeyType for this index. `expires_ms` is zero for never. REQUIRES: !is_busy().
  std::uint64_t put(std::string_view key, Source source, std::uint64_t expires_ms,
                    std::uint64_t work_max = UINT64_MAX);
  // Whether put() stopped at `work_max` before it was done. If so, call go_on() to continue it.
  bool is_busy() const;
  std::uint64_t go_on(std::uint64_t work_max);
  // Estimates the work of a put() that changes all values of the key's document. Returns nullopt if
  // the index has not read these values, because it lacks the document or the document has failed.
  std::optional<std::uint64_t> work_to_replace(std::string_view key) const;
  // Frees the postings of removed documents. Until then they take memory, but affect no result.
  std::uint64_t clean_up(std::uint64_t work_max);
  bool has_garbage() const;

  // Destroys the index gradually: each call takes well under a millisecond, and returns false when
  // nothing is left. After the first call, only this function and the destructor may be used.
  bool destroy_part();

  const Definition& definition() const;
  std::uint64_t size() const;   // the number of documents, even if expired or in a hidden slot
  std::uint64_t bytes() const;  // memory usage, excluding garbage and data shared with the keyspace
  const Failures& failures() const;
  const Corpus& corpus() const { return *corpus_; }

 private:
  explicit Index(std::unique_ptr<Corpus> corpus);

  std::unique_ptr<Corpus> corpus_;
};

}  // namespace holdfast::search
