#pragma once

#include <boost/unordered/unordered_flat_set.hpp>
#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>

#include "base/checksum.hpp"
#include "kv/store/keyspace.hpp"

namespace holdfast::kv {

// Thrown before a command reads a value that would take its request beyond the LoadLimit.
struct LoadLimitReached {};

// With data tiering, limits the weight of the distinct values that one request uses, on the current
// thread and for the lifetime of this object. All values that may be cold count, whether they are
// or not, so all replicas refuse the same requests.
class LoadLimit {
 public:
  // Zero means that there is no limit.
  explicit LoadLimit(std::uint64_t bytes_max)
      : bytes_max_(bytes_max), outer_(std::exchange(current_, bytes_max == 0 ? nullptr : this)) {}
  ~LoadLimit() { current_ = outer_; }
  LoadLimit(const LoadLimit&) = delete;
  LoadLimit& operator=(const LoadLimit&) = delete;

  // Counts the value of an entry of `keyspace`. The first value is always allowed, so that each key
  // can be read. Throws LoadLimitReached.
  static void count(const Keyspace& keyspace, const Entry& entry) {
    if (current_ != nullptr && keyspace.tables().cold_rule().covers(entry))
      current_->add(checksum(entry.key(), keyspace.database()), entry.value_weight());
  }
  // The same for a key that a command reads although its arguments don't name it.
  static void count(const Keyspace& keyspace, std::string_view key) {
    const Entry* entry = current_ == nullptr ? nullptr : keyspace.tables().find(key);
    if (entry != nullptr) count(keyspace, *entry);
  }

 private:
  void add(std::uint64_t key, std::uint64_t weight) {
    if (bytes_ == 0) {
      first_key_ = key;
    } else if (key == first_key_ || !add_later_key(key)) {
      return;
    } else if (bytes_ + weight > bytes_max_) {
      throw LoadLimitReached();
    }
    bytes_ += weight;
  }
  bool add_later_key(std::uint64_t key) {
    if (!later_keys_) later_keys_ = std::make_unique<boost::unordered_flat_set<std::uint64_t>>();
    return later_keys_->insert(key).second;
  }

  static inline thread_local constinit LoadLimit* current_ = nullptr;
  std::uint64_t bytes_max_;
  LoadLimit* outer_;
  std::uint64_t bytes_ = 0;
  // These are hashes of the counted keys. Most requests have one key, and so allocate nothing.
  std::uint64_t first_key_ = 0;
  std::unique_ptr<boost::unordered_flat_set<std::uint64_t>> later_keys_;
};

}  // namespace holdfast::kv
