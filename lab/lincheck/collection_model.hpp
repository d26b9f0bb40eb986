#pragma once

#include <boost/unordered_map.hpp>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "lincheck/collections.hpp"
#include "lincheck/model.hpp"

namespace holdfast::lincheck {

// The model for keys that have lists, or sets, or sorted sets. It numbers the contents that it
// meets, and the number is the state.
class CollectionModel {
 public:
  struct State {
    std::uint64_t number = 0;
    bool operator==(const State&) const = default;
  };

  // REQUIRES: all operations are a kCollection of the same type, or a kDel.
  CollectionModel(std::span<const Entry> entries, const Schedule& schedule);

  static State initial() { return {}; }
  std::optional<State> step(State state, OpId op);
  bool is_read(OpId op) const { return steps_[op].is_read; }
  std::uint64_t effect_id(OpId op) const { return effect_ids_[op]; }
  std::size_t memory_bytes() const { return memory_bytes_; }

 private:
  using Contents = std::vector<Elements>;  // of each key
  struct Step {
    const Operation* operation;
    std::vector<std::size_t> keys;   // their positions in Contents
    const Output* output = nullptr;  // null: unknown
    bool is_read = false;
  };

  static std::optional<Output> apply(const Step& step, Contents& contents);
  State number(const Contents& contents);

  std::vector<Step> steps_;
  std::vector<std::uint64_t> effect_ids_;
  boost::unordered_map<Contents, std::uint64_t> numbers_;
  std::vector<const Contents*> contents_;  // by their numbers
  Contents next_;
  std::size_t memory_bytes_ = 0;
};

}  // namespace holdfast::lincheck
