#pragma once

#include <cstdint>
#include <functional>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lincheck/history.hpp"

namespace holdfast::lincheck {

enum class Verdict : std::uint8_t { kLinearizable, kNotLinearizable, kUnknown };
std::string_view name(Verdict verdict);

// The object that a history is checked against. With kKv and kMulti, a key whose values may expire
// can only be checked if all its operations are put, get, del and persist with this one key. Keys
// with lists, sets or sorted sets can only be checked if they never have values of another type.
enum class ModelKind : std::uint8_t {
  kKv,        // the store; keys are checked one by one, unless an operation has several keys
  kRegister,  // put and get; each key is a register
  kCounter,   // incr and get; each key is a counter, and a missing key counts as 0
  kMulti,     // the store, always checked as one object
};
std::string_view name(ModelKind model);
std::optional<ModelKind> find_model(std::string_view name);
// Returns why the model can't take the operation: because of a defect(), or because the model does
// not have this kind of operation. Returns `nullopt` if the model can take it.
std::optional<std::string> defect(const Operation& operation, ModelKind model);

// How far a check has come. The numbers mean the same as in Result.
struct Progress {
  std::uint64_t steps = 0;
  std::uint64_t states = 0;
  std::size_t partitions_done = 0;
  std::size_t partitions = 0;
};

// The model and the limits of a check. A check that reaches a limit ends with kUnknown, unless it
// has already found a failure. Without `give_up`, the same history and options always lead to the
// same result in the same number of steps.
struct Options {
  ModelKind model = ModelKind::kKv;
  bool all_partitions = false;  // continue after the first partition that is not linearizable
  std::uint64_t steps_max = std::numeric_limits<std::uint64_t>::max();
  std::size_t memory_bytes_max = std::size_t{4} << 30;  // for the search, without the history
  // Called every few thousand steps; the check ends when it returns true. Use it for a deadline,
  // since the checker itself reads no clock.
  std::function<bool(const Progress&)> give_up;
};

// A part of a history that can be checked independently: the operations on one key, or on several
// keys that multi-key operations connect. Operations are given as positions in the history.
struct Partition {
  std::vector<std::string> keys;
  std::vector<std::size_t> operations;  // sorted by call time
  Verdict verdict = Verdict::kUnknown;
  // If the partition is not linearizable: the operation whose output no order explains. Everything
  // that happened before it returned is linearizable. `nullopt` if finding it took too long.
  std::optional<std::size_t> failed_at;
  // Orders in which the operations can have taken effect, according to their outputs.
  // - Linearizable: one order, with all operations that returned.
  // - Not linearizable: first an order of all operations that returned before `failed_at`; then the
  //   longest orders found for operations that the first one leaves out.
  // - Unknown: the longest order found, if any.
  std::vector<std::vector<std::size_t>> orders;
};

// The result of a check, with the partitions that the history was split into.
struct Result {
  Verdict verdict = Verdict::kUnknown;
  std::vector<Partition> partitions;  // sorted by the call time of their first operation
  std::size_t operations = 0;
  std::size_t clients = 0;
  std::size_t keys = 0;
  std::uint64_t steps = 0;         // how often an operation was tried on a state
  std::uint64_t states = 0;        // different configurations that the search reached
  std::uint64_t memory_bytes = 0;  // peak memory of the search, without the history

  // Returns the first partition that is not linearizable, or null.
  const Partition* failure() const;
  // Describes the result in a few lines. REQUIRES: `history` is the history that was checked.
  std::string text(const History& history) const;
};

// Checks whether the history is linearizable. It is if there is an order of all operations such
// that
// - each output is what a single copy of the store would have returned, and
// - an operation that returned before another one was called comes before it.
// REQUIRES: no operation has a defect() for the model.
Result check(const History& history, const Options& options = {});
// The same as check(), for callers that use the default model.
inline Result check_kv(const History& history, const Options& options = {}) {
  return check(history, options);
}

}  // namespace holdfast::lincheck
