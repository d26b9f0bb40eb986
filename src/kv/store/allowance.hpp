#pragma once

#include <boost/unordered/unordered_flat_map.hpp>
#include <boost/unordered/unordered_flat_set.hpp>
#include <cstdint>
#include <optional>
#include <utility>

#include "kv/core/command.hpp"
#include "kv/store/keyspace.hpp"

namespace holdfast::kv {

// Estimates the work of reading a cold value, and of writing it to a cold file again.
std::uint64_t cold_work_of(const Entry& entry);

// With data tiering, limits the values that one log entry may rewrite. Memory and cold files are
// freed by a snapshot, and a snapshot begins only between two entries. So an entry must not need
// more than the nodes can spare, however short its requests are.
//
// When the allowance is used up, each batch of the entry ends after its first request, and its
// source node sends the rest again. All values that may be cold count, whether they are or not, so
// all replicas stop at the same request. From feature::kEntryAllowance on.
class Allowance {
 public:
  struct Limits {
    // The weight of the distinct values, except for the largest one. Zero: nothing is limited.
    std::uint64_t written_bytes = 0;
    bool counts_hidden = false;  // see note_use()
  };
  // The limit for an entry's cold_work_of() hidden values; about 10 ms.
  static constexpr std::uint64_t kHiddenWorkMax = 10'000'000;

  // While such an object exists, the requests on this thread count toward the allowance.
  class Scope {
   public:
    explicit Scope(Allowance& allowance) {
      if (allowance.limits_.written_bytes != 0) current_ = &allowance;
    }
    ~Scope() { current_ = nullptr; }
    Scope(const Scope&) = delete;
    Scope& operator=(const Scope&) = delete;
  };
  // While such an object exists, a script with these arguments is running.
  class Script {
   public:
    Script(const Command& command, Args args) {
      if (current_ == nullptr) return;
      current_->script_ = {&command, args};
      ++current_->scripts_;
    }
    ~Script() {
      if (current_ != nullptr) current_->script_ = {};
    }
    Script(const Script&) = delete;
    Script& operator=(const Script&) = delete;
  };

  // A command has written this value, or is about to.
  static void note_write(const Keyspace& keyspace, const Entry& entry) {
    if (current_ != nullptr) current_->add_written(keyspace, entry);
  }
  // A command needs this value. It is *hidden* if it is large, and a script uses it without
  // declaring its key. The source node could not pace such a script by its keys.
  static void note_use(const Keyspace& keyspace, const Entry& entry) {
    if (current_ != nullptr && current_->script_.first != nullptr)
      current_->add_hidden(keyspace, entry);
  }

  void begin_entry(const Limits& limits);
  bool is_used_up() const {
    return written_bytes_ > limits_.written_bytes + largest_bytes_ || hidden_work_ > kHiddenWorkMax;
  }
  void note_request() { ++requests_; }
  // Returns how many requests like those of this entry would use up an allowance.
  std::uint64_t requests_that_fit() const;
  // Returns nullopt if the entry has run no script.
  std::optional<std::uint64_t> hidden_work_per_script() const {
    return scripts_ == 0 ? std::nullopt : std::optional(hidden_work_ / scripts_);
  }

 private:
  void add_written(const Keyspace& keyspace, const Entry& entry);
  void add_hidden(const Keyspace& keyspace, const Entry& entry);

  static inline thread_local constinit Allowance* current_ = nullptr;
  Limits limits_;
  std::uint64_t written_bytes_ = 0;
  std::uint64_t largest_bytes_ = 0;
  std::uint64_t hidden_work_ = 0;
  std::uint64_t scripts_ = 0;
  std::uint64_t requests_ = 0;
  // Keys are known by their hashes. Each counts once, so a request that one replica has undone and
  // tried again counts as it does at the others.
  boost::unordered_flat_map<std::uint64_t, std::uint64_t> weights_;  // the highest of each key
  boost::unordered_flat_set<std::uint64_t> hidden_keys_;
  std::pair<const Command*, Args> script_ = {};
};

}  // namespace holdfast::kv
