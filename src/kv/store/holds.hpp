#pragma once

#include <absl/functional/function_ref.h>

#include <boost/unordered/unordered_flat_map.hpp>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/time_shift.hpp"
#include "kv/core/pops.hpp"
#include "kv/store/types.hpp"

namespace holdfast::kv {

struct HeldElement {
  std::string value;
  double score = 0;  // only for a member of a sorted set
  End end = End::kFirst;
  bool is_dropped = false;   // the current step has dropped it, but may still be undone
  std::uint64_t number = 0;  // this field and the next are those of the Pop
  std::uint64_t note = 0;
};

// Elements that pops have taken from one key, in the order in which they were taken.
struct TakenElements {
  std::uint32_t database = 0;
  std::string key = {};
  Type type = Type::kList;
  std::uint64_t expires_ms = 0;  // of the key; zero if it never expires
  std::vector<HeldElement> elements = {};

  bool has_expired(std::uint64_t until_ms) const {
    return expires_ms != 0 && expires_ms <= until_ms;
  }
};

// Keeps the elements that pops have taken, until a Settlement says whether their replies were sent.
// This is a part of the replicated state that no client can read; see docs/internals/pops.md.
//
// A command that would have removed an element, had it still been in its key, drops that element
// here. So a return never undoes a later delete.
class Holds {
 public:
  using Condition = absl::FunctionRef<bool(const HeldElement&)>;
  using KeyCondition = absl::FunctionRef<bool(std::uint32_t database, std::string_view key)>;
  using Visitor = absl::FunctionRef<void(const TakenElements&)>;
  struct Holder {
    std::uint64_t process = 0;
    NodeId node;  // as in Pop
  };

  bool empty() const { return by_process_.empty(); }
  std::uint64_t bytes() const { return bytes_; }  // an estimate that is equal on all replicas
  std::vector<Holder> holders() const;
  void for_each_key(std::uint64_t process, Visitor visit) const;
  // Returns nullopt if the key has no holds, and zero if it never expires.
  std::optional<std::uint64_t> expiry_of(std::uint32_t database, std::string_view key) const;

  // Moves the elements out of `taken`. REQUIRES: no step is in progress.
  void add(const Pop& pop, TakenElements& taken, std::uint64_t expired_until_ms);
  // Removes the elements whose fate is decided, and passes those that go back to `put_back`. They
  // stay if `is_blocked` is true for their key. Returns the number of elements that were in doubt.
  // REQUIRES: no step is in progress.
  std::uint64_t settle(const Settlement& settlement, KeyCondition is_blocked, Visitor put_back);

  // The next seven functions are for commands. undo_step() takes their changes back.
  void drop(std::uint32_t database, std::string_view key);
  void drop_if(std::uint32_t database, std::string_view key, Type type, Condition condition);
  // `is_meant` gets the position that an element would have if all held ones returned to a key
  // that has `size` elements, and the size of the key then.
  void drop_by_position(std::uint32_t database, std::string_view key, Type type, std::uint64_t size,
                        absl::FunctionRef<bool(std::uint64_t, std::uint64_t)> is_meant);
  void drop_members(std::uint32_t database, std::string_view key, Type type, Args members);
  void drop_keys_if(KeyCondition condition);
  void set_expiry(std::uint32_t database, std::string_view key, std::uint64_t expires_ms,
                  std::uint64_t expired_until_ms);
  void swap(std::uint32_t first_database, std::uint32_t second_database);

  void begin_step() { is_in_step_ = true; }
  void commit_step() {
    is_in_step_ = false;
    if (!changed_.empty()) finish_changes();
  }
  void undo_step();

  // Encodes the holds of the keys for which `is_wanted` is true, with shifted expiries. The result
  // is empty if there are none.
  std::string encoded(KeyCondition is_wanted, TimeShift shift = {}) const;
  std::string encoded() const;
  // Adds the holds from encoded(). Returns false if the bytes are malformed.
  bool adopt(std::string_view bytes, TimeShift shift = {});

 private:
  using Name = std::pair<std::uint32_t, std::string>;
  using NameView = std::pair<std::uint32_t, std::string_view>;
  struct NameOrder {
    using is_transparent = void;  // NOLINT(readability-identifier-naming): std::map's name
    bool operator()(NameView first, NameView second) const { return first < second; }
  };
  struct Key {
    TakenElements taken;
    // Counts the members of a set or sorted set by their checksums. That spares SREM and ZREM a
    // search.
    boost::unordered_flat_map<std::uint64_t, std::uint64_t> members = {};
    // This is set while the key is in `changed_`.
    std::optional<std::uint64_t> expiry_before = {};
    bool has_dropped = false;  // some element has HeldElement::is_dropped
  };
  using Keys = std::map<Name, Key, NameOrder>;
  struct Process {
    NodeId node;
    Keys keys = {};
  };
  using Processes = std::map<std::uint64_t, Process>;

  void append(Holder holder, TakenElements& taken);
  // Calls visit(process, Key&) for each process that holds elements of the key.
  void change_key(NameView name, absl::FunctionRef<void(std::uint64_t, Key&)> visit);
  void note_change(std::uint64_t process, Key& key);
  void drop_elements(std::uint64_t process, Key& key, Condition condition);
  void finish_changes();
  // Removes the dropped elements, and the key with its last element. Returns the next key.
  Keys::iterator sweep(Keys& keys, Keys::iterator at);

  Processes by_process_;
  std::uint64_t bytes_ = 0;
  std::vector<std::pair<std::uint64_t, Key*>> changed_;  // by the current command or step
  bool is_in_step_ = false;
};

}  // namespace holdfast::kv
