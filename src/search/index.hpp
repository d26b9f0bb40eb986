#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "search/definition.hpp"

namespace holdfast::collection {
class Hash;
}
namespace holdfast::json {
class Document;
}

namespace holdfast::search {

class Corpus;

// The documents that are left out because a field has a wrong value.
struct Failures {
  std::uint64_t count = 0;  // of such documents that exist now
  std::string last_error;
  std::string last_key;
  std::size_t last_field = 0;
};

// One index of one shard. It shares the memory of each document with the keyspace, so a search
// needs nothing else. None of its work reaches the caller's WorkMeter.
class Index {
 public:
  explicit Index(Definition definition);
  Index(Index&&) noexcept;
  Index& operator=(Index&&) noexcept;
  ~Index();

  // Takes constant time for each field. Another thread may search and destroy the copy while this
  // index changes.
  Index clone() const;

  // Each adds, replaces or removes the document of a key, and returns its work in nanoseconds,
  // roughly. A value of the other KeyType removes the document. `expires_ms` is zero for never.
  std::uint64_t put(std::string_view key, const collection::Hash& hash, std::uint64_t expires_ms);
  std::uint64_t put(std::string_view key, const json::Document& document, std::uint64_t expires_ms);
  std::uint64_t erase(std::string_view key);

  // Frees some memory, in well under a millisecond, and returns false when none is left.
  // Afterwards only this function and the destructor may be called.
  bool destroy_part();

  const Definition& definition() const;
  std::uint64_t size() const;   // documents, including expired and hidden ones
  std::uint64_t bytes() const;  // of memory, without what the keyspace shares
  const Failures& failures() const;
  const Corpus& corpus() const { return *corpus_; }

 private:
  explicit Index(std::unique_ptr<Corpus> corpus);

  std::unique_ptr<Corpus> corpus_;
};

}  // namespace holdfast::search
