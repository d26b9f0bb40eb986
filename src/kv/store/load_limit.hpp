#pragma once

#include <boost/unordered/unordered_flat_map.hpp>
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
//
// A transaction or script keeps the values that it changes in memory. But a value that it only
// reads can be dropped when its next command begins. So after begin_part(), such values count only
// for their command. Beyond the limit they cost work instead, which bounds the wait for the disk.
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
  static void count(const Keyspace& keyspace, const Entry& entry, bool may_change = false) {
    if (current_ != nullptr)
      count(keyspace, entry.key(), keyspace.tables().cold_rule().warmed_weight(entry), may_change);
  }
  static void count(const Keyspace& keyspace, std::string_view key, std::uint64_t weight,
                    bool may_change) {
    if (current_ != nullptr && weight > 0)
      current_->add(checksum(key, keyspace.database()), weight, may_change);
  }
  // Throws LoadLimitReached if a value of this weight must not come into memory.
  static void check(std::uint64_t weight) {
    if (current_ != nullptr && weight > current_->bytes_max_) throw LoadLimitReached();
  }
  // The same as count() for a key that a command reads although its arguments don't name it.
  static void count(const Keyspace& keyspace, std::string_view key) {
    const Entry* entry = current_ == nullptr ? nullptr : keyspace.tables().find(key);
    if (entry != nullptr) count(keyspace, *entry);
  }
  // Must be called before each command of a transaction or script, from feature::kPassingValues on.
  static void begin_part() {
    if (current_ == nullptr) return;
    current_->has_parts_ = true;
    current_->part_bytes_ = 0;
  }
  // Returns the work for the values beyond the limit that were counted since the last call.
  static std::uint64_t take_work() {
    return current_ == nullptr ? 0 : std::exchange(current_->work_, 0);
  }

 private:
  enum class Usage : std::uint8_t { kNone, kRead, kChanged };

  void add(std::uint64_t key, std::uint64_t weight, bool may_change) {
    constexpr std::uint64_t kDiskReadWork = 100'000;
    Usage& usage = usage_of(key);
    if (usage == Usage::kChanged) return;
    const bool is_new = usage == Usage::kNone;
    usage = may_change ? Usage::kChanged : Usage::kRead;
    if (is_new) bytes_ += weight;
    if (may_change) {
      changed_bytes_ += weight;
    } else {
      part_bytes_ += weight;
    }
    if (bytes_ <= bytes_max_ || !later_keys_) return;
    if (!has_parts_ || changed_bytes_ + part_bytes_ > bytes_max_) throw LoadLimitReached();
    if (is_new) work_ += kDiskReadWork + weight;
  }
  Usage& usage_of(std::uint64_t key) {
    if (first_usage_ == Usage::kNone) first_key_ = key;
    if (key == first_key_) return first_usage_;
    if (!later_keys_) later_keys_ = std::make_unique<Usages>();
    return (*later_keys_)[key];
  }

  using Usages = boost::unordered_flat_map<std::uint64_t, Usage>;

  static inline thread_local constinit LoadLimit* current_ = nullptr;
  std::uint64_t bytes_max_;
  LoadLimit* outer_;
  std::uint64_t bytes_ = 0;          // of all distinct values
  std::uint64_t changed_bytes_ = 0;  // of those that a write has used
  std::uint64_t part_bytes_ = 0;     // of those that the current command only reads
  std::uint64_t work_ = 0;
  bool has_parts_ = false;
  // Keys are known by their hashes. Most requests have one key, and so allocate nothing.
  Usage first_usage_ = Usage::kNone;
  std::uint64_t first_key_ = 0;
  std::unique_ptr<Usages> later_keys_;
};

}  // namespace holdfast::kv
