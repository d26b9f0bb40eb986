#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "kv/store/content.hpp"

// The tools call lists and streams queues. A queue may be larger than the memory, so the tools hold
// only one part of it at a time.
namespace holdfast::tools::importing {

constexpr bool is_queue(kv::Type type) {
  return type == kv::Type::kList || type == kv::Type::kStream;
}

// Empties a list, or erases the entries of a stream. A stream keeps its counters, its consumer
// groups and the names of its fields, so the next piece of a backup can be added to it.
void drop_elements(kv::Content& queue);

// A 64-bit hash of a queue, which does not depend on how the queue was split into parts. It leaves
// out the stream state that Redis does not replicate: delivery times, delivery counts and idle
// consumers.
class QueueDigest {
 public:
  explicit QueueDigest(kv::Type type) : type_(type) {}
  static QueueDigest of(const kv::Content& queue);

  // Adds the elements or entries of a part. REQUIRES: the parts of a list come in their order.
  void add_elements(const kv::Content& part);
  void add_element(std::string_view element);
  // `fields` has a value after each name.
  void add_entry(collection::StreamId id, std::span<const std::string_view> fields);
  // Undoes add_entry(). If no such entry was added, the digest is that of no stream.
  void remove_entry(collection::StreamId id, std::span<const std::string_view> fields);
  // Takes the last id and the consumer groups from `stream`, and ignores its entries.
  void set_groups(const collection::Stream& stream);

  kv::Type type() const { return type_; }
  std::uint64_t count() const { return count_; }
  std::uint64_t hash() const { return elements_ + groups_; }
  bool operator==(const QueueDigest&) const = default;

 private:
  kv::Type type_;
  std::uint64_t count_ = 0;
  // The hashes of a list's elements are chained. Those of a stream's entries are added up, because
  // the ids determine the order.
  std::uint64_t elements_ = 0;
  std::uint64_t groups_ = 0;
};

}  // namespace holdfast::tools::importing
